#include "base/exceptions.h"

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <system_error>
#include <utility>

#include "base/go_text.h"
#include "base/guest.h"

namespace martlet::base {

int StartThread(std::vector<std::thread>& threads, std::function<void()> run) {
  const int error = StartThread(threads.emplace_back(), std::move(run));
  if (error != 0) threads.pop_back();
  return error;
}

int StartThread(std::thread& thread, std::function<void()> run) {
  try {
    thread = std::thread(AsGuest(std::move(run)));
  } catch (const std::system_error& error) {
    return error.code().value();
  }
  return 0;
}

std::string ThreadRefusal(int error) {
  return "cannot start a thread: " + GoErrno(error) +
         ": see ulimit -u and -v, and the container's limits of pids and memory";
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
