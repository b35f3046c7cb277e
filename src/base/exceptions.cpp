#include "base/exceptions.h"

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <system_error>
#include <utility>

#include "base/guest.h"

namespace martlet::base {

int StartThread(std::vector<std::thread>& threads, std::function<void()> run) {
  try {
    threads.emplace_back(AsGuest(std::move(run)));
  } catch (const std::system_error& error) {
    return error.code().value();
  }
  return 0;
}

int EndOnException(const std::function<int()>& run) {
  try {
    return run();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "martlet-server: %s\n", error.what());
    std::_Exit(1);  // other threads may still use what exit() destroys
  }
}

}  // namespace martlet::base
