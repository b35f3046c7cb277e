#include "host/cpu_plan.h"

#include <algorithm>
#include <cmath>

#include <absl/strings/str_cat.h>

namespace martlet::host {
namespace {

// One CPU in so many is cheap enough to be set aside without the operator asking for it.
constexpr size_t kCheapOneIn = 8;

// A list that is not given is what the other one leaves, or else all.
Cpus GivenOrRest(const Cpus& given, const Cpus& other, const Cpus& all) {
  if (!given.empty()) return given;
  const Cpus rest = Without(all, other);
  return rest.empty() ? all : rest;
}

size_t WholeCpus(size_t cpus, double quota) {
  return quota > 0 ? std::min(cpus, static_cast<size_t>(quota)) : cpus;
}

/// What the options ask for, and what there is.
struct CpuDemand {
  CpuDemand(const Options& options, const Cpus& mask, double quota)
      : for_shards(GivenOrRest(options.tuning.shard_cpus, options.tuning.control_cpus, mask)),
        for_others(GivenOrRest(options.tuning.control_cpus, options.tuning.shard_cpus, mask)),
        apart(Without(for_others, for_shards).size()),
        whole(WholeCpus(for_shards.size(), quota)),
        started(WholeCpus(for_shards.size(), std::ceil(quota))),
        streams(options.jetstream.enabled
                    ? std::clamp(options.jetstream.shards, 1U, kAllShardsMax - 1)
                    : 0),
        polls(options.profile == Profile::kLatency || options.tuning.busy_poll.count() > 0) {}

  Cpus for_shards;
  Cpus for_others;
  size_t apart;    // the number of CPUs that a list keeps from the shards
  size_t whole;    // of those for shards, the number that the quota pays for
  size_t started;  // ... at least in part. More shards would only cost more for each message
  size_t streams;  // stream shards
  bool polls;      // shards keep their CPUs busy, with or without work
};

size_t DefaultShards(const Options& options, const CpuDemand& demand) {
  const size_t all = demand.for_shards.size();
  if (!options.tuning.shard_cpus.empty()) return all;
  if (!demand.polls) {
    const bool leaves_room = options.profile == Profile::kBalanced && demand.apart == 0 &&
                             demand.whole == all && demand.streams * kCheapOneIn <= all;
    return leaves_room ? all - demand.streams : demand.started;
  }
  // The control shard, the log and the disk threads get one more where it is cheap.
  const size_t wanted = demand.streams + (demand.whole >= kCheapOneIn ? 1 : 0);
  const size_t left = demand.apart > 0 ? 0 : std::min(wanted, demand.whole / 2);
  const bool can_poll = demand.whole > 0 && (demand.streams == 0 || demand.apart + left > 0);
  return can_poll ? demand.whole - left : demand.started;
}

std::string Crowding(const CpuDemand& demand, size_t shards, bool fixed) {
  if (demand.streams == 0 || demand.apart > 0) return "";
  // Where they are kept off the shards' CPUs, stream shards can share one.
  const size_t needed = demand.polls ? 1 : demand.streams;
  if (shards + needed <= demand.whole) return "";
  const bool by_quota = shards + needed <= demand.for_shards.size();
  std::string why = absl::StrCat(
      by_quota ? "the CPU quota has " : "the shards leave ",
      needed == 1 ? "no CPU" : absl::StrCat("fewer than ", needed, " CPUs"), " for JetStream");
  if (demand.whole <= needed) return why;
  if (fixed) return why + ": leave a CPU out of shard_cpus";
  return absl::StrCat(why, ": set shards to ", demand.whole - needed);
}

// Takes all other threads off the CPUs of shards that poll, if any CPU is left.
void SeparateOthers(const CpuDemand& demand, CpuPlan& plan) {
  Cpus spare = Without(demand.for_others, plan.shard_cpus);
  if (spare.empty()) return;
  // A quota below the mask means that other programs have the same CPUs, so shards need a way out.
  if (!plan.stays && demand.apart == 0) {
    spare.erase(spare.begin(), spare.begin() + std::ssize(spare) / 2);
  }
  plan.other_cpus = spare;
  plan.movable_cpus = Without(plan.movable_cpus, spare);
}

}  // namespace

unsigned DefaultStreamShards(const Options& options, const Cpus& mask, double quota) {
  constexpr size_t kCpusForEach = 4;
  constexpr size_t kMost = 8;
  if (!options.jetstream.enabled || options.cluster.port == 0) return 1;
  const size_t cpus = WholeCpus(mask.size(), quota);
  size_t count = std::min(cpus / kCpusForEach, kMost);
  // Who has divided the CPUs gets no stream shard on one that is taken.
  const TuningOptions& wanted = options.tuning;
  if (options.shards > 0 || !wanted.shard_cpus.empty() || !wanted.control_cpus.empty()) {
    const CpuDemand demand(options, mask, quota);
    const size_t shards = std::min<size_t>(
        options.shards > 0 ? static_cast<size_t>(options.shards) : demand.for_shards.size(),
        kAllShardsMax - 1);
    count = std::min({count, demand.apart > 0 ? demand.apart : cpus - std::min(shards, cpus),
                      kAllShardsMax - shards});
  }
  return static_cast<unsigned>(std::max<size_t>(count, 1));
}

CpuPlan PlanCpus(const Options& options, const Cpus& mask, double quota) {
  const CpuDemand demand(options, mask, quota);
  const size_t available = demand.for_shards.size();
  const bool fixed = !options.tuning.shard_cpus.empty();
  const size_t shards = std::min<size_t>(
      options.shards > 0 ? static_cast<size_t>(options.shards) : DefaultShards(options, demand),
      kAllShardsMax - demand.streams);

  CpuPlan plan = {.movable_cpus = demand.for_shards,
                  .available = available,
                  .total = available + demand.apart,
                  .crowding = Crowding(demand, shards, fixed)};
  for (size_t id = 0; id < shards; ++id)
    plan.shard_cpus.push_back(demand.for_shards[id % available]);
  if (fixed || !options.tuning.control_cpus.empty()) plan.other_cpus = demand.for_others;
  const bool polls = demand.polls && shards <= demand.whole && plan.crowding.empty();
  plan.stays =
      fixed || (polls && options.profile == Profile::kLatency && demand.whole == available);
  if (polls) SeparateOthers(demand, plan);
  return plan;
}

}  // namespace martlet::host
