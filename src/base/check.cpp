#include "base/check.h"

#include <cstdio>
#include <cstdlib>

#include "base/guest.h"

namespace martlet::base {

void CheckFailed(const char* file, int line, const char* condition) {
  char text[1024];
  std::snprintf(text, sizeof text, "%s:%d: CHECK failed: %s", file, line, condition);
  HaltIfGuest(text);
  std::fprintf(stderr, "%s\n", text);
  std::abort();
}

}  // namespace martlet::base
