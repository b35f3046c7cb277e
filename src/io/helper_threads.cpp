#include "io/helper_threads.h"

#include "base/cpus.h"
#include "base/exceptions.h"
#include "io/wake.h"

namespace martlet::io {

HelperThreads::~HelperThreads() {
  {
    const std::lock_guard lock(mutex_);
    stops_ = true;
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

bool HelperThreads::Start(Job& job) {
  if (unfinished_ >= threads_.size() && threads_.size() < kThreadsMax) {
    if (base::StartThread(threads_, [this] { Serve(); }) != 0 && threads_.empty()) return false;
  }
  ++unfinished_;
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(&job);
  }
  changed_.notify_one();
  return true;
}

void HelperThreads::RunCompletions() {
  if (!has_done_.load(std::memory_order_acquire)) return;
  std::vector<Job*> done;
  {
    const std::lock_guard lock(mutex_);
    done.swap(done_);
    has_done_.store(false, std::memory_order_relaxed);
  }
  unfinished_ -= done.size();
  for (Job* const job : done) job->Complete();
}

void HelperThreads::WakeLoop() const { WakeByEvent(waker_.event_fd); }

void HelperThreads::Serve() {
  base::NameThisThread("disk");
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return stops_ || !waiting_.empty(); });
    if (stops_) return;
    Job* const job = waiting_.front();
    waiting_.pop_front();
    lock.unlock();
    job->Run();
    lock.lock();
    done_.push_back(job);
    const bool woken = has_done_.exchange(true, std::memory_order_release);
    lock.unlock();
    if (!woken) WakeLoop();
  }
}

}  // namespace martlet::io
