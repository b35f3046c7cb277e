// Clusters under random faults. MARTLET_SEED names the first seed, and MARTLET_SEEDS how many.
#include <algorithm>
#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "clients.h"
#include "cluster_world.h"
#include "fresh_seeds.h"
#include "jetstream/replication/cluster_info.h"
#include "rounds.h"

namespace martlet::jetstream {
namespace {

class Simulation {
 public:
  explicit Simulation(uint64_t seed)
      : world_(seed, seed % 8 == 0   ? 7
                     : seed % 4 == 0 ? 5
                                     : 3 + seed % 4 / 3),
        loses_stores_(OneIn(3)),
        clients_(world_, MakePlan()) {}

  /// Returns the broken promise, or an empty text.
  std::string Run() {
    constexpr int kFaults = 8;
    const unsigned shards = OneIn(2) ? 1 : AnyShards();
    varies_shards_ = OneIn(3);
    for (Server& server : world_.servers)
      server.shard_count = varies_shards_ ? AnyShards() : shards;
    if (!world_.StartAll()) return "no start: " + world_.Complaint();
    clients_.Start();
    for (int i = 0; i < kFaults && clients_.fault().empty(); ++i) {
      if (OneIn(2)) FillPipelines();
      Disturb();
      world_.Pass(world_.random.Below(OneIn(3) ? 30 : 1800));
      if (OneIn(3)) Heal();
    }
    Heal();
    if (!Recover()) return "no recovery: " + world_.Complaint() + Groups();
    clients_.Finish();
    if (!clients_.fault().empty()) return clients_.fault();
    // A copy from a peer would hide that a server has lost what it had stored.
    if (Logs("differs from what its group") && !Logs("has a flipped bit"))
      return "a replica has lost messages without damage to its disk";
    std::string difference;
    world_.Await([&] { return (difference = Difference()).empty(); }, 30'000);
    return difference;
  }
  const std::string& log() const { return world_.log; }
  uint64_t successes() const { return clients_.successes(); }

 private:
  using Server = ClusterWorld::Server;

  bool OneIn(uint32_t cases) { return world_.random.Below(cases) == 0; }
  bool Logs(const char* text) const { return world_.log.find(text) != std::string::npos; }
  size_t Any() { return world_.random.Below(static_cast<uint32_t>(world_.servers.size())); }
  unsigned AnyShards() { return 1 + world_.random.Below(ClusterWorld::kShardsMax); }
  std::string AnyStream() {
    const std::vector<std::string> streams = clients_.Streams();
    return streams[world_.random.Below(static_cast<uint32_t>(streams.size()))];
  }
  // Leaders have more to lose.
  Server& Victim() {
    Server* const leader = OneIn(2) ? world_.LeaderOf(AnyStream()) : nullptr;
    return leader != nullptr ? *leader : world_.servers[Any()];
  }
  void Note(const std::string& what) {
    world_.log += std::to_string(world_.now()) + " " + what + "\n";
  }
  // A store that is lost needs a majority without it.
  int64_t AnyReplicas() {
    const auto most = std::min(static_cast<uint32_t>(world_.servers.size()), 5U);
    return loses_stores_ ? 3 + world_.random.Below(most - 2) : 1 + world_.random.Below(most);
  }

  Clients::Plan MakePlan() {
    Clients::Plan plan = {
        .replicas = OneIn(2) ? 3 : AnyReplicas(), .work_queue = OneIn(4), .memory = OneIn(3)};
    plan.mirror = !plan.work_queue && OneIn(3);
    plan.memory_lasts = !plan.memory || loses_stores_;
    return plan;
  }

  void Heal() {
    Note("heals");
    world_.Reconnect(world_.random.Below(2000));
    world_.lost_frames_in_100 = 0;
    world_.far = nullptr;
    for (Server& server : world_.servers) {
      server.disk->Heal();
      if (!server.is_up()) server.Start();
    }
  }

  // Until each group has the members that it should have.
  bool Recover() {
    const auto is_settled = [&] {
      if (!world_.StartAll()) return true;
      return std::ranges::all_of(world_.servers, [&](Server& server) {
        const MetaState& state = server.cluster().state();
        return state.servers().size() == world_.servers.size() &&
               std::ranges::all_of(state.streams(), [](const auto& one) {
                 return one.second->leaving.empty() && one.second->voters == one.second->Wanted();
               });
      });
    };
    return world_.Await(is_settled) && world_.Complaint().empty();
  }

  // A server that forgets must be the only one.
  void PrepareLoss() {
    Heal();
    world_.Pass(kSettleMs);
    Recover();
  }

  void End(Server& server, bool power) {
    if (clients_.plan().memory && clients_.plan().memory_lasts) PrepareLoss();
    OneIn(4) ? server.Stop() : server.Kill(power);
  }

  void Ask(const std::string& subject, const std::string& body,
           AccountId account = subject::kGlobalAccount) {
    Note(subject + " " + body);
    world_.Request(
        Any(), subject, body, {}, 100, [](const auto&) {}, account);
  }

  // So that the next fault meets leaders with several entries in flight.
  void FillPipelines() {
    world_.far = &Victim();
    world_.far_delay_ms = world_.random.Below(12);
    clients_.Burst();
    world_.Pass(world_.random.Below(30));
  }

  void Disturb() {
    if (varies_shards_) world_.servers[Any()].shard_count = AnyShards();
    switch (world_.random.Below(12)) {
      case 0:
      case 1:
        return End(Victim(), OneIn(2));
      case 2:
        if (clients_.plan().memory && clients_.plan().memory_lasts) return;
        for (Server& server : world_.servers) server.Kill(false);
        return;
      case 3:
        return Partition();
      case 4: {
        Server& server = Victim();
        Note(server.name + " pauses");
        return server.PauseUntil(world_.now() + world_.random.Below(4000));
      }
      case 5:
        return BreakDisk(Victim());
      case 6:
        Note("frames get lost");
        world_.lost_frames_in_100 = world_.random.Below(30);
        return;
      case 7:
        if (OneIn(3)) return Ask("$JS.API.META.LEADER.STEPDOWN", {}, ClusterWorld::kSystemAccount);
        return Ask("$JS.API.STREAM.LEADER.STEPDOWN." + AnyStream(), {});
      case 8:
      case 9: {
        const std::string stream = AnyStream();
        if (OneIn(3)) {
          return Ask("$JS.API.STREAM.PEER.REMOVE." + stream,
                     R"({"peer":")" + world_.servers[Any()].name + R"("})");
        }
        return Ask("$JS.API.STREAM.UPDATE." + stream, clients_.ConfigOf(stream, AnyReplicas()));
      }
      default:
        return loses_stores_ ? LoseStore() : Partition();
    }
  }

  void Partition() {
    const Server& server = Victim();
    const bool noticed = OneIn(2);
    const bool is_whole = OneIn(2);
    Note(server.name + " is cut off");
    const auto own = static_cast<size_t>(server.name.back() - '0');
    for (size_t other = 0; other < world_.servers.size(); ++other) {
      if (other == own) continue;
      if (is_whole || OneIn(2)) world_.Cut(own, other, noticed);
      if (is_whole || OneIn(2)) world_.Cut(other, own, noticed);
    }
  }

  void BreakDisk(Server& server) {
    if (!server.is_up()) return;
    const uint32_t kind = world_.random.Below(3);
    Note(server.name + "'s disk has fault " + std::to_string(kind));
    if (kind == 0) server.HangDiskUntil(world_.now() + world_.random.Below(4000));
    if (kind == 1) server.disk->FailAfter(world_.random.Below(20));
    if (kind == 2) server.disk->FailOnceAfter(world_.random.Below(20));
  }

  // While only two are up, each has all that is acknowledged. So the last one must lose nothing.
  void WipeMajority() {
    for (const size_t index : {loser_, (loser_ + 1) % 3}) {
      world_.Pass(4000);
      Server& server = world_.servers[index];
      server.Kill(false);
      server.Wipe();
      Note(server.name + " is wiped");
    }
    if (!clients_.plan().memory && OneIn(2)) world_.servers[(loser_ + 2) % 3].Kill(false);
  }

  // Damage may stay unnoticed, so it is always the same server that has it.
  void LoseStore() {
    PrepareLoss();
    if (world_.servers.size() == 3 && OneIn(3)) return WipeMajority();
    Server& server = world_.servers[loser_];
    server.Stop();
    world_.Await([&] { return !server.is_up(); });
    if (OneIn(2)) {
      Note(server.name + " is wiped");
      server.Wipe();
    }
    const std::vector<std::string> files = server.disk->Files();
    for (size_t flips = files.empty() ? 0 : 1 + world_.random.Below(4); flips > 0; --flips) {
      const std::string& path = files[world_.random.Below(static_cast<uint32_t>(files.size()))];
      if (path.ends_with(sound_copy_)) continue;
      Note(server.name + " has a flipped bit in " + path);
      server.disk->Flip(path);
    }
    world_.Pass(world_.random.Below(1500));
    server.Start();
  }

  std::string Groups() {
    std::string text;
    json::Writer json(text);
    for (Server& server : world_.servers) {
      if (!server.is_up()) continue;
      text += "\n" + server.name + " is store " + std::to_string(server.id) + " ";
      if (server.cluster().is_started()) text += DescribeMeta(server.cluster());
      for (ClusterWorld::Shard& shard : server.shards()) {
        for (const auto& [name, group] : DescribeRaftGroups(shard.cluster(), "$G"))
          text += name + group;
      }
    }
    text += "\n";
    WriteFields(world_.servers.front().cluster().state().Whole(), json);
    return text;
  }

  std::string Difference() {
    for (const std::string& stream : clients_.Streams()) {
      Server* const leader = world_.LeaderOf(stream);
      if (leader == nullptr) return stream + " has no leader";
      const std::string content = ContentOf(*leader->Find(stream));
      int64_t replicas = 0;
      for (Server& server : world_.servers) {
        const Replica* const replica = server.Find(stream);
        if (replica == nullptr) continue;
        ++replicas;
        const std::string own = ContentOf(*replica);
        const bool has_unnoticed_damage = loses_stores_ && (own + content).find(" ?") != own.npos;
        if (own != content && !has_unnoticed_damage) {
          return stream + " differs on " + server.name + ":\n" + own + "\nfrom the leader's:\n" +
                 content;
        }
      }
      if (replicas != leader->Find(stream)->store().config().replicas) {
        return stream + " has " + std::to_string(replicas) + " replicas";
      }
    }
    return {};
  }

  static constexpr uint64_t kSettleMs = 300;

  ClusterWorld world_;
  const bool loses_stores_;
  const size_t loser_ = Any();
  // With both copies of a checkpoint damaged, a server waits for an operator.
  const char* const sound_copy_ = OneIn(2) ? ".a" : ".b";
  bool varies_shards_ = false;
  Clients clients_;
};

TEST(Simulation, LosesNothingThatItHasAcknowledged) {
  const std::vector<uint64_t> seeds = TestSeeds(Rounds(150U));
  uint64_t successes = 0;
  for (const uint64_t seed : seeds) {
    Simulation simulation(seed);
    const std::string fault = simulation.Run();
    if (!fault.empty()) {
      ADD_FAILURE() << "seed " << seed << ": "
                    << (seeds.size() == 1 ? fault + "\n" + simulation.log() : fault.substr(0, 160));
    }
    successes += simulation.successes();
  }
  std::cout << seeds.size() << " seeds, " << successes << " operations have succeeded\n";
  EXPECT_GT(successes, seeds.size() == 1 ? 0 : 50 * seeds.size());
}

TEST(Simulation, RepeatsASeedExactly) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Simulation first(seed);
    Simulation second(seed);
    EXPECT_EQ(first.Run(), second.Run());
    EXPECT_EQ(first.log(), second.log());
    EXPECT_EQ(first.successes(), second.successes());
  }
}

}  // namespace
}  // namespace martlet::jetstream
