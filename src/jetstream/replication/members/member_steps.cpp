#include "jetstream/replication/members/member_steps.h"

#include <algorithm>
#include <tuple>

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
  const auto can_commit = [&](const Member& peer) {
    return is_online(peer) && !peer.may_need_copy;
  };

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
  size_t committing = 1;
  for (const Member& peer : peers) {
    if (peer.votes) {
      ++voters;
      if (can_commit(peer)) ++committing;
    } else if (should_vote(peer.id)) {
      if (IsCurrent(peer, committed)) return {Kind::kChange, raft::Change::kPromote, peer.id};
      all_vote = false;
    }
  }
  // Among equals, the one that is silent for the longest goes first: it may be about to count as
  // offline.
  const auto urgency = [&](const Member& peer) {
    return std::tuple(!is_online(peer), peer.may_need_copy, peer.silent_ms);
  };
  const Member* next = nullptr;
  for (const Member& peer : peers) {
    if (!is_wanted(peer.id) && (next == nullptr || urgency(peer) > urgency(*next))) next = &peer;
  }
  if (next != nullptr) {
    const bool may_go =
        (all_vote || !is_online(*next)) &&
        (can_commit(*next) ? 2 * (committing - 1) > voters - 1 : 2 * committing > voters);
    return may_go ? MemberStep{Kind::kChange, raft::Change::kRemove, next->id}
                  : MemberStep{Kind::kWait};
  }
  if (!all_vote) return {Kind::kWait};
  if (is_wanted(self)) return {};
  for (const Member& peer : peers) {
    if (peer.votes && IsCurrent(peer, committed))
      return {.kind = Kind::kHandOver, .member = peer.id};
  }
  return {Kind::kWait};
}

}  // namespace martlet::jetstream
