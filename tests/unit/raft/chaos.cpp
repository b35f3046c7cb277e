#include "chaos.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "world.h"

namespace martlet::raft {
namespace {

constexpr std::array<GroupId, 2> kChaosGroups{1, 2};

bool Lists(const Members& members, MemberId member) {
  return std::ranges::count(members.voters, member) + std::ranges::count(members.learners, member) >
         0;
}

// Small limits, so that segments are freed, entries are dropped and records are split.
Tuning SmallLimits(Rule broken) {
  return {.segment_bytes = 64 << 10,
          .log_bytes = 192 << 10,
          .idle_log_bytes = 16 << 10,
          .group_kept_bytes = 8 << 10,
          .node_kept_bytes = 12 << 10,
          .backlog_bytes = 16 << 10,
          .frame_bytes = 4 << 10,
          .broken = broken};
}

class Chaos {
 public:
  Chaos(uint64_t seed, Rule broken)
      : world_(5, seed, SmallLimits(broken)), kinds_(world_.random.Next() | world_.random.Next()) {}

  ChaosResult Run() {
    world_.Found({1, 2, 3}, 1);
    world_.Found({4}, 2);
    const uint32_t fault_steps = 20U << Below(4);
    while (world_.now < 60'000 && world_.violation.empty()) {
      if (Below(fault_steps) == 0) Harm();
      if (Below(fault_steps / 2) == 0) Heal(AnyServer());
      if (Below(300) == 0) busy_ = !busy_;
      for (const GroupId group : kChaosGroups) {
        if (busy_ && Below(6) == 0) Use(group);
        if (Below(20) == 0) Manage(group);
      }
      world_.Step();
    }
    if (world_.violation.empty()) Recover();
    result_.violation = world_.violation;
    result_.trace = world_.trace;
    result_.reads = world_.confirmed_reads;
    for (const auto& [group, history] : world_.histories) result_.commits += history.committed;
    return result_;
  }

 private:
  struct Plan {
    size_t voters = 3;
    Position proposed;        // the last change
    std::set<MemberId> seen;  // in the list of a leader
  };

  uint32_t Below(size_t bound) { return world_.random.Below(static_cast<uint32_t>(bound)); }
  GroupId AnyGroup() { return kChaosGroups[Below(kChaosGroups.size())]; }
  Server& AnyServer() {
    return *std::next(world_.servers.begin(), Below(world_.servers.size()))->second;
  }
  static Replica* ReplicaOf(Server& server, GroupId group) {
    return server.runs() && server.replicas.contains(group) ? &server.replicas[group] : nullptr;
  }

  // Also on leaders that are deposed and do not know it.
  void Use(GroupId group) {
    for (const auto& [id, server] : world_.servers) {
      Replica* replica = ReplicaOf(*server, group);
      if (replica == nullptr) continue;
      if (Below(30) == 0) replica->Save();
      if (Below(3) == 0) {
        world_.BeginRead(*server, group);
      } else if (replica->group->is_leader()) {
        replica->group->Propose(std::to_string(world_.now) +
                                std::string(Below(40) == 0 ? Below(9000) : Below(200), 'x'));
      }
    }
  }

  void Harm() {
    const GroupId group = AnyGroup();
    Server* const leader = world_.Leader(group);
    Server& server = leader != nullptr && Below(2) == 0 ? *leader : AnyServer();
    Replica* const replica = ReplicaOf(server, group);
    const uint32_t kind = Below(18);
    if ((kinds_ >> kind & 1U) == 0) return;
    switch (kind) {
      case 0:
      case 1:
        return Crash(server);
      case 2:
        for (const auto& [id, each] : world_.servers) Crash(*each);
        return;
      case 3:
        server.paused = server.node != nullptr;
        return;
      case 4:
        return world_.Isolate(server.id);
      case 5:
        world_.cuts.insert({server.id, AnyServer().id});
        return;
      case 6:
        world_.loss_percent = Below(2) * Below(30);
        world_.delay_ms = Below(2) * Below(150);
        return;
      case 7:
        server.disk_ms = Below(4) == 0 ? 400 : 40;
        return;
      case 8:
        server.disk_hangs = true;
        return;
      case 9:
        return Below(2) == 0 ? server.disk.files.FailOnceAfter(Below(8))
                             : server.disk.files.FailAfter(Below(8));
      case 10:
        server.applies = false;
        return;
      case 11:
        if (replica != nullptr && !replica->group->HandOver()) replica->group->Campaign();
        return;
      case 12:
        if (replica != nullptr) replica->group->SetEligible(false);
        return;
      case 13:
        plans_[group].voters = 1 + 2 * Below(3);
        return;
      case 14:
        return Wipe(server);
      case 15:
        return Reopen(server, group);
      default:
        return Repair(server, AnyServer(), group);
    }
  }

  void Crash(Server& server) {
    ++result_.crashes;
    server.Stop(Below(4) != 0);
    if (Below(2) == 0) Restart(server);
  }

  void Restart(Server& server) {
    server.disk.files.Heal();
    if (!server.Start()) world_.Violate("a log cannot be read");
  }

  void Reopen(Server& server, GroupId group) {
    Replica* replica = ReplicaOf(server, group);
    if (replica == nullptr) return;
    replica->Save();
    server.node->Close(*replica->group, false);
    server.Open(group);
  }

  // Takes a copy that nobody has asked for, and may crash before the group knows of it.
  void Repair(Server& server, Server& other, GroupId group) {
    Replica* replica = ReplicaOf(server, group);
    const Replica* source = ReplicaOf(other, group);
    if (replica == nullptr || source == nullptr) return;
    const State copy = source->state();
    if (!Lists(copy.position.members, replica->id) ||
        copy.position.index < replica->group->applied().index) {
      return;
    }
    if (Below(2) == 0) {
      replica->copy = copy;
      replica->looks = true;
    } else {
      replica->saved = copy;
      Crash(server);
    }
  }

  bool Exists(GroupId group, MemberId member) {
    const auto found = world_.servers.find(ServerOf(member));
    return found != world_.servers.end() && found->second->replicas.contains(group) &&
           found->second->replicas[group].id == member && !world_.may_fail.contains(member);
  }

  // Whether the group survives the loss of any one voter.
  bool IsSturdy(GroupId group) {
    const Position& newest = world_.histories[group].newest;
    const Position& proposed = plans_[group].proposed;
    if (newest.members.voters.size() < 3 ||
        std::pair(newest.term, newest.index) < std::pair(proposed.term, proposed.index)) {
      return false;
    }
    return std::ranges::all_of(newest.members.voters, [&](MemberId voter) {
      return Exists(group, voter) &&
             world_[ServerOf(voter)].replicas[group].saved.position.members == newest.members;
    });
  }

  void Wipe(Server& server) {
    for (const auto& [group, replica] : server.replicas) {
      if (!IsSturdy(group)) return;
    }
    ++result_.wipes;
    world_.servers.erase(ServerId{server.id});
    world_.AddServer();
  }

  void Heal(Server& server) {
    if (server.node == nullptr) return Restart(server);
    server.paused = server.disk_hangs = false;
    server.applies = true;
    server.disk_ms = Below(2) * 15;
    server.disk.files.Heal();
    for (const auto& [group, replica] : server.replicas) replica.group->SetEligible(true);
    std::erase_if(world_.cuts, [&](const auto& cut) {
      return cut.first == server.id || cut.second == server.id;
    });
  }

  void Propose(Group& leader, Change change, MemberId member) {
    if (!leader.Propose(change, member)) return;
    ++result_.changes;
    plans_[leader.id()].proposed =
        std::max(plans_[leader.id()].proposed, Position{leader.last_index(), leader.term()},
                 [](auto& one, auto& other) {
                   return std::pair(one.term, one.index) < std::pair(other.term, other.index);
                 });
  }

  // One step towards the planned number of voters. Returns true if they are there.
  bool Manage(GroupId group) {
    Server* const server = world_.Leader(group);
    if (server == nullptr) return false;
    Group& leader = server->group(group);
    if (leader.applied().index < world_.histories[group].newest.index ||
        leader.applied().term != leader.term()) {
      return false;
    }
    Plan& plan = plans_[group];
    const Members members = leader.applied().members;
    plan.seen.insert(members.voters.begin(), members.voters.end());
    plan.seen.insert(members.learners.begin(), members.learners.end());
    Server* free = nullptr;
    for (const auto& [id, other] : world_.servers) {
      const auto found = other->replicas.find(group);
      if (found != other->replicas.end() && Lists(members, found->second.id)) continue;
      if (found != other->replicas.end() && plan.seen.contains(found->second.id))
        other->Forget(group);
      if (free == nullptr || Below(2) == 0) free = other.get();
    }
    const std::vector<Group::Peer> peers = leader.Peers();
    const auto lost = std::ranges::find_if(peers, [&](auto& it) { return !Exists(group, it.id); });
    const auto learner = std::ranges::find(peers, false, &Group::Peer::votes);
    if (lost != peers.end()) {
      Propose(leader, Change::kRemove, lost->id);
    } else if (learner != peers.end()) {
      if (learner->matched > 0) Propose(leader, Change::kPromote, learner->id);
    } else if (members.voters.size() > plan.voters) {
      const MemberId leaving = members.voters[Below(members.voters.size())];
      if (leaving == leader.self()) leader.HandOver();
      Propose(leader, Change::kRemove, leaving);
    } else if (members.voters.size() < plan.voters && free != nullptr) {
      if (!free->replicas.contains(group)) free->Create(group, MemberOf(free->id, ++last_number_));
      Propose(leader, Change::kAddLearner, free->replicas[group].id);
    } else {
      return leader.applied().index == leader.last_index();
    }
    return false;
  }

  void Recover() {
    world_.loss_percent = world_.delay_ms = 0;
    for (const auto& [id, server] : world_.servers) {
      Heal(*server);
      Heal(*server);
    }
    for (const GroupId group : kChaosGroups) {
      // A group that rests must get over the faults by itself, before a proposal wakes it.
      const auto is_whole = [&] {
        if (!Manage(group)) return false;
        const Position& newest = world_.histories[group].newest;
        return std::ranges::all_of(newest.members.voters, [&](MemberId voter) {
          const Group& member = world_[ServerOf(voter)].group(group);
          return member.applied().index == newest.index && member.rests() &&
                 ServerOf(member.leader()) == world_.Leader(group)->id;
        });
      };
      if (!world_.RunUntil(is_whole, 40'000) || !world_.Commit("last", group)) {
        world_.Violate("group " + std::to_string(group) + " does not recover");
      }
    }
  }

  World world_;
  const uint64_t kinds_;  // a bit for each kind of fault
  std::map<GroupId, Plan> plans_;
  uint64_t last_number_ = 1;
  bool busy_ = true;
  ChaosResult result_;
};

}  // namespace

ChaosResult RunChaos(uint64_t seed, Rule broken) { return Chaos(seed, broken).Run(); }

}  // namespace martlet::raft
