#include "base/guest.h"

#include <exception>
#include <new>
#include <unistd.h>
#include <utility>

namespace martlet::base {
namespace {

// Points into the thread's function. A thread-local object with a destructor would allocate.
thread_local const std::shared_ptr<HostProgram>* own_host = nullptr;

}  // namespace

std::shared_ptr<HostProgram> HostOfThisThread() {
  return own_host == nullptr ? nullptr : *own_host;
}

std::function<void()> AsGuest(std::function<void()> run, std::shared_ptr<HostProgram> host) {
  if (host == nullptr) return run;
  return [body = std::move(run), owner = std::move(host)] {
    own_host = &owner;
    ContainFaults(body);
    own_host = nullptr;
  };
}

void HaltIfGuest(std::string_view reason) {
  if (own_host == nullptr) return;
  (*own_host)->OnFault(reason);
  for (;;) ::pause();
}

void ContainFaults(const std::function<void()>& run) {
  if (own_host == nullptr) return run();
  try {
    run();
  } catch (const std::bad_alloc&) {
    HaltIfGuest("out of memory");
  } catch (const std::exception& error) {
    HaltIfGuest(error.what());
  }
}

}  // namespace martlet::base
