#include "jetstream/replication/member_steps.h"

#include <algorithm>

namespace martlet::jetstream {

bool IsCurrent(const raft::Group::Peer& peer, uint64_t committed) {
  constexpr uint64_t kEntriesOnTheirWay = 16;
  return peer.silent_ms < kOfflineMs && peer.matched > 0 &&
         peer.matched + kEntriesOnTheirWay >= committed;
}

MemberStep NextMemberStep(raft::MemberId self, const std::vector<raft::Group::Peer>& peers,
                          uint64_t committed, const raft::Members& wanted) {
  using Kind = MemberStep::Kind;
  using Member = raft::Group::Peer;
  const auto should_vote = [&](raft::MemberId id) {
    return std::ranges::count(wanted.voters, id) > 0;
  };
  const auto is_wanted = [&](raft::MemberId id) {
    return should_vote(id) || std::ranges::count(wanted.learners, id) > 0;
  };
  const auto is_online = [](const Member& peer) { return peer.silent_ms < kOfflineMs; };

  for (const Member& peer : peers) {
    if (!peer.votes && !is_wanted(peer.id)) return {Kind::kChange, raft::Change::kRemove, peer.id};
  }
  for (const std::vector<raft::MemberId>* const list : {&wanted.voters, &wanted.learners}) {
    for (const raft::MemberId id : *list) {
      if (id != self && std::ranges::find(peers, id, &Member::id) == peers.end()) {
        return {Kind::kChange, raft::Change::kAddLearner, id};
      }
    }
  }
  bool all_vote = true;
  size_t voters = 1;
  size_t online = 1;
  for (const Member& peer : peers) {
    if (peer.votes) {
      ++voters;
      if (is_online(peer)) ++online;
    } else if (should_vote(peer.id)) {
      if (IsCurrent(peer, committed)) return {Kind::kChange, raft::Change::kPromote, peer.id};
      all_vote = false;
    }
  }
  bool waits = !all_vote;
  for (const Member& peer : peers) {
    if (is_wanted(peer.id)) continue;
    const bool may_go =
        is_online(peer) ? all_vote && 2 * (online - 1) > voters - 1 : 2 * online > voters;
    if (may_go) return {Kind::kChange, raft::Change::kRemove, peer.id};
    waits = true;
  }
  if (waits) return {Kind::kWait};
  if (is_wanted(self)) return {};
  for (const Member& peer : peers) {
    if (peer.votes && IsCurrent(peer, committed))
      return {.kind = Kind::kHandOver, .member = peer.id};
  }
  return {Kind::kWait};
}

}  // namespace martlet::jetstream
