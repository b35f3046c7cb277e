// The timers of a group, and how it rests without them.
#include <algorithm>
#include <utility>

#include "raft/group.h"
#include "raft/node.h"

namespace martlet::raft {
namespace {

constexpr uint64_t kIdleTicks = 10;
constexpr uint64_t kSnapshotTicks = 10;
// The first election that decides nothing is repeated so much earlier.
constexpr uint64_t kEarlyRetryTicks = 7;

}  // namespace

void Group::Tick() {
  if (is_leader()) {
    TickLeader();
  } else {
    TickOther();
  }
  Settle();
}

void Group::TickLeader() {
  if (!IsFit() && status_.successor == 0) HandOver();
  for (Other& other : others_) {
    other.copy_ticks = other.copies ? other.copy_ticks + 1 : 0;
    // Neither the snapshot nor the answer to it is repeated otherwise.
    if (other.copy_ticks >= kSnapshotTicks && Follows(Rule::kReportSnapshot)) {
      other.copy_ticks = 0;
      Run({.action = CoreAction::kReportSnapshot, .member = other.id});
    }
  }
  offers_rest_ = ++idle_ticks_ > kIdleTicks && MayOfferRest();
  offered_rest_ |= offers_rest_;
  const auto is_settled = [&](const Other& other) { return other.rests || IsAway(other); };
  if (offers_rest_ && std::ranges::all_of(others_, is_settled)) return Rest();
  Run({CoreAction::kTick});
}

void Group::TickOther() {
  if (!MayCampaign()) {
    // The timer still runs, because a member gives no vote while it believes in a leader.
    if (status_.elapsed + 1 < kElectionTicksMin) {
      Run({CoreAction::kSetElapsed, status_.elapsed + 1});
    } else if (leader() != 0 || status_.role != CoreStatus::Role::kFollower) {
      Run({CoreAction::kFollow});
    } else if (!IsVoter() || !IsFit()) {
      Rest();
    }
    return;
  }
  if (status_.elapsed == 0) DrawElectionTicks();
  if (status_.role == CoreStatus::Role::kCandidate && !std::exchange(retried_early_, true)) {
    Run({CoreAction::kSetElapsed, kEarlyRetryTicks});
  }
  Run({CoreAction::kTick, Follows(Rule::kSeededTimeout) ? election_ticks_ : 0});
}

void Group::DrawElectionTicks() {
  election_ticks_ =
      kElectionTicksMin + node_.random_.Below(kElectionTicksMax - kElectionTicksMin + 1);
}

// A member that rests is as alive as its server, because it would say if it left.
uint64_t Group::SilentTicks(const Other& other) const {
  const uint64_t own = other.heard == kNever ? kNever : node_.now_ - other.heard;
  return other.rests ? std::min(own, node_.SilentTicks(ServerOf(other.id))) : own;
}

// The return of its server wakes the group.
bool Group::IsAway(const Other& other) const {
  return node_.SilentTicks(ServerOf(other.id)) >= kElectionTicksMin;
}

bool Group::MayOfferRest() const {
  if (!is_leader() || committed() != last_index() || log_->version != log_->durable_version ||
      status_.successor != 0 || status_.pending_reads != 0) {
    return false;
  }
  // A removal waits for what the answers to heartbeats tell.
  if (applied_.index < committed() && !has_next()) return false;
  size_t present = 1;
  for (const Other& other : others_) {
    if (IsAway(other)) continue;
    if (other.matched != last_index() || !node_.KeepsAlive(ServerOf(other.id))) return false;
    present += other.votes;
  }
  return present > applied_.members.voters.size() / 2;
}

void Group::Rest() {
  rests_ = true;
  held_.shrink_to_fit();
  Run({CoreAction::kShrink});
}

void Group::Wake() {
  if (failed()) return;
  idle_ticks_ = 0;
  if (rests_ || offers_rest_ || offered_rest_) {
    for (Other& other : others_) {
      if (other.rests) other.heard = node_.now_ - SilentTicks(other);
      other.rests = false;
    }
  }
  rests_ = offers_rest_ = false;
  if (!std::exchange(ticked_, true)) node_.ticked_.push_back(this);
}

// The server is missed, is back, has restarted, or has sent a kWake that was lost.
void Group::OnServerEvent(ServerId server, uint64_t silent_ticks) {
  if (is_leader()) {
    const auto is_there = [&](const Other& other) { return ServerOf(other.id) == server; };
    if (std::ranges::any_of(others_, is_there)) Wake();
  } else if (rests_ && rests_with_ != 0 && ServerOf(rests_with_) == server) {
    RevokeRest();
    Wake();
    DrawElectionTicks();
    Run({CoreAction::kSetElapsed, silent_ticks});
  }
}

void Group::OnFitnessChange() {
  if (failed()) return;
  if (!is_leader()) RevokeRest();
  Wake();
  if (!IsFit()) HandOver();
  Settle();
}

// Wakes those that may rely on this member. It promises nothing, so it need not wait for the disk.
void Group::RevokeRest() {
  offers_rest_ = false;
  if (rests_with_ != 0) Send(MessageTo(std::exchange(rests_with_, 0), MessageKind::kWake));
  if (!std::exchange(offered_rest_, false)) return;
  for (const Other& other : others_) Send(MessageTo(other.id, MessageKind::kWake));
}

}  // namespace martlet::raft
