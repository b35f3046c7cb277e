// Threads that run inside another program.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "base/log_line.h"

namespace martlet::base {

/// The program around an embedded server. The server's threads are its *guests*: they call it
/// instead of writing to standard error or ending the process, and they do not trim its heap.
///
/// A thread knows its host, because a failed CHECK or allocation has no other way to find it.
///
/// Ownership:  shared by its guests.
/// Thread:     any.
class HostProgram {
 public:
  virtual ~HostProgram() = default;

  virtual void OnLog(const LogLine& line) = 0;
  /// The calling thread cannot continue. Must not allocate.
  virtual void OnFault(std::string_view reason) = 0;
};

/// Null in a thread that is no guest.
std::shared_ptr<HostProgram> HostOfThisThread();

/// Returns the function for a new thread that calls `run` as a guest of `host`, if there is one.
std::function<void()> AsGuest(std::function<void()> run,
                              std::shared_ptr<HostProgram> host = HostOfThisThread());

/// In a guest, reports the fault and never returns: the thread sleeps and frees nothing, because
/// the kernel and other threads may still use its memory. In other threads, does nothing.
void HaltIfGuest(std::string_view reason);

/// Calls `run`. In a guest, an exception halts the thread here, so the caller's objects survive.
void ContainFaults(const std::function<void()>& run);

}  // namespace martlet::base
