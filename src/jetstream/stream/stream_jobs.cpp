#include "jetstream/stream/stream_jobs.h"

#include <utility>

namespace martlet::jetstream {

void StreamJobs::Start(std::unique_ptr<StreamJob> job) {
  if (job->Continue(Slice(context_))) return;
  while (jobs_.size() >= kJobsMax) Continue(Slice(context_));
  jobs_.push_back(std::move(job));
  context_.busy_streams.Add(busy_);
  context_.host.WantWork();
}

void StreamJobs::Continue(const Slice& slice) {
  while (!jobs_.empty() && jobs_.front()->Continue(slice)) jobs_.pop_front();
  if (!jobs_.empty()) context_.busy_streams.Add(busy_);
}

void StreamJobs::Finish() {
  while (!jobs_.empty()) Continue(Slice(context_));
}

void StreamJobs::Cancel() {
  for (const std::unique_ptr<StreamJob>& job : std::exchange(jobs_, {})) job->Cancel();
}

}  // namespace martlet::jetstream
