#include "jetstream/offload/bucket_job.h"

#include <utility>

#include "bucket/plain_errors.h"
#include "jetstream/engine_context.h"

namespace martlet::jetstream {

BucketJob::BucketJob(EngineContext& engine, bucket::Workers& workers, bucket::Workers::Run run,
                     std::function<void()> on_done)
    : workers_(workers), outcome_(std::make_shared<Outcome>(Outcome{std::move(on_done)})) {
  const auto done = [&engine, &workers,
                     weak = std::weak_ptr(outcome_)](const absl::Status& status) {
    // A copy of the status would share its text with this thread.
    std::string error(status.message());
    if (!status.ok() && error.empty()) error = status.ToString();
    engine.directory.Post(engine.shard, [&workers, weak, error, code = status.code(),
                                         details = bucket::DetailsOf(status)](EngineContext& own) {
      const std::shared_ptr<Outcome> outcome = weak.lock();
      if (outcome == nullptr) return;
      if (!details.empty() && workers.TakeTurnToLog(code, own.timers.now()))
        own.host.Report(base::LogLevel::kWarning, "JetStream's bucket has failed: " + details);
      outcome->is_done = true;
      outcome->error = error;
      outcome->on_done();
    });
    engine.host.WakeFromThread();
  };
  number_ = workers.Start(std::move(run), done);
}

BucketJob::~BucketJob() {
  if (!is_done()) workers_.Cancel(number_);
}

}  // namespace martlet::jetstream
