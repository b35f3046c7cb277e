#include "control/layer_tasks.h"

#include <algorithm>
#include <utility>

#include "base/cpus.h"

namespace martlet::control {
namespace {

// The clients that are connected already go first.
constexpr int kNiceOfHandshakes = 10;

}  // namespace

LayerTasks::LayerTasks(io::Loop& loop, delivery::ShardOutbox& outbox)
    : loop_(loop),
      outbox_(outbox),
      worker_("handshakes", &LayerTasks::Work,
              std::clamp<size_t>(base::AllowedCpus().size() / 2, 1, 8), OpenWork::kAwait,
              kNiceOfHandshakes) {}

LayerTasks::Job LayerTasks::Work(const Job& job) {
  job.task->Run();
  return job;
}

void LayerTasks::Run(const shard::LayerTaskRecord& record) {
  const std::unique_ptr<std::shared_ptr<transport::Layer::Task>> task(record.task);
  if (closing_) return;
  if (!ready_.in_flight()) loop_.PollReadable(ready_, worker_.ready_fd());
  worker_.Ask({.record = record, .task = *task});
}

void LayerTasks::OnReady(const io::Completion& done) {
  for (const Job& job : worker_.TakeAnswers()) {
    if (closing_) continue;
    shard::LayerTaskRecord record = job.record;
    record.task = new std::shared_ptr<transport::Layer::Task>(job.task);
    outbox_.SendPlain(record.shard, record);
  }
  if (!done.more && !closing_) loop_.PollReadable(ready_, worker_.ready_fd());
}

void LayerTasks::Close() {
  closing_ = true;
  if (ready_.in_flight()) loop_.Cancel(ready_);
}

}  // namespace martlet::control
