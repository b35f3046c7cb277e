// Whole groups of servers found a cluster under crashes, partitions and lost writes, from a seed.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "cluster/founding.h"
#include "cluster/store_owner.h"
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
};
constexpr uint32_t kKindsOfLists = 6;

/// Breaks one assumption of the protocol, to show that the simulation would notice.
enum class Flaw : uint8_t { kNone, kDiskForgetsGrants, kSavedTooEarly };

class FoundingWorld {
 public:
  FoundingWorld(uint64_t seed, Flaw flaw) : random_(seed), flaw_(flaw) {
    lists_ = static_cast<Lists>(random_.Below(kKindsOfLists));
    servers_.resize(3 + random_.Below(4));
    // In an upgrade, one or two servers have streams and are asked for replicas.
    for (uint32_t holders = OneIn(4) ? 1 + random_.Below(2) : 0; holders > 0; --holders) {
      servers_[Any()].has_streams = true;
    }
    hides_members_ = OneIn(2);
    crashes_one_in_ = 5 + random_.Below(40);
    cuts_one_in_ = 3 + random_.Below(30);
  }

  void RunWithFaults(int steps) {
    for (; steps > 0 && !AreAllMembers(); --steps) {
      if (OneIn(crashes_one_in_)) Crash(Any());
      if (OneIn(cuts_one_in_)) Disconnect(Any(), Any());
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

  /// Starts one more server on a copy of a store, with routes that come and go. Servers of one name
  /// have none to each other. Returns whether the copy was ever served.
  bool ServesCopy(bool original_runs) {
    const size_t original = Any();
    const size_t copy = servers_.size();
    if (!original_runs) Crash(original);
    for (int round = 0; round < 3; ++round) {
      for (size_t i = 0; i < copy; ++i) {
        for (size_t j = 0; j < i; ++j) Connect(i, j);
        Turn(i, true);
      }
    }
    servers_.emplace_back();
    servers_[copy].disk = servers_[original].disk;
    const OwnerCheck& check =
        servers_[copy].owner_check.emplace(UnverifiedStore{servers_[copy].disk});
    Start(copy);
    for (int step = 0; step < 2000 && check.verdict() == OwnerCheck::Verdict::kWait; ++step) {
      now_ms_ += random_.Below(500);
      if (const size_t other = Any(); other != original) Connect(copy, other);
      if (OneIn(20)) Disconnect(copy, Any());
      Turn(Any(), false);
    }
    return check.verdict() == OwnerCheck::Verdict::kVerified;
  }

  size_t single_holders() const { return single_holders_; }
  size_t clusters() const { return clusters_.size(); }
  bool AreAllMembers() const {
    return std::ranges::all_of(servers_, [](const Server& one) { return one.disk.cluster != 0; });
  }

 private:
  /// One end of a route. It outlives the other end for a while, and then shows an old notice.
  struct End {
    size_t peer = 0;
    std::optional<StoreNotice> notice = {};
    std::deque<StoreNotice> on_the_way = {};
    uint64_t told_sequence = 0;
  };
  struct Server {
    bool has_streams = false;
    StoreRecord disk;
    std::optional<StoreRecord> writing;
    std::optional<OwnerCheck> owner_check;
    std::string id;                   // of the process
    std::optional<Founding> process;  // none: it is down
    std::map<std::string, End> ends;  // by the id of the peer
  };

  bool OneIn(uint32_t count) { return random_.Below(count) == 0; }
  size_t Any() { return random_.Below(static_cast<uint32_t>(servers_.size())); }

  bool IsListed(size_t by, size_t other) const {
    switch (lists_) {
      case Lists::kAll:
        return true;
      case Lists::kOthers:
        return other != by;
      case Lists::kSeed:
        return other == 0 && by != 0;
      case Lists::kPrevious:
        return other + 1 == by;
      case Lists::kFirstThree:
        return other < 3;
      case Lists::kThreeOrSeed:
        return other < (by < 3 ? 3U : 1U);
    }
    return false;
  }

  void Start(size_t i) {
    Server& server = servers_[i];
    if (server.process) return;
    if (flaw_ == Flaw::kDiskForgetsGrants) server.disk.grant = {};
    server.id = "process " + std::to_string(++processes_);
    server.process.emplace(server.disk, random_.Next());
  }

  void Crash(size_t i) {
    Server& server = servers_[i];
    if (server.writing && OneIn(2)) Write(server);
    server.writing.reset();
    server.process.reset();
    server.ends.clear();
  }

  void Write(Server& server) {
    server.disk = *std::exchange(server.writing, std::nullopt);
    if (server.disk.cluster != 0) clusters_.insert(server.disk.cluster);
  }

  void Connect(size_t i, size_t j) {
    Server& one = servers_[i];
    Server& two = servers_[j];
    if (i == j || !one.process || !two.process) return;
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
                         .has_streams = server.has_streams};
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
      others.push_back({id, id, Neighbour::Kind::kStore, end.notice ? &*end.notice : nullptr});
    }
    Founding& founding = *server.process;
    if (server.writing && (is_healed || OneIn(2))) {
      Write(server);
      if (flaw_ != Flaw::kSavedTooEarly) founding.OnSaved();
    }
    if (server.has_streams && OneIn(5)) founding.Want();
    if (server.owner_check) server.owner_check->Step(others, now_ms_);
    Founding::Own own = OwnOf(i);
    own.unverified = server.owner_check.has_value();
    own.testimony = Testify(own.unverified ? 0 : server.disk.store, others);
    founding.Step(own, others, now_ms_);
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
      far->on_the_way.push_back(founding.notice());
    }
  }

  base::Random random_;
  const Flaw flaw_;
  Lists lists_;
  bool hides_members_;
  uint32_t crashes_one_in_;
  uint32_t cuts_one_in_;
  std::vector<Server> servers_;
  uint64_t processes_ = 0;
  size_t single_holders_ = 0;  // verdicts
  uint64_t now_ms_ = 0;
  std::set<uint64_t> clusters_;  // that were ever durable anywhere
};

constexpr int kFaultySteps = 400;

// FOUNDING_SEEDS asks for a longer run.
uint64_t FoundingSeeds() {
  const char* const text = std::getenv("FOUNDING_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  return text != nullptr ? std::strtoull(text, nullptr, 10) : Rounds(300);
}

TEST(FoundingSimulation, OneClusterIsFoundedAndAllJoinIt) {
  uint64_t founded_under_faults = 0;
  const uint64_t seeds = FoundingSeeds();
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    FoundingWorld world(seed, Flaw::kNone);
    world.RunWithFaults(kFaultySteps);
    world.MakeFaultsRarer();
    world.RunWithFaults(kFaultySteps);
    founded_under_faults += world.clusters();
    world.RunHealed(200);
    ASSERT_EQ(world.clusters(), 1U) << "seed " << seed;
    ASSERT_TRUE(world.AreAllMembers()) << "seed " << seed;
  }
  EXPECT_GT(founded_under_faults, seeds / 4);
}

TEST(FoundingSimulation, AWipedMajorityBeginsNoSecondHistory) {
  for (uint64_t seed = 1; seed <= FoundingSeeds(); ++seed) {
    FoundingWorld world(seed, Flaw::kNone);
    world.RunHealed(200);
    if (!world.WipeAllButOne()) continue;
    const size_t single_holders = world.single_holders();
    world.RunWithFaults(kFaultySteps);
    world.RunHealed(200);
    ASSERT_EQ(world.clusters(), 1U) << "seed " << seed;
    ASSERT_EQ(world.single_holders(), single_holders) << "seed " << seed;
    ASSERT_TRUE(world.AreAllMembers()) << "seed " << seed;
  }
}

TEST(FoundingSimulation, ACopiedStoreIsServedOnlyWithoutItsOriginal) {
  for (uint64_t seed = 1; seed <= FoundingSeeds(); ++seed) {
    FoundingWorld world(seed, Flaw::kNone);
    world.RunHealed(200);
    const bool original_runs = seed % 2 == 0;
    ASSERT_EQ(world.ServesCopy(original_runs), !original_runs) << "seed " << seed;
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
