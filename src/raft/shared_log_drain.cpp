// When the shared log replaces all its files, because they have bytes that must not stay.
#include <algorithm>
#include <utility>

#include "base/simulator_hooks.h"
#include "raft/shared_log.h"

namespace martlet::raft {
namespace {

constexpr uint64_t kQuietDrainTicks = 100;
constexpr uint64_t kDrainDelayTicks = 600;
constexpr uint64_t kDrainRetryTicks = 10;

}  // namespace

void SharedLog::DrainSoon() { drain_at_ = std::min(drain_at_, ticks_ + kDrainDelayTicks); }

void SharedLog::Drain(MemberLog& member) {
  member.drain = MemberLog::Drain::kWanted;
  wants_drain_ = true;
}

void SharedLog::TickDrain() {
  // Leftovers go when the state has been saved.
  state_changed_ |= is_draining() && ticks_ % kDrainRetryTicks == 0 && HasOldLeftovers();
  if (drain_at_ != kNever) {
    if (ticks_ >= drain_at_ || quiet_ticks_ >= kQuietDrainTicks) BeginDrain();
  } else if (quiet_ticks_ == kQuietDrainTicks) {
    const uint64_t bytes = std::max(Bytes() + spare_.bytes + prepared_.bytes(), file_bytes_);
    if (bytes > tuning_.idle_log_bytes || segments_.size() > 2) BeginDrain();
  }
}

void SharedLog::BeginDrain() {
  drain_at_ = kNever;
  drain_below_ = next_segment_;
  held_.Expire();
  wants_batch_ = wants_segment_ = true;
}

// One at a time, or later ones could keep the first from ever ending.
bool SharedLog::MayBeginAwaitedDrain() const {
  return wants_drain_ && !is_draining() && ticks_ >= drains_from_;
}

void SharedLog::BeginAwaitedDrain() {
  SIMULATOR_CHECK(!is_writing());  // or the next segment could be an old file that is used again
  base::RareState("a drain begins for an erasure");
  BeginDrain();
  wants_drain_ = false;
  awaited_below_ = drain_below_;
  pressed_ = drain_checkpoints_ = 0;
  for (const auto& [key, member] : members_) {
    if (member->drain == MemberLog::Drain::kWanted) member->drain = MemberLog::Drain::kUnderWay;
  }
}

bool SharedLog::HasOldLeftovers() const {
  return leftovers_.upper_bound(PreparedSegment::kNumber) != leftovers_.end();
}

void SharedLog::EndDrainIfDone() {
  if (!is_draining() || is_writing() || segments_.empty() ||
      segments_.front().number < awaited_below_ || HasOldLeftovers() || held_.has_expired())
    return;
  SIMULATOR_CHECK(spare_.number == 0 || spare_.number >= awaited_below_);
  awaited_below_ = 0;
  // Each active group pays for a drain with a checkpoint, so many of them get a pause.
  constexpr uint64_t kCheckpointsPerTick = 32;
  constexpr uint64_t kPauseTicksMax = 5;
  drains_from_ = ticks_ + std::min(drain_checkpoints_ / kCheckpointsPerTick, kPauseTicksMax);
  for (const auto& [key, member] : members_) {
    if (member->drain != MemberLog::Drain::kUnderWay) continue;
    member->drain = MemberLog::Drain::kNone;
    news_.push_back(member->group);
  }
}

}  // namespace martlet::raft
