// Removals that are too long for one turn.
#pragma once

#include <cstddef>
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
};

/// Gives a job its first slice at once, so that a short one is done before the next request. Longer
/// ones queue up, and get a slice in each turn.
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

  void Start(std::unique_ptr<StreamJob> job);
  void Continue(const Slice& slice);
  /// Runs all jobs to their ends.
  void Finish();
  void Cancel();

 private:
  Context& context_;
  std::list<std::unique_ptr<StreamJob>> jobs_;
  WorkList<StreamJobs>::Entry busy_{*this};
};

}  // namespace martlet::jetstream
