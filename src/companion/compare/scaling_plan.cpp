#include "companion/compare/scaling_plan.h"

#include <algorithm>
#include <chrono>

#include <absl/strings/str_cat.h>

#include "companion/load/mix_layout.h"

namespace martlet::compare {
namespace {

// Long enough for a client that is only a little late to send the rest.
constexpr auto kPacedOvertime = std::chrono::milliseconds(100);

absl::Status CheckScalable(const load::Plan& plan) {
  using load::Scenario;
  const bool independent = plan.scenario == Scenario::kPubSub && plan.queue.empty() &&
                           (plan.publishers == 1 || plan.topology == load::Topology::kPairs);
  const bool plain =
      plan.stuck_subscribers == 0 && plan.churn_per_second == 0 && plan.flood_per_second == 0;
  if (!plain ||
      !(independent || plan.scenario == Scenario::kMix || plan.scenario == Scenario::kRequest)) {
    return absl::InvalidArgumentError(
        "--run: this scenario cannot be repeated for each core; use mix, request, pairs, or one "
        "with a single publisher such as fanout, without --stuck, --churn and --flood");
  }
  if (plan.messages > 0) {
    return absl::InvalidArgumentError("--run: give each run a --duration, not --msgs");
  }
  return absl::OkStatus();
}

load::Plan Multiplied(load::Plan plan, unsigned cores) {
  const auto times = static_cast<int>(cores);
  plan.rate = 0;
  plan.threads *= times;
  if (plan.scenario == load::Scenario::kMix) return plan;  // each thread has a mix of its own
  if (plan.scenario == load::Scenario::kPubSub) plan.topology = load::Topology::kPairs;
  plan.publishers *= times;
  plan.subscribers *= times;
  return plan;
}

absl::StatusOr<PlannedStep> PlanStep(const ScalingRequest& request, const CpuSet& cpus,
                                     unsigned cores) {
  const load::Plan plan = Multiplied(request.plan, cores);
  if (plan.scenario == load::Scenario::kMix && plan.threads > load::kMixesMax) {
    return absl::InvalidArgumentError(absl::StrCat("--cores: ", report::CoresText(cores), " need ",
                                                   plan.threads, " mixes, and at most ",
                                                   load::kMixesMax, " can run at once"));
  }
  const CorePlacement placement = PlaceOnCores(cpus, cores);
  PlannedStep planned = {.step = {.cores = cores,
                                  .server_cpus = placement.server_cpus,
                                  .load_cpus = placement.load_cpus,
                                  .load_threads = plan.threads,
                                  .shares_cores = placement.shares_cores},
                         .full_speed = plan,
                         .paced = plan};
  planned.paced.rate = request.rate * cores;
  planned.paced.overtime = kPacedOvertime;
  // A thread that polls would keep the server or another thread off its CPU.
  if (placement.shares_cores || std::ssize(placement.load_cpus) < plan.threads) {
    planned.paced.spin = false;
  }
  return planned;
}

}  // namespace

std::vector<unsigned> DefaultCores(size_t cores) {
  const auto most =
      static_cast<unsigned>(std::min<size_t>(cores < 4 ? cores : cores / 2, load::kMixesMax));
  std::vector<unsigned> list;
  for (unsigned count = 1; count < most; count *= 2) list.push_back(count);
  list.push_back(most);
  return list;
}

absl::StatusOr<std::vector<PlannedStep>> PlanScaling(const ScalingRequest& request,
                                                     const CpuSet& cpus) {
  if (absl::Status checked = CheckScalable(request.plan); !checked.ok()) return checked;
  if (!(request.rate >= 1 && request.rate <= 1e7)) {
    return absl::InvalidArgumentError("--rate must be 1 to 10,000,000 per second and core");
  }
  const size_t available = CountCores(cpus);
  std::vector<unsigned> counts = request.cores.empty() ? DefaultCores(available) : request.cores;
  std::sort(counts.begin(), counts.end());
  counts.erase(std::unique(counts.begin(), counts.end()), counts.end());
  if (counts.front() < 1 || counts.back() > available) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--cores must be 1 to ", available, ", the physical cores that this process may use"));
  }
  std::vector<PlannedStep> steps;
  for (const unsigned cores : counts) {
    absl::StatusOr<PlannedStep> step = PlanStep(request, cpus, cores);
    if (!step.ok()) return step.status();
    steps.push_back(*std::move(step));
  }
  return steps;
}

}  // namespace martlet::compare
