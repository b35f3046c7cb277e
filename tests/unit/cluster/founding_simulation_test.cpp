// Groups of servers found a cluster, and meet copies of their stores, under crashes, partitions and
// lost writes, from a seed.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "cluster/founding.h"
#include "cluster/store_owner.h"
#include "fresh_seeds.h"
#include "rounds.h"

namespace martlet::cluster {
namespace {

/// Whose addresses each server has in its routes.
enum class Lists : uint8_t {
  kAll,
  kOthers,
  kSeed,         // the first server's, which has none itself
  kPrevious,     // a chain
  kFirstThree,   // so the later ones are in no list
  kThreeOrSeed,  // the first three list each other, and the later ones only the first
  kSeedAndItself,
};
constexpr uint32_t kKindsOfLists = 7;

/// Breaks one assumption of the protocol, to show that the simulation would notice.
enum class Flaw : uint8_t { kNone, kDiskForgetsGrants, kSavedTooEarly, kNoIncarnations };

class FoundingWorld {
 public:
  FoundingWorld(uint64_t seed, Flaw flaw) : random_(seed), flaw_(flaw) {
    lists_ = static_cast<Lists>(random_.Below(kKindsOfLists));
    servers_.resize(3 + random_.Below(5));
    // In an upgrade, one or two servers have streams and are asked for replicas.
    for (uint32_t holders = OneIn(4) ? 1 + random_.Below(2) : 0; holders > 0; --holders) {
      servers_[Any()].has_streams = true;
    }
    // A single holder of a new cluster needs no request.
    has_new_holder_ =
        seed % 2 == 0 && std::ranges::count(servers_, true, &Server::has_streams) == 1;
    confirms_stores_ = seed % 3 == 0;
    hides_members_ = OneIn(2);
    crashes_one_in_ = 5 + random_.Below(40);
    cuts_one_in_ = 3 + random_.Below(30);
  }

  void RunWithFaults(int steps) {
    for (; steps > 0 && !AreAllMembers(); --steps) {
      if (OneIn(crashes_one_in_)) Crash(Any());
      if (OneIn(cuts_one_in_)) DisconnectAny();
      // The others are most tempted to found again while nobody can tell them of the first time.
      if (const size_t i = Any(); OneIn(3) && !(hides_members_ && servers_[i].disk.cluster != 0))
        Start(i);
      for (size_t i = 0; i < servers_.size(); i += 2) Connect(Any(), Any());
      now_ms_ += random_.Below(100);
      for (size_t i = 0; i < servers_.size(); ++i) {
        if (OneIn(2)) Turn(i, false);
        const std::optional<StoreRecord>& writing = servers_[i].writing;
        if (writing && (OneIn(8) || (hides_members_ && writing->cluster != 0))) Crash(i);
      }
    }
  }

  /// A founding needs all servers at once, which frequent faults seldom allow.
  void MakeFaultsRarer() {
    crashes_one_in_ *= 4;
    cuts_one_in_ *= 4;
  }

  void RunHealed(int steps) {
    for (size_t i = 0; i < servers_.size(); ++i) Start(i);
    for (; steps > 0 && !AreAllMembers(); --steps) {
      now_ms_ += 50;
      for (size_t i = 0; i < servers_.size(); ++i) {
        for (size_t j = 0; j < i; ++j) Connect(i, j);
        Turn(i, true);
      }
    }
  }

  /// An outage, after which the seed returns on an empty disk and stays alone for a while.
  bool WipeSeed() {
    if (lists_ != Lists::kSeedAndItself) return false;
    for (size_t i = 0; i < servers_.size(); ++i) Crash(i);
    servers_[0] = {};
    Start(0);
    Pass(5000);
    return true;
  }

  /// Two servers are too few to found a cluster. Returns how many of them may hold the streams.
  std::optional<size_t> StartSeedAndOneMore() {
    if (lists_ != Lists::kSeedAndItself || confirms_stores_) return std::nullopt;
    const size_t other = 1 + random_.Below(static_cast<uint32_t>(servers_.size()) - 1);
    if (servers_[0].has_streams || servers_[other].has_streams) return std::nullopt;
    Start(other);
    Start(0);
    Pass(3000);
    return size_t{servers_[0].process->may_hold()} + servers_[other].process->may_hold();
  }

  /// Only a server that is in all lists is missed by all.
  bool WipeAllButOne() {
    if (lists_ != Lists::kAll && lists_ != Lists::kOthers) return false;
    const size_t keeper = Any();
    for (size_t i = 0; i < servers_.size(); ++i) {
      Crash(i);
      if (i != keeper) servers_[i] = {};
    }
    return true;
  }

  // For a cluster that is founded ----------------------------------------------------------------

  /// All that run and are not cut off reach each other at once.
  void Pass(uint64_t ms, uint64_t step_ms = 100) {
    for (const uint64_t until_ms = now_ms_ + ms; now_ms_ < until_ms; now_ms_ += step_ms) {
      for (size_t i = 0; i < servers_.size(); ++i) {
        for (size_t j = 0; j < i; ++j) Connect(i, j);
        Turn(i, true);
      }
    }
  }
  /// Until that server serves or is refused, and the others have heard of it.
  void Settle(size_t i) {
    for (int step = 0; step < 100 && !Serves(i) && !IsRefused(i); ++step) Pass(100);
    Pass(500);
  }

  /// With `changes_stores`, stores also move and fail to write.
  void Shake(int steps, bool changes_stores) {
    writes_fail_ = changes_stores;
    for (; steps > 0; --steps) {
      if (OneIn(crashes_one_in_)) Crash(Any());
      if (OneIn(cuts_one_in_)) DisconnectAny();
      if (const size_t i = Any(); OneIn(2) && !servers_[i].process) {
        servers_[i].moved |= changes_stores && OneIn(4);
        Start(i);
      }
      for (size_t i = 0; i < servers_.size(); ++i) Connect(Any(), Any());
      // No route lingers that long, and no notice is on its way.
      const bool is_long = OneIn(20);
      now_ms_ += is_long ? OwnerCheck::kAgeMs : random_.Below(500);
      for (size_t i = 0; i < servers_.size(); ++i) {
        if (is_long || OneIn(2)) Turn(i, is_long);
      }
    }
    writes_fail_ = false;
  }

  /// Takes a snapshot of each store, the last one a moment after the first, and later restores all.
  void RestoreAll() {
    std::vector<IncarnationRecord> snapshots;
    for (const Server& server : servers_) {
      snapshots.push_back(server.incarnations);
      Pass(4000, 2000);
    }
    Shake(20, false);
    for (size_t i = 0; i < servers_.size(); ++i) {
      Crash(i);
      servers_[i].incarnations = snapshots[i];
      servers_[i].moved = true;
    }
  }

  /// Only these run afterwards.
  std::vector<size_t> StartAnyMajority() {
    std::vector<size_t> chosen;
    for (size_t i = 0; i < servers_.size(); ++i) chosen.push_back(i);
    while (chosen.size() > servers_.size() / 2 + 1) {
      const auto at = chosen.begin() + random_.Below(static_cast<uint32_t>(chosen.size()));
      Crash(*at);
      chosen.erase(at);
    }
    for (const size_t i : chosen) Start(i);
    return chosen;
  }
  void StartAll() {
    for (size_t i = 0; i < servers_.size(); ++i) Start(i);
  }

  /// Adds a server of the same name that is not started yet. Its host may look the same too.
  size_t Copy(size_t original) {
    Server copy;
    copy.disk = servers_[original].disk;
    copy.incarnations = servers_[original].incarnations;
    copy.moved = OneIn(2);
    servers_.push_back(std::move(copy));
    return servers_.size() - 1;
  }

  void SetCutOff(size_t i, bool is_cut_off) {
    servers_[i].is_cut_off = is_cut_off;
    if (is_cut_off) servers_[i].ends.clear();
  }

  /// As the log tells the operator.
  void Choose(size_t i) {
    Crash(i);
    IncarnationRecord& record = servers_[i].incarnations;
    record.chosen |= std::exchange(record.outdated, false);
    servers_[i].moved = false;
    Start(i);
  }

  void Start(size_t i) {
    Server& server = servers_[i];
    if (server.process) return;
    if (flaw_ == Flaw::kDiskForgetsGrants) server.disk.grant = {};
    server.id = "process " + std::to_string(++processes_);
    server.process.emplace(server.disk, random_.Next());
    server.has_served = false;
    server.owner.emplace(Ownership{.record = server.incarnations, .moved = server.moved},
                         server.process->record().store, random_.Next());
    if (server.disk.cluster != 0) server.owner->Check();
  }

  void Crash(size_t i) {
    Server& server = servers_[i];
    if (server.writing && OneIn(2)) Write(server);
    if (server.recording && OneIn(2)) server.incarnations = *server.recording;
    server.writing.reset();
    server.recording.reset();
    server.process.reset();
    server.owner.reset();
    server.ends.clear();
  }

  bool Serves(size_t i) const {
    const Server& server = servers_[i];
    return server.process && (!server.owner || server.owner->phase() == StorePhase::kServing);
  }
  bool IsRefused(size_t i) const {
    return servers_[i].owner && servers_[i].owner->phase() == StorePhase::kRefused;
  }
  /// Since its last start.
  bool HasServed(size_t i) const { return servers_[i].has_served; }
  bool SendsFrames(size_t from, size_t to) {
    if (flaw_ == Flaw::kNoIncarnations) return Serves(from) && Serves(to);
    std::optional<OwnerCheck>& owner = servers_[from].owner;
    return Serves(from) && Serves(to) && (!owner || owner->witness().Admits(servers_[to].id));
  }
  /// Whether it exchanges frames with all other stores that are served.
  bool TakesPart(size_t i) {
    for (size_t j = 0; j < servers_.size(); ++j) {
      if (!Serves(j) || servers_[j].disk.store == servers_[i].disk.store) continue;
      if (!SendsFrames(i, j) || !SendsFrames(j, i)) return false;
    }
    return Serves(i);
  }

  bool OneIn(uint32_t count) { return random_.Below(count) == 0; }
  // The order in which arguments are evaluated differs between compilers and architectures.
  void DisconnectAny() {
    const size_t second = Any();
    Disconnect(Any(), second);
  }
  size_t Any() { return random_.Below(static_cast<uint32_t>(servers_.size())); }
  size_t size() const { return servers_.size(); }
  size_t refusals() const { return refusals_; }
  size_t single_holders() const { return single_holders_; }
  size_t clusters() const { return clusters_.size(); }
  bool AreAllMembers() const {
    return std::ranges::all_of(servers_, [](const Server& one) { return one.disk.cluster != 0; });
  }

 private:
  /// One end of a route. It outlives the other end for a while, and then shows an old notice.
  struct End {
    size_t peer = 0;
    std::shared_ptr<const StoreNotice> notice = {};
    std::deque<std::shared_ptr<const StoreNotice>> on_the_way = {};
    uint64_t told_sequence = 0;
  };
  struct Server {
    bool has_streams = false;
    StoreRecord disk;
    std::optional<StoreRecord> writing;
    IncarnationRecord incarnations;  // on the disk
    std::optional<IncarnationRecord> recording;
    bool moved = false;
    bool is_cut_off = false;
    bool has_served = false;
    std::optional<OwnerCheck> owner;
    std::shared_ptr<const StoreNotice> told;
    std::string id;                   // of the process
    std::optional<Founding> process;  // none: it is down
    std::map<std::string, End> ends;  // by the id of the peer
  };

  bool IsListed(size_t by, size_t other) const {
    switch (lists_) {
      case Lists::kAll:
        return true;
      case Lists::kOthers:
        return other != by;
      case Lists::kSeed:
        return other == 0 && by != 0;
      case Lists::kSeedAndItself:
        return other == 0;
      case Lists::kPrevious:
        return other + 1 == by;
      case Lists::kFirstThree:
        return other < 3;
      case Lists::kThreeOrSeed:
        return other < (by < 3 ? 3U : 1U);
    }
    return false;
  }

  void Write(Server& server) {
    server.disk = *std::exchange(server.writing, std::nullopt);
    if (server.disk.cluster != 0) clusters_.insert(server.disk.cluster);
  }

  void Connect(size_t i, size_t j) {
    Server& one = servers_[i];
    Server& two = servers_[j];
    if (i == j || !one.process || !two.process || one.is_cut_off || two.is_cut_off) return;
    // Servers of one name refuse routes to each other.
    if (one.process->record().store == two.process->record().store) return;
    if (one.ends.contains(two.id) && two.ends.contains(one.id)) return;
    one.ends[two.id] = {.peer = j};
    two.ends[one.id] = {.peer = i};
  }

  // Only one side notices.
  void Disconnect(size_t i, size_t j) { servers_[i].ends.erase(servers_[j].id); }

  End* FarEndOf(const Server& server, const std::string& id, const End& end) {
    Server& peer = servers_[end.peer];
    const auto far = peer.ends.find(server.id);
    return peer.id == id && far != peer.ends.end() ? &far->second : nullptr;
  }

  Founding::Own OwnOf(size_t i) const {
    const Server& server = servers_[i];
    Founding::Own own = {.id = server.id,
                         .name = server.id,
                         .replicates = true,
                         .named = true,
                         .has_streams = server.has_streams,
                         .is_empty = !server.has_streams,
                         .is_new_holder = has_new_holder_,
                         .confirms_stores = confirms_stores_};
    if (server.owner) {
      own.unverified = server.disk.cluster != 0 && !Serves(i);
      own.copies = server.owner->notice();
    }
    // As if each store were the only one to know its history.
    if (flaw_ == Flaw::kNoIncarnations) {
      own.copies.history.clear();
      own.copies.testimony.clear();
    }
    if (server.process->record().cluster != 0) return own;
    for (size_t other = 0; other < servers_.size(); ++other) {
      if (!IsListed(i, other)) continue;
      ListedRoute route = {"address" + std::to_string(other), other == i ? server.id : ""};
      for (const auto& [id, end] : server.ends) {
        if (end.peer == other) route.server_id = id;
      }
      own.routes.push_back(std::move(route));
    }
    return own;
  }

  void Turn(size_t i, bool is_healed) {
    Server& server = servers_[i];
    if (!server.process) return;
    std::erase_if(server.ends, [&](const auto& one) {
      return FarEndOf(server, one.first, one.second) == nullptr && (is_healed || OneIn(15));
    });
    std::vector<Neighbour> others;
    for (auto& [id, end] : server.ends) {
      while (!end.on_the_way.empty() && (is_healed || OneIn(2))) {
        end.notice = std::move(end.on_the_way.front());
        end.on_the_way.pop_front();
      }
      others.push_back({id, id, Neighbour::Kind::kStore, end.notice.get()});
    }
    Founding& founding = *server.process;
    if (server.writing && (is_healed || OneIn(2))) {
      Write(server);
      if (flaw_ != Flaw::kSavedTooEarly) founding.OnSaved();
    }
    if (server.has_streams && OneIn(5) && !has_new_holder_) founding.Want();
    if (server.owner) StepOwner(server, others, is_healed);
    founding.Step(OwnOf(i), others, now_ms_);
    single_holders_ += founding.verdict() == Founding::Verdict::kSingleHolder;
    if (std::optional<StoreRecord> record = founding.TakeUnsaved()) {
      server.writing = std::move(record);
      if (flaw_ == Flaw::kSavedTooEarly) {
        founding.OnSaved();
        founding.Step(OwnOf(i), others, now_ms_);
      }
    }
    for (auto& [id, end] : server.ends) {
      End* const far = FarEndOf(server, id, end);
      const uint64_t sequence = founding.notice().sequence;
      if (far == nullptr || std::exchange(end.told_sequence, sequence) == sequence) continue;
      if (!server.told) server.told = std::make_shared<StoreNotice>(founding.notice());
      far->on_the_way.push_back(server.told);
    }
    server.told.reset();
  }

  void StepOwner(Server& server, const std::vector<Neighbour>& others, bool is_healed) {
    OwnerCheck& owner = *server.owner;
    if (server.recording && (is_healed || OneIn(2))) {
      const bool fails = writes_fail_ && OneIn(10);
      if (!fails || OneIn(2)) server.incarnations = *server.recording;
      server.recording.reset();
      owner.OnSaved(!fails);
    }
    if (server.process->record().cluster != 0) owner.Serve();
    owner.Step(server.id, others, now_ms_);
    if (auto record = owner.TakeUnsaved()) server.recording = std::move(record);
    refusals_ += owner.phase() == StorePhase::kRefused;
    if (owner.phase() != StorePhase::kServing) return;
    server.has_served = true;
    server.moved = false;
  }

  base::Random random_;
  const Flaw flaw_;
  Lists lists_;
  bool hides_members_;
  bool has_new_holder_;
  bool confirms_stores_;  // as far as founding goes
  bool writes_fail_ = false;
  size_t refusals_ = 0;  // turns
  uint32_t crashes_one_in_;
  uint32_t cuts_one_in_;
  std::vector<Server> servers_;
  uint64_t processes_ = 0;
  size_t single_holders_ = 0;  // verdicts
  uint64_t now_ms_ = 0;
  std::set<uint64_t> clusters_;  // that were ever durable anywhere
};

constexpr int kFaultySteps = 400;

std::vector<uint64_t> FoundingSeeds() { return TestSeeds(Rounds(300U)); }

FoundingWorld Founded(uint64_t seed, Flaw flaw) {
  FoundingWorld world(seed, flaw);
  world.RunHealed(200);
  world.Pass(500);
  return world;
}

// Each of these returns what has gone wrong, or nothing.

std::string CopyBesideItsOriginal(FoundingWorld world) {
  const size_t original = world.Any();
  const size_t copy = world.Copy(original);
  world.Start(copy);
  world.Settle(copy);
  if (world.HasServed(copy) || !world.IsRefused(copy)) return "the copy is not refused";
  if (!world.TakesPart(original)) return "the original is disturbed";
  world.Crash(original);
  world.Crash(copy);
  world.SetCutOff(copy, true);
  world.Start(copy);
  world.Settle(copy);
  return world.HasServed(copy) ? "the copy forgets that it is one" : "";
}

std::string OriginalReturns(FoundingWorld world) {
  const size_t original = world.Any();
  const bool keeps_running = world.OneIn(2);
  keeps_running ? world.SetCutOff(original, true) : world.Crash(original);
  const size_t copy = world.Copy(original);
  world.Start(copy);
  world.Settle(copy);
  if (!world.TakesPart(copy)) return "the copy does not take over";
  if (world.OneIn(2)) world.Crash(copy);
  world.SetCutOff(original, false);
  world.Start(original);
  world.Pass(500);
  world.Settle(original);
  if (!world.IsRefused(original)) return "the original is not refused";
  if (!keeps_running && world.HasServed(original)) return "the original has served";
  world.Start(copy);
  world.Settle(copy);
  return world.TakesPart(copy) ? "" : "the copy is disturbed";
}

// The only witness in reach was down while the original went on.
std::string OldSnapshotIsRestored(FoundingWorld world) {
  const size_t size = world.size();
  const size_t original = world.Any();
  const size_t witness = (original + 1) % size;
  const size_t copy = world.Copy(original);
  world.Crash(witness);
  if (world.OneIn(2)) {
    world.Crash(original);
    world.Start(original);
    world.Settle(original);
  } else {
    world.Pass(4 * OwnerCheck::kAgeMs, OwnerCheck::kAgeMs / 6);
  }
  world.Crash(original);
  world.Start(witness);
  world.Settle(witness);
  for (size_t i = 0; i < size; ++i) {
    if (i != witness) world.Crash(i);
  }
  world.Start(copy);
  world.Settle(copy);
  if (world.HasServed(copy) || !world.IsRefused(copy)) return "the snapshot is not refused";
  world.Start(original);
  world.Settle(original);
  return world.TakesPart(original) ? "" : "the original is disturbed";
}

std::string CopiesMeetAfterFaults(FoundingWorld world) {
  const size_t original = world.Any();
  const size_t copy = world.Copy(original);
  world.Shake(60, false);
  world.StartAll();
  world.Pass(6000, 200);
  if (world.Serves(original) && world.Serves(copy)) return "both are served";
  const size_t kept = world.OneIn(2) ? original : copy;
  const size_t other = original + copy - kept;
  world.Crash(other);
  world.Pass(200);
  // A store that has not heard of its copy before is refused once.
  for (int attempt = 0; attempt < 2 && !world.TakesPart(kept); ++attempt) {
    world.Choose(kept);
    world.Settle(kept);
  }
  if (!world.TakesPart(kept)) return "the chosen one is not served";
  world.Start(other);
  world.Settle(other);
  return world.HasServed(other) || !world.TakesPart(kept) ? "the choice does not last" : "";
}

constexpr std::string (*kCopyCases[])(FoundingWorld) = {
    CopyBesideItsOriginal, OriginalReturns, OldSnapshotIsRestored, CopiesMeetAfterFaults};

TEST(FoundingSimulation, OneClusterIsFoundedAndAllJoinIt) {
  uint64_t founded_under_faults = 0;
  // Also with a sanitizer, because fewer can miss the share below by chance.
  const std::vector<uint64_t> seeds = TestSeeds(std::max(Rounds(300U), 150U));
  for (const uint64_t seed : seeds) {
    FoundingWorld world(seed, Flaw::kNone);
    world.RunWithFaults(kFaultySteps);
    world.MakeFaultsRarer();
    world.RunWithFaults(kFaultySteps);
    founded_under_faults += world.clusters();
    world.RunHealed(200);
    ASSERT_EQ(world.clusters(), 1U) << "seed " << seed;
    ASSERT_TRUE(world.AreAllMembers()) << "seed " << seed;
    ASSERT_EQ(world.refusals(), 0U) << "seed " << seed;
  }
  EXPECT_GT(founded_under_faults, seeds.size() / 4);
}

TEST(FoundingSimulation, AWipedMajorityBeginsNoSecondHistory) {
  for (const uint64_t seed : FoundingSeeds()) {
    FoundingWorld world(seed, Flaw::kNone);
    world.RunHealed(200);
    if (!world.WipeAllButOne()) continue;
    const size_t single_holders = world.single_holders();
    world.RunWithFaults(kFaultySteps);
    world.RunHealed(200);
    ASSERT_EQ(world.clusters(), 1U) << "seed " << seed;
    ASSERT_EQ(world.single_holders(), single_holders) << "seed " << seed;
    ASSERT_TRUE(world.AreAllMembers()) << "seed " << seed;
    ASSERT_EQ(world.refusals(), 0U) << "seed " << seed;
  }
}

TEST(FoundingSimulation, AnEmptiedSeedHoldsNoStreamsAlone) {
  for (const uint64_t seed : FoundingSeeds()) {
    FoundingWorld world = Founded(seed, Flaw::kNone);
    const size_t single_holders = world.single_holders();
    if (!world.WipeSeed()) continue;
    ASSERT_EQ(world.single_holders(), single_holders) << "seed " << seed;
    world.RunHealed(200);
    ASSERT_EQ(world.clusters(), 1U) << "seed " << seed;
    ASSERT_TRUE(world.AreAllMembers()) << "seed " << seed;
  }
}

TEST(FoundingSimulation, OfTwoBlankServersExactlyOneMayHoldTheStreams) {
  for (const uint64_t seed : FoundingSeeds()) {
    ASSERT_EQ(FoundingWorld(seed, Flaw::kNone).StartSeedAndOneMore().value_or(1), 1U)
        << "seed " << seed;
  }
}

TEST(FoundingSimulation, OfAStoreAndItsCopyOnlyOneGoesOn) {
  for (const uint64_t seed : FoundingSeeds()) {
    const FoundingWorld world = Founded(seed, Flaw::kNone);
    for (const auto run : kCopyCases) ASSERT_EQ(run(world), "") << "seed " << seed;
  }
}

TEST(FoundingSimulation, StoresWithoutCopiesNeedNoOperator) {
  for (const uint64_t seed : FoundingSeeds()) {
    FoundingWorld world = Founded(seed, Flaw::kNone);
    if (world.OneIn(4)) world.RestoreAll();
    world.Shake(60, true);
    const std::vector<size_t> majority = world.StartAnyMajority();
    world.Pass(5000, 250);
    for (const size_t i : majority) ASSERT_TRUE(world.TakesPart(i)) << "seed " << seed;
    ASSERT_EQ(world.refusals(), 0U) << "seed " << seed;
  }
}

TEST(FoundingSimulation, WithoutIncarnationsCopiesGoUnnoticed) {
  for (const auto run : kCopyCases) {
    bool fails = false;
    for (uint64_t seed = 1; seed <= 20 && !fails; ++seed) {
      const std::string error = run(Founded(seed, Flaw::kNoIncarnations));
      fails = error.ends_with("is not refused") || error == "both are served";
    }
    EXPECT_TRUE(fails);
  }
}

TEST(FoundingSimulation, ItNoticesBrokenAssumptions) {
  if (kSanitized) GTEST_SKIP() << "the search takes too long with a sanitizer";
  for (const Flaw flaw : {Flaw::kDiskForgetsGrants, Flaw::kSavedTooEarly}) {
    bool twice = false;
    for (uint64_t seed = 1; seed <= 1000 && !twice; ++seed) {
      FoundingWorld world(seed, flaw);
      world.RunWithFaults(kFaultySteps);
      twice = world.clusters() > 1;
    }
    EXPECT_TRUE(twice) << static_cast<int>(flaw);
  }
}

}  // namespace
}  // namespace martlet::cluster
