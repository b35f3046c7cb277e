#include "run.h"

#include <absl/strings/match.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include "clients/nats_client.h"
#include "faults.h"
#include "inside/replica_check.h"
#include "inside/sizes.h"
#include "os/bucket.h"
#include "os/heap.h"
#include "os/trace.h"
#include "workloads/workloads.h"

namespace martlet::simulator {
namespace {

bool Fits(const Workload& workload, const World& world) {
  if (workload.run == RunRights)
    return !world.has_failures() && world.deployment.accounts.jwts.empty();
  return workload.run != RunFailover ||
         (world.victim != nullptr && world.failure != Failure::kSlowLinks);
}

const char* PickSmallWorkload(const World& world, Chance& chance) {
  // Most promises of these hold only while nothing fails.
  if (!world.has_failures() && !chance.OneIn(3))
    return chance.Pick({"batches", "batches", "fast", "pubsub", "pubsub", "service"});
  return chance.OneIn(4) ? chance.Pick({"mqtt", "mqtt", "offload", "kv", "batches", "lifecycle"})
                         : chance.Pick({"model", "model", "model", "stream", "stream", "eager"});
}

void StartWorkloads(World& world, Chance& chance, std::string_view only, Tasks& tasks) {
  if (world.shape == Shape::kSmall) {
    const char* const picked = PickSmallWorkload(world, chance);
    if (only.empty()) only = picked;
  }
  const Workload* const certain = &kWorkloads[chance.Bits() % kWorkloads.size()];
  const uint64_t odds = world.victim != nullptr ? 4 : 8;  // such runs are mostly idle
  for (const Workload& workload : kWorkloads) {
    const bool is_frequent = workload.run == RunModel ||
                             (workload.run == RunEager && world.has_failures()) ||
                             workload.run == RunRights ||
                             (workload.run == RunNames && !world.deployment.regions.empty());
    const bool is_picked = chance.OneIn(is_frequent ? 2 : odds) || &workload == certain;
    if (only.empty() ? !is_picked || !Fits(workload, world) : only != workload.name) continue;
    Trace("plan", workload.name);
    tasks.Start([&](Chance& own) { workload.run(world, own); });
  }
}

// A message that circles, or a request that is repeated for ever, would be far above heartbeats.
void CheckSilence(const World& world) {
  constexpr uint64_t kBytesOfPair = 20'000;
  const size_t servers = world.deployment.all.size();
  Sleep(kSecond);
  const uint64_t before = TrafficBytes();
  Sleep(2 * kSecond);
  if (const uint64_t bytes = TrafficBytes() - before;
      bytes > kBytesOfPair * servers * (servers - 1))
    Fail("traffic goes on", absl::StrCat(bytes, " bytes in 2 s"));
}

void CheckMovesEnd(World& world, Chance& chance) {
  NatsClient client(world, chance, "movers");
  const Time deadline = Now() + kRecoveryTime;
  for (const World::Stream& stream : world.streams) {
    for (;; client.Idle(kSecond)) {
      const std::string info = client.Retry("$JS.API.STREAM.INFO." + stream.name, "").body;
      const std::string wanted = JsonField(info, "config.placement.cluster");
      if (JsonField(info, "config.martlet_move").empty() &&
          (wanted.empty() || wanted == JsonField(info, "cluster.name")))
        break;
      if (Now() > deadline)
        Fail("a move does not end", stream.name + " " + JsonField(info, "config.martlet_move"));
    }
  }
}

void CheckInterestEnds(World& world, Chance& chance) {
  NatsClient client(world, chance, "last");
  for (const char* const subject : {"events.a", "echo", "watched", "sensors.a"})
    client.Request(subject, "", /*no responders*/ {503});
}

// Pools and tables may stay larger than at the start, so it counts blocks as well as bytes.
void CheckMemoryReturns(World& world, Chance& chance, const std::vector<HeapUse>& at_start) {
  constexpr HeapUse kKept = {.blocks = 3000, .bytes = 24 << 20};
  {
    NatsClient client(world, chance, "cleaner");
    const std::string names = JsonField(client.Retry("$JS.API.STREAM.NAMES", "").body, "streams");
    for (const std::string& name : std::vector<std::string>(
             absl::StrSplit(names, absl::ByAnyChar("[\",]"), absl::SkipEmpty()))) {
      if (name != "null" && !name.starts_with("$MQTT"))
        client.Retry("$JS.API.STREAM.DELETE." + name, "");
    }
  }
  // The journal of a single server knows the names of deleted files until it is overwritten.
  const int64_t in_journal = world.deployment.home.size() == 1 ? 6 * world.short_lived_streams : 0;
  // Raft groups keep their entries for a member that is away, up to a number of bytes.
  const bool counts_blocks = std::ranges::none_of(world.deployment.all, &Node::is_gone);
  Sleep(40 * kSecond);
  Trace("heap", DescribeHeap());
  for (auto before = at_start.begin(); const Node* const node : world.deployment.all) {
    const HeapUse now = *node->process().heap_use;
    const HeapUse kept = {now.blocks - before->blocks, now.bytes - before->bytes};
    const std::string text = absl::StrCat(node->host.name, " keeps ", kept.blocks,
                                          " more blocks and ", kept.bytes, " more bytes");
    Trace("heap", text);
    if ((counts_blocks && kept.blocks > kKept.blocks + in_journal) ||
        (!node->is_gone && kept.bytes > kKept.bytes))
      Fail("memory does not return", text);
    ++before;
  }
}

void StartServers(World& world, Chance& chance, const RunOptions& options) {
  const Time gap = chance.Pick({100 * kMicrosecond, 300 * kMillisecond});
  for (Node* const node : world.deployment.all) {
    node->host.disk.ignores_syncs = options.ignores_syncs;
    node->Start();
    Sleep(chance.Spread(kMicrosecond, gap));
  }
  AwaitHealth(world);
  // /healthz does not wait for all routes, gateways and leaf links.
  for (const Time end = Now() + 3 * kSecond; Now() < end; Sleep(250 * kMillisecond)) {
    for (Node* const node : world.deployment.home) {
      if (absl::StrContains(HttpGet(world, *node, "/jsz"), "\"offline\""))
        Fail("a healthy member seems offline", "to " + node->host.name);
    }
  }
}

// As `nsc push` does. Requests of an account take other ways while it is new.
void PushAccounts(World& world, Chance& chance) {
  if (world.deployment.accounts.to_push.empty()) return;
  size_t missing = 0;
  NatsClient client(world, chance, "nsc", "sys");
  client.Subscribe("pushed", [&](const Message& answer) {
    if (answer.Number("data.code") != 200) Fail("a JWT is refused", answer.Describe());
    --missing;
  });
  for (const std::string& jwt : world.deployment.accounts.to_push) {
    missing = world.deployment.all.size();
    client.Publish("$SYS.REQ.CLAIMS.UPDATE", jwt, "pushed");
    if (!client.Await(kTimeout, [&] { return missing == 0; })) Fail("no answer", "to a pushed JWT");
  }
  // The other servers know the account's API only as interest.
  if (world.deployment.all != world.deployment.home) Sleep(kInterestTime);
}

void RunWorkloads(World& world, Chance& chance, std::string_view only) {
  Tasks workloads(chance);
  StartWorkloads(world, chance, only, workloads);
  if (world.runs_unsynced) workloads.Start([&](Chance& own) { RunUnsynced(world, own); });
  Sleep(kInterestTime);
  InjectFaults(world, chance);
  if (world.calm_from == kNever) {
    world.calm_from = Now() + kRecoveryTime;
    Sleep(kRecoveryTime);
    Trace("FAULT", "the time for recovery is over");
  }
  AwaitHealth(world);
  world.ends_at = Now() + 2 * kSecond;
  workloads.JoinAll();
  if (!world.moved_streams.empty()) CheckMovesEnd(world, chance);
}

struct RunKind {
  Shape shape;
  Faults faults;
  std::string_view workload;  // empty: the seed picks them
};

RunKind PickKind(Chance& chance, const RunOptions& options) {
  const Faults faults = options.faults.value_or(chance.Pick(
      {Faults::kNone, Faults::kPlanned, Faults::kPlanned, Faults::kPlanned, Faults::kOne,
       Faults::kOne, Faults::kAll, Faults::kAll, Faults::kAll, Faults::kAll}));
  if (options.is_small)
    return {Shape::kSmall, options.faults.value_or(Faults::kAll), options.workload};
  if (options.is_supercluster) return {Shape::kSupercluster, faults, options.workload};
  const bool is_free = options.workload.empty() && !options.faults;
  if (options.workload == "stores" || (is_free && options.seed % 17 == 0))
    return {Shape::kAny, Faults::kAll, "stores"};
  if (options.workload == "folders" || (is_free && options.seed % 37 == 0))
    return {Shape::kSmall, Faults::kAll, "folders"};
  if (options.workload == "moves" || (is_free && options.seed % 41 == 0))
    return {Shape::kSupercluster, Faults::kNone, "moves"};
  if (options.workload == "blackouts" || (is_free && options.seed % 19 == 0))
    return {Shape::kSmall, Faults::kAll, "blackouts"};
  if (is_free && options.seed % 21 == 7) return {Shape::kSupercluster, Faults::kAll, "names"};
  // A small run with one workload takes a fifth of the time, and meets as many faults of a store.
  if (is_free && options.seed % 3 != 0)
    return {Shape::kSmall,
            options.seed % 12 == 1 || options.seed % 12 == 2 ? Faults::kPlanned : Faults::kAll,
            {}};
  return {options.seed % 7 == 0 ? Shape::kSupercluster : Shape::kAny, faults, options.workload};
}

int PickStoresMin(const RunKind& kind, Chance chance) {
  if (kind.workload == "blackouts") return chance.Pick({3, 3, 5});
  const bool changes_leaders = kind.shape == Shape::kSmall && kind.faults == Faults::kPlanned;
  return kind.faults == Faults::kOne || changes_leaders ? 3 : 1;
}

// No guarantee then differs from those of synced servers, as long as no majority loses power.
void AddSyncInterval(World& world) {
  const std::string block = "jetstream {store_dir: \"/store\", domain";
  for (Node* const node : world.deployment.all) {
    node->may_lose_power = node == world.victim;
    absl::StrReplaceAll(
        {{block, "jetstream {sync_interval: \"2m\", store_dir: \"/store\", domain"}},
        &node->config);
  }
  Trace("plan", "sync_interval");
}

void RunWorld(Chance& chance, const RunOptions& options) {
  const RunKind picked = PickKind(chance, options);
  const auto [shape, faults, workload] = picked;
  const char* const kind = IsAccidents(workload)    ? "scripted accidents"
                           : shape == Shape::kSmall ? "a small run"
                                                    : "a large run";
  Trace("plan", absl::StrCat(kind, "; faults: ", kFaultNames.at(static_cast<size_t>(faults))));
  World world(chance.Fork(), faults, options.uses_jwts || options.seed % 5 == 0, shape,
              PickStoresMin(picked, Chance(chance).Fork()));
  if (const Workload* const named = FindWorkload(workload);
      named != nullptr && !Fits(*named, world))
    return NoteSkipped();
  const bool is_cluster = world.deployment.home.size() > 1 && !IsAccidents(workload);
  const bool fits_unsynced = is_cluster && world.deployment.regions.empty();
  if ((workload == "unsynced" && !fits_unsynced) || (options.has_sync_interval && !is_cluster))
    return NoteSkipped();
  world.runs_unsynced =
      workload == "unsynced" || (fits_unsynced && workload.empty() && options.seed % 13 < 3);
  if (is_cluster && (options.has_sync_interval || options.seed % 11 == 0)) AddSyncInterval(world);
  PickSizes(chance.Fork());
  StartServers(world, chance, options);
  PushAccounts(world, chance);
  std::vector<HeapUse> at_start(world.deployment.all.size());
  std::ranges::transform(world.deployment.all, at_start.begin(),
                         [](const Node* node) { return *node->process().heap_use; });
  const auto* const script = std::ranges::find(kAccidents, workload, &Workload::name);
  script != kAccidents.end() ? script->run(world, chance) : RunWorkloads(world, chance, workload);
  CheckSilence(world);
  CheckInterestEnds(world, chance);
  if (options.seed % 4 == 0) CheckMemoryReturns(world, chance, at_start);
  StopAndCompareReplicas(world, chance);
  NoteRequests(world.requests, world.excusable_requests);
}

}  // namespace

void RunSeed(const RunOptions& options) {
  RestartHeap();
  Chance chance(options.seed);
  OsChance() = chance.Fork();
  Bucket::Get();  // before a server's heap would count it

  At(1000 * kSecond, [] { Fail("the run does not end", ""); });
  Simulate([&] { RunWorld(chance, options); });
}

}  // namespace martlet::simulator
