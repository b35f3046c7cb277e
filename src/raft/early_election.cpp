#include "raft/early_election.h"

#include <tuple>

#include "base/random.h"
#include "raft/group.h"
#include "raft/node.h"

namespace martlet::raft {

bool EarlyElection::is_active() const {
  return group_.node_.now_ < until_ && group_.term() == term_ && group_.leader() == 0;
}

void EarlyElection::OnDisconnected(ServerId server) {
  if (group_.leader() == 0 || group_.is_leader() || ServerOf(group_.leader()) != server ||
      !group_.IsVoter() || group_.applied().members.voters.size() < 3)
    return;
  lost_ = server;
  term_ = group_.term();
  until_ = group_.node_.now_ + kMissedTicks;
  ForgetLeader();
  group_.Settle();
}

void EarlyElection::ForgetLeader() {
  wants_campaign_ = true;
  gives_way_ = false;
  group_.timers_.Wake();
  group_.Run({CoreAction::kFollow});
}

bool EarlyElection::OnPreVote(const PlainMessage& request) {
  // Its leader has stepped down. raft-rs would ignore it until the timeout.
  if (request.from == group_.leader() && request.term == group_.term() + 1)
    group_.Run({CoreAction::kFollow});
  if (!is_active() || !group_.IsFit() || request.term != term_ + 1) return true;
  // It differs from group to group, which spreads the leaders.
  const auto rank = [&](MemberId member) { return base::Random(member ^ group_.id()).Next(); };
  const bool is_better = std::tuple(request.log_term, request.index, rank(request.from)) >
                         std::tuple(group_.last_term(), group_.last_index(), rank(group_.self()));
  gives_way_ |= is_better;
  wants_campaign_ = !gives_way_;
  if (is_better) group_.Run({CoreAction::kFollow});
  return is_better;
}

void EarlyElection::Continue() {
  // Its last frames can come after that news, by another connection or shard.
  if (lost_ != 0 && group_.node_.now_ < until_ && group_.term() == term_ &&
      ServerOf(group_.leader()) == lost_)
    ForgetLeader();
  if (!wants_campaign_ || !is_active() || !group_.MayCampaign()) return;
  wants_campaign_ = false;
  group_.Run({CoreAction::kCampaign});
}

}  // namespace martlet::raft
