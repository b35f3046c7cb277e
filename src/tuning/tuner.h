// Applies the tuning options while a server starts.
#pragma once

#include <vector>

#include <absl/status/status.h>

#include <martlet/options.h>

#include "io/loop.h"
#include "shard/shard.h"
#include "tuning/machine.h"
#include "tuning/plan.h"
#include "tuning/report.h"

namespace martlet::tuning {

/// Checks the options against each other and against the CPUs that this process can have. A file is
/// checked while it is read; this is for flags and for programs.
absl::Status CheckOnThisHost(const Options& options);

/// Performs the plan, in the order of the functions below. If no tuning option is set, it only pins
/// threads. Of all options only `lock_memory` affects the rest of the process.
///
/// Thread: each shard calls the two functions with an id on its own thread, and writes only its own
///         answers. The caller of Finish() has waited for all of them.
class Tuner {
 public:
  /// While this lives, the calling thread runs on the control CPUs. Threads that it starts
  /// meanwhile inherit them for good.
  class OnControlCpus {
   public:
    explicit OnControlCpus(Tuner& tuner);
    ~OnControlCpus();
    OnControlCpus(const OnControlCpus&) = delete;
    OnControlCpus& operator=(const OnControlCpus&) = delete;

   private:
    std::vector<int> before_;  // empty: nothing was changed
  };

  explicit Tuner(const Options& options);

  const Plan& plan() const { return plan_; }
  /// As it was before any thread was pinned.
  const Machine& machine() const { return machine_; }

  /// Gives the calling thread the CPU, memory policy and priority of shard `id`, before it
  /// allocates anything. Returns the options for its loop.
  io::LoopOptions EnterShard(unsigned id);
  void OnLoopOpened(unsigned id, const io::Loop& loop);

  /// Completes `shared` before any shard runs, and logs the outcome. Fails if something was refused
  /// and `tuning_required` is set.
  absl::Status Finish(shard::Shared& shared);

 private:
  Answers AllAnswers() const;

  const TuningOptions wanted_;
  const IoBackend backend_;
  const Machine machine_;
  const Plan plan_;
  int control_cpus_error_ = 0;
  std::vector<Answers> answers_;  // by shard
};

}  // namespace martlet::tuning
