#include "bucket/workers.h"

#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <utility>

#include "base/cpus.h"
#include "base/exceptions.h"
#include "bucket/plain_errors.h"

namespace martlet::bucket {

struct Workers::Shared {
  explicit Shared(OffloadOptions its_options) : options(std::move(its_options)) {}
  void Serve();

  const OffloadOptions options;
  std::mutex mutex;
  std::condition_variable changed;
  std::map<uint64_t, std::pair<Run, Done>> waiting;
  std::map<uint64_t, Cancelled*> running;
  bool stops = false;
};

void Workers::Shared::Serve() {
  base::NameThisThread("bucket");
  base::LowerThreadPriority();
  Cancelled cancelled = false;
  auto bucket = Open(options, cancelled);
  if (bucket.ok()) *bucket = WithPlainErrors(std::move(*bucket));
  for (std::unique_lock lock(mutex);;) {
    changed.wait(lock, [&] { return stops || !waiting.empty(); });
    if (stops) return changed.notify_all();
    auto job = waiting.extract(waiting.begin());
    auto& [run, done] = job.mapped();
    running[job.key()] = &cancelled;
    cancelled = false;
    lock.unlock();
    absl::Status status = bucket.ok() ? run(**bucket) : bucket.status();
    run = nullptr;  // it may own megabytes
    lock.lock();
    running.erase(job.key());
    if (!cancelled) done(std::move(status));
  }
}

Workers::Workers(const OffloadOptions& options, size_t threads_max)
    : shared_(std::make_shared<Shared>(options)), threads_max_(threads_max) {}

Workers::~Workers() {
  constexpr std::chrono::milliseconds kTimeout(250);
  std::unique_lock lock(shared_->mutex);
  shared_->stops = true;
  shared_->waiting.clear();
  for (const auto& [job, cancelled] : shared_->running) *cancelled = true;
  shared_->changed.notify_all();
  const bool have_ended =
      shared_->changed.wait_for(lock, kTimeout, [&] { return shared_->running.empty(); });
  lock.unlock();
  for (std::thread& thread : threads_) have_ended ? thread.join() : thread.detach();
}

uint64_t Workers::Start(Run run, Done done) {
  const std::lock_guard lock(shared_->mutex);
  if (shared_->waiting.size() + shared_->running.size() >= threads_.size() &&
      threads_.size() < threads_max_) {
    const int error = base::StartThread(threads_, [shared = shared_] { shared->Serve(); });
    if (threads_.empty()) {
      done(absl::ResourceExhaustedError(base::ThreadRefusal(error)));
      return 0;
    }
  }
  shared_->waiting[++last_job_] = {std::move(run), std::move(done)};
  shared_->changed.notify_one();
  return last_job_;
}

void Workers::Cancel(uint64_t job) {
  const std::lock_guard lock(shared_->mutex);
  shared_->waiting.erase(job);
  if (const auto found = shared_->running.find(job); found != shared_->running.end())
    *found->second = true;
}

bool Workers::TakeTurnToLog(absl::StatusCode code, uint64_t now_ms) {
  constexpr uint64_t kRepeatMs = 60'000;
  uint64_t& from_ms = logs_from_ms_[code];
  if (now_ms < from_ms) return false;
  from_ms = now_ms + kRepeatMs;
  return true;
}

}  // namespace martlet::bucket
