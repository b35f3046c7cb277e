// Threads that talk to a bucket.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <thread>
#include <vector>

#include <absl/status/status.h>

#include "bucket/bucket.h"

namespace martlet::bucket {

/// Runs jobs in their order on threads that start when they are needed, each with its own
/// connection. Jobs get the bucket WithPlainErrors().
///
/// Thread:   one, beside its own.
/// Lifetime: its end cancels all jobs, and leaves behind a thread that hangs, as in a dead mount.
/// Bound:    callers bound the jobs that wait.
class Workers {
 public:
  /// It must own all that it touches.
  using Run = std::function<absl::Status(Bucket&)>;
  /// On any thread, and under a lock. It is not called after Cancel(), or the end of the workers.
  using Done = std::function<void(absl::Status)>;

  Workers(const OffloadOptions& options, size_t threads_max);
  ~Workers();
  Workers(const Workers&) = delete;
  Workers& operator=(const Workers&) = delete;

  /// Returns a number for Cancel().
  uint64_t Start(Run run, Done done);
  void Cancel(uint64_t job);
  /// Whether the details of a failure with that code are due in the log, which is once a minute.
  bool TakeTurnToLog(absl::StatusCode code, uint64_t now_ms);

 private:
  struct Shared;

  const std::shared_ptr<Shared> shared_;
  const size_t threads_max_;
  std::vector<std::thread> threads_;
  uint64_t last_job_ = 0;
  std::map<absl::StatusCode, uint64_t> logs_from_ms_;
};

}  // namespace martlet::bucket
