// Threads for the system calls that a loop cannot request.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "io/loop.h"

namespace martlet::io {

/// Runs calls that may block, and wakes a loop when one has ended.
///
/// Thread:   that of the loop, beside its own, which start when they are needed.
/// Lifetime: no job may be under way when it ends.
/// Bound:    kThreadsMax; further jobs wait. Each job has a caller that waits for it.
class HelperThreads {
 public:
  static constexpr size_t kThreadsMax = 8;

  class Job {
   public:
    /// On a helper.
    virtual void Run() = 0;
    /// Afterwards, in RunCompletions().
    virtual void Complete() = 0;

   protected:
    ~Job() = default;
  };

  explicit HelperThreads(Waker waker) : waker_(waker) {}
  ~HelperThreads();
  HelperThreads(const HelperThreads&) = delete;
  HelperThreads& operator=(const HelperThreads&) = delete;

  /// Borrows the job until it is complete. False: there is no thread, and none can be started.
  bool Start(Job& job);
  void RunCompletions();
  /// From any thread.
  void WakeLoop() const;

 private:
  void Serve();

  const Waker waker_;
  std::vector<std::thread> threads_;
  size_t unfinished_ = 0;
  std::atomic<bool> has_done_{false};  // spares the loop the lock
  std::mutex mutex_;                   // for the next three
  std::deque<Job*> waiting_;
  std::vector<Job*> done_;
  bool stops_ = false;
  std::condition_variable changed_;
};

}  // namespace martlet::io
