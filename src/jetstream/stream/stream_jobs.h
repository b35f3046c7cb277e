// Removals that are too long for one turn.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <memory>

#include "jetstream/context.h"

namespace martlet::jetstream {

/// Work on one stream, whose changes are committed slice by slice.
class StreamJob {
 public:
  virtual ~StreamJob() = default;
  /// Works while the slice has room. Returns true when it is done.
  virtual bool Continue(const Slice& slice) = 0;
  /// The stream was deleted before that.
  virtual void Cancel() {}
  /// Whether it decides by what the consumers need.
  virtual bool reads_consumers() const { return false; }
};

/// Gives a job its first slice at once, so that a short one is done before the next request. Longer
/// ones queue up, and get at least a slice in each turn.
///
/// Ownership:  its stream's; it owns the jobs.
/// Thread:     that of the engine.
/// Bound:      kJobsMax; beyond that the oldest job is finished at once.
class StreamJobs {
 public:
  static constexpr size_t kJobsMax = 16384;

  explicit StreamJobs(Context& context) : context_(context) {}
  StreamJobs(const StreamJobs&) = delete;
  StreamJobs& operator=(const StreamJobs&) = delete;

  bool empty() const { return jobs_.empty(); }
  size_t size() const { return jobs_.size(); }
  void Start(std::unique_ptr<StreamJob> job);
  void Continue(const Slice& slice);
  /// Calls `done` when the present jobs have ended or are cancelled; at once if there is none.
  void Then(std::function<void()> done);
  /// Runs all jobs to their ends. Call it before the configuration changes: the rest of a job must
  /// not be decided by other rules than its beginning.
  void Finish();
  /// The same for the jobs that read the consumers, before one of those wants more.
  void FinishForConsumers();
  void Cancel();

 private:
  Context& context_;
  std::list<std::unique_ptr<StreamJob>> jobs_;
};

}  // namespace martlet::jetstream
