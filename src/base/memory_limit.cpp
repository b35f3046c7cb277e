#include "base/memory_limit.h"

#include <algorithm>
#include <fstream>
#include <sys/resource.h>
#include <unistd.h>

namespace martlet::base {

uint64_t MemoryLimit(const ControlGroupFiles& files) {
  uint64_t least = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES)) *
                   static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
  rlimit address_space{};
  if (::getrlimit(RLIMIT_AS, &address_space) == 0 && address_space.rlim_cur != RLIM_INFINITY) {
    least = std::min<uint64_t>(least, address_space.rlim_cur);
  }
  VisitControlGroups("memory", files, [&](const std::string& folder, bool version_2) {
    const auto apply = [&](const char* name) {
      std::ifstream file(folder + name);
      uint64_t bytes = 0;
      if (file >> bytes) least = std::min(least, bytes);  // "max" is no number
    };
    apply(version_2 ? "/memory.max" : "/memory.limit_in_bytes");
    // Above this one the kernel does not kill the process, but slows it to a halt.
    if (version_2) apply("/memory.high");
  });
  return least;
}

}  // namespace martlet::base
