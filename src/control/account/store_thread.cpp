#include "control/account/store_thread.h"

#include <string>

namespace martlet::control {
namespace {

constexpr size_t kBytesOfStoreJob = 1024;

}  // namespace

StoreThread::StoreThread(io::Loop& loop, std::unique_ptr<resolver::Store> store,
                         AccountLookups& accounts, base::TimerWheel& timers, base::Log& log)
    : store_(std::move(store)),
      accounts_(accounts),
      timers_(timers),
      log_(log),
      jobs_(loop, "resolver", 1, OpenWork::kAwait) {
  if (store_->is_behind()) RetryLater();  // after an upgrade
}

void StoreThread::Run(size_t bytes, Job job) {
  jobs_.Run(bytes + kBytesOfStoreJob, [this, work = std::move(job)]() -> Then {
    const auto news = std::make_shared<resolver::News>();
    Then then = work(*store_, *news);
    if (const absl::Status synced = store_->Sync(); !synced.ok()) {
      news->errors.push_back("DirResolver - " + std::string(synced.message()));
    }
    return [this, news, rest = std::move(then), is_behind = store_->is_behind()] {
      if (is_behind) RetryLater();
      accounts_.Apply(std::move(*news));
      accounts_.Commit();
      if (rest) rest();
    };
  });
}

void StoreThread::RetryLater() {
  if (!std::exchange(is_retrying_, true)) timers_.Arm(retry_timer_, kRetryMs);
}

void StoreThread::Retry() {
  constexpr uint64_t kRetriesPerLine = 60;
  jobs_.Run(kBytesOfStoreJob, [this]() -> Then {
    return [this, status = store_->Retry()] {
      is_retrying_ = false;
      if (status.ok()) {
        failed_retries_ = 0;
        LOG_INFO(log_, "DirResolver - The directory has all changes again");
        return;
      }
      if (failed_retries_++ % kRetriesPerLine == 0) {
        LOG_ERROR(log_, "DirResolver - A restart would forget changes, trying again: %s",
                  std::string(status.message()).c_str());
      }
      RetryLater();
    };
  });
}

void StoreThread::Close() {
  retry_timer_.Disarm();
  jobs_.Close();
}

// The thread has ended with `jobs_`, so the store is this thread's.
StoreThread::LastRetry::~LastRetry() {
  if (const absl::Status status = store.Retry(); !status.ok()) {
    LOG_ERROR(log, "DirResolver - Changes are lost, push them again: %s",
              std::string(status.message()).c_str());
  }
}

}  // namespace martlet::control
