#include "tuning/plan.h"

#include <algorithm>

#include "config/tuning_keys.h"
#include "subject/filter.h"

namespace martlet::tuning {
namespace {

using Cpus = std::vector<int>;

Cpus Without(Cpus cpus, const Cpus& taken) {
  for (const int cpu : taken) std::erase(cpus, cpu);
  return cpus;
}

// A list that is not given is what the other one leaves, or else all.
Cpus GivenOrRest(const Cpus& given, const Cpus& other, const Cpus& all) {
  if (!given.empty()) return given;
  const Cpus rest = Without(all, other);
  return rest.empty() ? all : rest;
}

unsigned ShardCount(const Options& options, size_t cpus) {
  const size_t wanted = options.shards > 0 ? static_cast<size_t>(options.shards) : cpus;
  return static_cast<unsigned>(std::clamp<size_t>(wanted, 1, config::OpenShardsMax(options)));
}

void StopSpinning(const char* why, Plan& plan) {
  if (plan.profile.spin == shard::SpinMode::kNever) return;
  plan.profile.spin = shard::SpinMode::kNever;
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
  return {.why = card.name + " has " + std::to_string(card.queues) +
                 (card.queues == 1 ? " queue" : " queues") + " for " + std::to_string(shards) +
                 " shards and no RPS: ethtool -L " + card.name + " combined " +
                 std::to_string(shards)};
}

}  // namespace

std::vector<int> Plan::ShardCpus() const {
  Cpus list(shards);
  for (unsigned id = 0; id < shards; ++id) list[id] = seats[id].cpu;
  return list;
}

unsigned DefaultStreamShards(const Options& options, const Machine& machine) {
  constexpr size_t kCpusForEach = 4;
  constexpr size_t kMost = 8;
  if (!options.jetstream.enabled || options.cluster.port == 0) return 1;
  size_t cpus = machine.cpus.size();
  if (machine.cpu_quota > 0) cpus = std::min(cpus, static_cast<size_t>(machine.cpu_quota));
  size_t count = std::min(cpus / kCpusForEach, kMost);
  // Who has divided the CPUs gets no stream shard on one that is taken.
  const TuningOptions& wanted = options.tuning;
  if (options.shards > 0 || !wanted.shard_cpus.empty() || !wanted.control_cpus.empty()) {
    const Cpus for_shards = GivenOrRest(wanted.shard_cpus, wanted.control_cpus, machine.cpus);
    const Cpus for_control = GivenOrRest(wanted.control_cpus, wanted.shard_cpus, machine.cpus);
    const size_t open = ShardCount(options, for_shards.size());
    const size_t apart = Without(for_control, for_shards).size();
    count = std::min({count, apart > 0 ? apart : cpus - std::min(open, cpus),
                      size_t{subject::kShardsMax} - open});
  }
  return static_cast<unsigned>(std::max<size_t>(count, 1));
}

Plan MakePlan(const Options& options, const Machine& machine) {
  const TuningOptions& wanted = options.tuning;
  const bool fixed = !wanted.shard_cpus.empty();
  const Cpus for_shards = GivenOrRest(wanted.shard_cpus, wanted.control_cpus, machine.cpus);
  const Cpus for_control = GivenOrRest(wanted.control_cpus, wanted.shard_cpus, machine.cpus);
  const size_t control_only = Without(for_control, for_shards).size();

  Plan plan = {.shards = ShardCount(options, for_shards.size()),
               .cpus = for_shards.size() + control_only};
  if (fixed || !wanted.control_cpus.empty()) plan.control_cpus = for_control;
  plan.local_memory = wanted.numa_memory == NumaMemory::kLocal && machine.nodes.size() > 1;
  for (unsigned id = 0; id < plan.shards; ++id) {
    const int cpu = for_shards[id % for_shards.size()];
    Cpus allowed = fixed ? Cpus{cpu} : for_shards;
    if (plan.local_memory) {
      std::erase_if(allowed,
                    [&](int other) { return machine.NodeOf(other) != machine.NodeOf(cpu); });
    }
    plan.seats.push_back({.cpu = cpu, .allowed = std::move(allowed), .fixed = fixed});
  }
  // Counting on from the other shards takes first the CPUs that those have left.
  const unsigned stream_shards = config::StreamShards(options);
  for (unsigned id = plan.shards; id < plan.shards + stream_shards; ++id) {
    plan.seats.push_back({.cpu = for_control[id % for_control.size()], .allowed = for_control});
  }

  // Stream shards compete with the others unless they have CPUs apart from theirs.
  const auto rivals = control_only > 0 ? plan.shards : static_cast<unsigned>(plan.seats.size());
  const shard::CpuShare share = {.cpus = for_shards.size(), .quota = machine.cpu_quota};
  plan.profile = shard::TuningOf(options.profile, rivals, share);
  if (wanted.realtime_priority != 0) StopSpinning("realtime_priority is set", plan);
  // All shards spin alike, and stream shards that share a CPU would hold each other up.
  if (control_only > 0 && control_only < stream_shards) {
    StopSpinning("jetstream.shards exceeds the number of control_cpus", plan);
  }
  PlanBusyPoll(wanted, machine, shard::SharedCpus(rivals, share), plan);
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
