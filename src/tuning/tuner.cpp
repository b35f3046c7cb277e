#include "tuning/tuner.h"

#include <algorithm>
#include <pthread.h>
#include <sched.h>
#include <sys/prctl.h>

#include "base/cpus.h"
#include "base/go_text.h"
#include "base/pages.h"
#include "config/tuning_keys.h"

namespace martlet::tuning {

absl::Status CheckOnThisHost(const Options& options) {
  if (options.tuning == TuningOptions{}) return absl::OkStatus();
  const std::vector<config::TuningFault> faults = config::TuningFaults(options, base::UsableCpus());
  return faults.empty() ? absl::OkStatus() : absl::InvalidArgumentError(faults.front().text);
}

Tuner::OnControlCpus::OnControlCpus(Tuner& tuner) {
  if (tuner.plan_.control_cpus.empty()) return;
  before_ = base::AllowedCpus();
  tuner.control_cpus_error_ = base::PinThisThread(tuner.plan_.control_cpus);
}

Tuner::OnControlCpus::~OnControlCpus() {
  if (!before_.empty()) base::PinThisThread(before_);
}

Tuner::Tuner(const Options& options)
    : wanted_(options.tuning),
      backend_(options.io_backend),
      machine_(ReadMachine(options)),
      plan_(MakePlan(options, machine_)),
      answers_(plan_.seats.size()) {}

io::LoopOptions Tuner::EnterShard(unsigned id) {
  if (id >= plan_.shards) return {.backend = backend_};  // stream shards stay on the control CPUs
  Answers& answers = answers_[id];
  const int pin_error = base::PinThisThread(plan_.seats[id].cpu);
  if (plan_.seats[id].fixed) answers.shard_cpus_error = pin_error;
  if (plan_.local_memory) answers.numa_error = base::PreferLocalMemory();
  if (wanted_.realtime_priority != 0) {
    const sched_param priority = {.sched_priority = wanted_.realtime_priority};
    answers.priority_error = ::pthread_setschedparam(::pthread_self(), SCHED_FIFO, &priority);
  }
  // With the usual slack of 50 us, a wait that has polled until its timeout would go to sleep.
  if (plan_.busy_poll_usec != 0) ::prctl(PR_SET_TIMERSLACK, 1UL);
  return {.backend = backend_,
          .busy_poll_usec = plan_.busy_poll_usec,
          .huge_pages = wanted_.huge_pages};
}

void Tuner::OnLoopOpened(unsigned id, const io::Loop& loop) {
  answers_[id].busy_poll_error = loop.grants().busy_poll_error;
  answers_[id].pool = loop.grants().pool;
}

// A wish is not met if any shard was refused.
Answers Tuner::AllAnswers() const {
  Answers all = {.control_cpus_error = control_cpus_error_};
  for (const Answers& one : answers_) {
    all.shard_cpus_error = std::max(all.shard_cpus_error, one.shard_cpus_error);
    all.numa_error = std::max(all.numa_error, one.numa_error);
    all.busy_poll_error = std::max(all.busy_poll_error, one.busy_poll_error);
    all.priority_error = std::max(all.priority_error, one.priority_error);
    all.pool += one.pool;
  }
  return all;
}

absl::Status Tuner::Finish(shard::Shared& shared) {
  if (!plan_.control_cpus.empty()) shared.cpus = plan_.cpus;
  if (wanted_ == TuningOptions{}) {
    if (control_cpus_error_ != 0) {
      LOG_WARN(shared.log, "Cannot keep other threads off the CPUs of the shards: %s",
               base::GoErrno(control_cpus_error_).c_str());
    }
    return absl::OkStatus();
  }
  Answers answers = AllAnswers();
  answers.pool += shared.interconnect.pool();
  answers.pool += shared.index.UsePages(wanted_.huge_pages, plan_.local_memory);
  if (wanted_.lock_memory) answers.lock = base::LockAllMemory();

  const bool polls = plan_.busy_poll_usec != 0 && answers.busy_poll_error == 0;
  const SteeringChoice steering = ChooseSteering(wanted_, machine_, plan_.shards, polls);
  if (steering.by != shard::SteerBy::kLoad) {
    shared.steering = std::make_unique<shard::Steering>(steering.by, plan_.ShardCpus());
  }

  Report report = MakeReport(wanted_, machine_, plan_, steering, answers);
  for (const std::string& line : report.lines) shared.log.Write(base::LogLevel::kInfo, line);
  for (const std::string& line : report.warnings) shared.log.Write(base::LogLevel::kWarning, line);
  shared.tuning_outcomes = std::move(report.outcomes);
  if (!wanted_.tuning_required || report.warnings.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError("Not starting, because tuning_required is set: " +
                                       report.warnings.front());
}

}  // namespace martlet::tuning
