// The only places where the server catches an exception of the standard library.
//
// Most of src/ is compiled without exceptions (src/precompiled). One that is thrown all the same
// passes through those functions without running their destructors, and ends here or in guest.h.
#pragma once

#include <functional>
#include <string>
#include <thread>
#include <vector>

namespace martlet::base {

/// Adds a thread that calls `run`, as a guest if the caller is one. Returns 0, or the errno with
/// which the system refused the thread.
int StartThread(std::vector<std::thread>& threads, std::function<void()> run);
/// The same for one thread. REQUIRES: it is not joinable.
int StartThread(std::thread& thread, std::function<void()> run);
/// What to tell the operator about such an errno.
std::string ThreadRefusal(int error);

/// Returns what `run` returns. An exception ends the process with
/// exit code 1 and the reason on standard error.
int EndOnException(const std::function<int()>& run);

}  // namespace martlet::base
