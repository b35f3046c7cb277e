#include "jetstream/stream/stream_jobs.h"

#include <utility>

namespace martlet::jetstream {
namespace {

class CallbackJob final : public StreamJob {
 public:
  explicit CallbackJob(std::function<void()> done) : done_(std::move(done)) {}
  bool Continue(const Slice& /*slice*/) override {
    done_();
    return true;
  }
  void Cancel() override { done_(); }

 private:
  const std::function<void()> done_;
};

}  // namespace

void StreamJobs::Then(std::function<void()> done) {
  while (jobs_.size() >= kJobsMax) Continue(Slice(context_));
  if (jobs_.empty()) return done();
  jobs_.push_back(std::make_unique<CallbackJob>(std::move(done)));
}

void StreamJobs::FinishForConsumers() {
  jobs_.remove_if([&](const std::unique_ptr<StreamJob>& job) {
    if (!job->reads_consumers()) return false;
    while (!job->Continue(Slice(context_))) base::Fiber::Yield();
    return true;
  });
}

void StreamJobs::Start(std::unique_ptr<StreamJob> job) {
  if (job->Continue(Slice(context_))) return;
  while (jobs_.size() >= kJobsMax) Continue(Slice(context_));
  jobs_.push_back(std::move(job));
  context_.WantWork();
}

void StreamJobs::Continue(const Slice& slice) {
  while (!jobs_.empty() && jobs_.front()->Continue(slice)) jobs_.pop_front();
}

void StreamJobs::Finish() {
  for (Slice slice(context_); !jobs_.empty(); slice.YieldIfUsed()) Continue(slice);
}

void StreamJobs::Cancel() {
  for (const std::unique_ptr<StreamJob>& job : std::exchange(jobs_, {})) job->Cancel();
}

}  // namespace martlet::jetstream
