#include "control/layer_tasks.h"

#include <algorithm>
#include <utility>

#include "base/cpus.h"

namespace martlet::control {
namespace {

// The clients that are connected already go first.
constexpr int kNiceOfHandshakes = 10;

}  // namespace

LayerTasks::LayerTasks(io::Loop& loop, delivery::ShardOutbox& outbox, base::Log& log)
    : loop_(loop),
      outbox_(outbox),
      log_(log),
      worker_("handshakes", &LayerTasks::Work,
              std::clamp<size_t>(base::AllowedCpus().size() / 2, 1, 8), OpenWork::kAwait,
              kNiceOfHandshakes),
      waiter_("ocsp", &LayerTasks::Work, kWaitingThreadsMax, OpenWork::kAbandon,
              kNiceOfHandshakes) {}

LayerTasks::Job LayerTasks::Work(const Job& job) {
  job.task->Run();
  return job;
}

void LayerTasks::Run(const shard::LayerTaskRecord& record) {
  const std::unique_ptr<std::shared_ptr<transport::Layer::Task>> task(record.task);
  if (closing_) return;
  const Job job = {.record = record, .task = *task, .awaited = std::string((*task)->awaited())};
  if (job.awaited.empty()) {
    if (!ready_.in_flight()) loop_.PollReadable(ready_, worker_.ready_fd());
    return worker_.Ask(job);
  }
  if (!waited_.in_flight()) loop_.PollReadable(waited_, waiter_.ready_fd());
  std::deque<Job>& queued = machines_[job.awaited].queued;
  if (queued.size() >= kQueuedMax) return HandBack(job);
  queued.push_back(job);
  StartQueued(job.awaited);
}

void LayerTasks::StartQueued(const std::string& awaited) {
  Machine& machine = machines_.at(awaited);
  for (; machine.running < kThreadsPerMachine && !machine.queued.empty(); ++machine.running) {
    waiter_.Ask(std::move(machine.queued.front()));
    machine.queued.pop_front();
  }
  if (machine.running == 0) machines_.erase(awaited);
}

void LayerTasks::HandBack(const Job& job) {
  for (const base::LogNotice& notice : std::exchange(job.task->notices, {})) {
    if (log_.enabled(notice.level)) log_.Write(notice.level, notice.text);
  }
  shard::LayerTaskRecord record = job.record;
  record.task = new std::shared_ptr<transport::Layer::Task>(job.task);
  outbox_.SendPlain(record.shard, record);
}

void LayerTasks::OnReady(const io::Completion& done) {
  for (const Job& job : worker_.TakeAnswers()) {
    if (!closing_) HandBack(job);
  }
  if (!done.more && !closing_) loop_.PollReadable(ready_, worker_.ready_fd());
}

void LayerTasks::OnWaited(const io::Completion& done) {
  for (const Job& job : waiter_.TakeAnswers()) {
    if (closing_) continue;
    HandBack(job);
    --machines_.at(job.awaited).running;
    StartQueued(job.awaited);
  }
  if (!done.more && !closing_) loop_.PollReadable(waited_, waiter_.ready_fd());
}

void LayerTasks::Close() {
  closing_ = true;
  if (ready_.in_flight()) loop_.Cancel(ready_);
  if (waited_.in_flight()) loop_.Cancel(waited_);
}

}  // namespace martlet::control
