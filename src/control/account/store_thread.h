// The store of a full or cache resolver, on a thread of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "control/account/account_lookups.h"
#include "control/jobs/job_threads.h"
#include "resolver/store.h"

namespace martlet::control {

/// That thread also checks the signatures. So neither a disk nor a large sync holds up the control
/// shard, and changes of one account cannot overtake each other. What the disk has refused is tried
/// again every kRetryMs, and once more at the end.
///
/// Thread: the control shard's.
/// Bound:  is_full() after kBytesMax of jobs.
class StoreThread {
 public:
  static constexpr size_t kBytesMax = size_t{32} << 20;
  static constexpr uint64_t kRetryMs = 1000;
  using Then = JobThreads::Then;
  /// Runs on the store's thread. What it returns runs on the control shard, after the catalog has
  /// taken the news; it may be empty.
  using Job = std::function<Then(resolver::Store& store, resolver::News& news)>;

  StoreThread(io::Loop& loop, std::unique_ptr<resolver::Store> store, AccountLookups& accounts,
              base::TimerWheel& timers, base::Log& log);
  ~StoreThread() { retry_timer_.Disarm(); }
  StoreThread(const StoreThread&) = delete;
  StoreThread& operator=(const StoreThread&) = delete;

  /// `bytes` is what the job holds.
  void Run(size_t bytes, Job job);
  bool is_full() const { return jobs_.bytes() >= kBytesMax; }
  /// Null: it has a job, so the thread may be using it, or the catalog lacks its news.
  const resolver::Store* idle_store() const { return jobs_.bytes() == 0 ? store_.get() : nullptr; }
  void Close();
  bool closed() const { return jobs_.closed(); }

 private:
  struct LastRetry {
    ~LastRetry();
    resolver::Store& store;
    base::Log& log;
  };

  void Retry();
  void RetryLater();

  const std::unique_ptr<resolver::Store> store_;  // outlives the thread
  AccountLookups& accounts_;
  base::TimerWheel& timers_;
  base::Log& log_;
  uint64_t failed_retries_ = 0;
  bool is_retrying_ = false;                // the timer or its job is under way
  LastRetry last_retry_ = {*store_, log_};  // runs after the thread has ended
  JobThreads jobs_;
  base::Timer retry_timer_ = base::Timer::Bind<&StoreThread::Retry>(this);
};

}  // namespace martlet::control
