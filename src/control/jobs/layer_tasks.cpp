#include "control/jobs/layer_tasks.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <sys/resource.h>
#include <utility>

#include "base/clock.h"
#include "base/cpu_quota.h"
#include "base/cpus.h"

namespace martlet::control {
namespace {

// So that a thread has work while the control shard takes its answers.
constexpr size_t kTasksPerThread = 3;
// So many silent machines take all the threads that wait.
constexpr size_t kAwaitedMachinesMax = 4;
constexpr size_t kThreadsPerMachineMin = 16;
constexpr size_t kThreadsPerMachineMax = 128;
constexpr size_t kIdleWaitingThreads = 4;

// A thread that waits needs little memory, but its whole stack counts for `ulimit -v`.
size_t ThreadsPerMachine() {
  constexpr rlim_t kSpaceForEach = rlim_t{256} << 20U;
  rlimit space{};
  ::getrlimit(RLIMIT_AS, &space);
  return std::clamp<rlim_t>(space.rlim_cur / kSpaceForEach, kThreadsPerMachineMin,
                            kThreadsPerMachineMax);
}

uint64_t TaskClockMs() { return base::MonotonicNanoseconds() / 1'000'000; }

}  // namespace

LayerTasks::LayerTasks(io::Loop& loop, delivery::ShardOutbox& outbox, base::Log& log)
    : loop_(loop),
      outbox_(outbox),
      log_(log),
      computing_threads_(base::ComputingThreadsMax(base::AllowedCpus().size(), base::CpuQuota())),
      threads_per_machine_(ThreadsPerMachine()),
      worker_("handshakes", &LayerTasks::Work, computing_threads_, OpenWork::kAwait,
              Scheduling::kBatch),
      waiter_("ocsp", &LayerTasks::Work, kAwaitedMachinesMax * threads_per_machine_,
              OpenWork::kAbandon, Scheduling::kBatch) {}

LayerTasks::Job LayerTasks::Work(const Job& job) {
  if (!job.task->is_abandoned()) job.task->Run();
  return job;
}

void LayerTasks::Run(const shard::LayerTaskRecord& record) {
  const std::unique_ptr<std::shared_ptr<transport::Layer::Task>> task(record.task);
  if (closing_) return;
  const Job job = {.record = record, .task = *task, .awaited = std::string((*task)->awaited())};
  if (job.awaited.empty()) {
    if (!ready_.in_flight()) loop_.PollReadable(ready_, worker_.ready_fd());
    queued_.Push(job, TaskClockMs());
    return StartComputing();
  }
  if (!waited_.in_flight()) loop_.PollReadable(waited_, waiter_.ready_fd());
  transport::TaskQueue<Job>& queued = machines_[job.awaited].queued;
  if (queued.size() >= kQueuedMax && job.task->lane != transport::Layer::Task::Lane::kServer)
    return HandBack(job);
  queued.Push(job, TaskClockMs());
  StartQueued(job.awaited);
}

void LayerTasks::StartComputing() {
  for (; computing_ < kTasksPerThread * computing_threads_; ++computing_) {
    std::optional<Job> job = queued_.Pop(TaskClockMs());
    if (!job) return;
    worker_.Ask(*std::move(job));
  }
}

void LayerTasks::StartQueued(const std::string& awaited) {
  Machine& machine = machines_.at(awaited);
  const auto now = std::chrono::steady_clock::now();
  const size_t threads =
      machine.load->IsOverloaded(now) ? kThreadsPerMachineMin : threads_per_machine_;
  for (; machine.running < threads; ++machine.running) {
    std::optional<Job> job = machine.queued.Pop(TaskClockMs());
    if (!job) break;
    job->task->load = machine.load;
    waiter_.Ask(*std::move(job));
  }
  if (machine.running > 0) return;
  const auto is_idle = [](const auto& one) { return one.second.running == 0; };
  std::erase_if(machines_, [&](const auto& one) {
    return is_idle(one) && !one.second.load->IsOverloaded(now);
  });
  if (std::ranges::all_of(machines_, is_idle)) waiter_.ReleaseThreads(kIdleWaitingThreads);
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
    --computing_;
    if (!closing_) HandBack(job);
  }
  if (!closing_) StartComputing();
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
