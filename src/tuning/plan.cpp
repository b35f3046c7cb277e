#include "tuning/plan.h"

#include <algorithm>

#include "base/cpu_list.h"
#include "base/text.h"
#include "config/tuning_keys.h"
#include "host/cpu_plan.h"
#include "subject/filter.h"

namespace martlet::tuning {
namespace {

static_assert(host::kAllShardsMax == subject::kShardsMax);

using Cpus = std::vector<int>;

void StopSpinning(const std::string& why, Plan& plan) {
  if (plan.profile.spin == shard::SpinMode::kNever) return;
  plan.profile.spin = shard::SpinMode::kNever;
  plan.profile.spins_for_replies = false;
  plan.profile.why = why;
}

void PlanBusyPoll(const TuningOptions& wanted, const Machine& machine, const std::string& crowded,
                  Plan& plan) {
  if (wanted.busy_poll.count() == 0) return;
  if (!crowded.empty()) {
    plan.busy_poll_refusal = {crowded, "give each shard a whole CPU"};
  } else if (machine.loopback_only) {
    plan.busy_poll_refusal = {"the server listens on loopback only",
                              "listen on the address of a network card"};
  } else {
    plan.busy_poll_usec = static_cast<uint32_t>(wanted.busy_poll / std::chrono::microseconds(1));
  }
}

SteeringChoice SteeringOn(const Card& card, unsigned shards, bool polls) {
  if (card.rfs) return {.why = "RFS makes the packets of " + card.name + " follow their shard"};
  if (card.rps) return {.by = shard::SteerBy::kCpu};
  if (card.queues >= shards) return {.by = polls ? shard::SteerBy::kQueue : shard::SteerBy::kCpu};
  return {.why = card.name + " has " + base::Counted(card.queues, "queue") + " for " +
                 std::to_string(shards) + " shards and no RPS: ethtool -L " + card.name +
                 " combined " + std::to_string(shards)};
}

}  // namespace

std::vector<int> Plan::ShardCpus() const {
  Cpus list(shards);
  for (unsigned id = 0; id < shards; ++id) list[id] = seats[id].cpu;
  return list;
}

Plan MakePlan(const Options& options, const Machine& machine) {
  const TuningOptions& wanted = options.tuning;
  const host::CpuPlan cpus = host::PlanCpus(options, machine.cpus, machine.cpu_quota);
  Plan plan = {.shards = static_cast<unsigned>(cpus.shard_cpus.size()),
               .control_cpus = cpus.other_cpus,
               .cpus = cpus.total};
  plan.local_memory = wanted.numa_memory == NumaMemory::kLocal && machine.nodes.size() > 1;
  for (const int cpu : cpus.shard_cpus) {
    Cpus allowed = cpus.stays ? Cpus{cpu} : cpus.movable_cpus;
    if (plan.local_memory) {
      std::erase_if(allowed,
                    [&](int other) { return machine.NodeOf(other) != machine.NodeOf(cpu); });
    }
    plan.seats.push_back(
        {.cpu = cpu, .allowed = std::move(allowed), .fixed = !wanted.shard_cpus.empty()});
  }
  plan.seats.resize(plan.shards + config::StreamShards(options));

  const shard::CpuShare share = {.cpus = cpus.available, .quota = machine.cpu_quota};
  plan.profile = shard::TuningOf(options.profile, plan.shards, share);
  if (wanted.realtime_priority != 0) StopSpinning("realtime_priority is set", plan);
  if (!cpus.crowding.empty()) {
    // That spin ends by itself if it delays the reply. It would not notice a quota running out.
    const bool spins_for_replies =
        plan.profile.spins_for_replies && cpus.available > 1 &&
        (share.quota == 0 || share.quota >= static_cast<double>(cpus.available));
    StopSpinning(cpus.crowding, plan);
    plan.profile.spins_for_replies = spins_for_replies;
  }
  if (plan.profile.spin != shard::SpinMode::kNever && !plan.control_cpus.empty()) {
    plan.profile.why += "; all other threads on " + base::FormatCpuList(plan.control_cpus);
    for (size_t id = plan.shards; id < plan.seats.size(); ++id) plan.seats[id].is_confined = true;
  }
  const std::string shared = shard::SharedCpus(plan.shards, share);
  PlanBusyPoll(wanted, machine, shared.empty() ? cpus.crowding : shared, plan);
  return plan;
}

SteeringChoice ChooseSteering(const TuningOptions& wanted, const Machine& machine, unsigned shards,
                              bool polls) {
  if (wanted.steer_connections == SteerConnections::kOff) return {};
  if (wanted.shard_cpus.empty() && !polls) return {};
  if (machine.loopback_only) return {.why = "the server listens on loopback only"};
  // One suitable card is enough: the load limits the imbalance that the others can cause.
  SteeringChoice choice = {.why = "no network card is up"};
  for (const Card& card : machine.cards) {
    choice = SteeringOn(card, shards, polls);
    if (choice.by != shard::SteerBy::kLoad) break;
  }
  return choice;
}

}  // namespace martlet::tuning
