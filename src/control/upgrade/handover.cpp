#include "control/upgrade/handover.h"

#include <algorithm>
#include <memory>
#include <string>

namespace martlet::control {

void Handover::Count(std::function<void()> done) {
  counted_ = std::move(done);
  Ask(Step::kCount);
}

void Handover::Begin(std::chrono::nanoseconds grace) {
  until_ms_ = timers_.now() + static_cast<uint64_t>(grace / std::chrono::milliseconds(1));
  Ask(Step::kAnnounce);
}

bool Handover::Cancel(const absl::Status& why) {
  if (is_suspended_) return false;
  timer_.Disarm();
  counted_ = nullptr;
  Ask(Step::kCancel);
  handlers_.cancelled(why);
  return true;
}

void Handover::Ask(Step step) {
  step_ = step;
  answers_missing_ = shards_;
  has_answered_.assign(shards_, false);
  sum_ = {};
  const uint64_t usual_ms = is_suspended_ ? kStuckMs : kAnswerMs;
  // Only the next upgrade waits for a cancellation, and that has its own deadline.
  if (step != Step::kCancel)
    timers_.Arm(timer_, step == Step::kCloseStreams ? kCloseStreamsMs : usual_ms);
  handlers_.send_to_all({.step = step, .features = features_});
}

void Handover::OnRecord(const shard::HandoverRecord& record) {
  const std::unique_ptr<const std::string> failure(record.failure);
  const std::unique_ptr<handover::Writer> state(record.state);
  if (record.step != step_) return;  // it was cancelled
  if (failure != nullptr) {
    Cancel(absl::FailedPreconditionError(*failure));
    return;
  }
  if (state != nullptr) {
    states_.resize(shards_);
    states_[record.shard] = std::move(*state);
  }
  sum_.announced += record.announced;
  sum_.records += record.records;
  sum_.staying.Add(record.staying);
  has_answered_[record.shard] = true;
  if (--answers_missing_ == 0) OnAllAnswered();
}

void Handover::OnAllAnswered() {
  timer_.Disarm();
  switch (step_) {
    case Step::kCount:
    case Step::kAnnounce:
      return OnCounted();
    case Step::kCloseStreams:
      is_suspended_ = true;
      handlers_.suspend();
      return Ask(Step::kCloseClients);
    case Step::kCloseClients:
      return Ask(Step::kCloseRoutes);
    case Step::kCloseRoutes:
      return AwaitIdle(Step::kPrepare);
    case Step::kPrepare:
      return AwaitIdle(Step::kFreeze);
    case Step::kFreeze:
      return OnFrozen();
    case Step::kExport:
      return handlers_.exported(states_);
    case Step::kCancel:
      return;
  }
}

void Handover::OnCounted() {
  if (counted_ || step_ == Step::kAnnounce) staying_ = sum_.staying;
  if (counted_) return std::exchange(counted_, nullptr)();
  const uint64_t awaited =
      step_ == Step::kAnnounce ? sum_.announced : sum_.staying.clients.reconnect;
  if (awaited > 0 && timers_.now() < until_ms_) {
    step_ = Step::kCount;
    return timers_.Arm(timer_, kGracePollMs);
  }
  handlers_.pause();
  AwaitIdle(Step::kCloseStreams);
}

void Handover::AwaitIdle(Step next) {
  step_ = next;
  until_ms_ = timers_.now() + kIdleMs;
  OnTimer();
}

void Handover::OnOverdue() {
  const auto shard =
      std::find(has_answered_.begin(), has_answered_.end(), false) - has_answered_.begin();
  const absl::Status why = absl::DeadlineExceededError(
      step_ == Step::kCloseStreams
          ? "the streams have not closed in time: check the disk"
          : "shard " + std::to_string(shard) + " has not answered in time");
  if (!Cancel(why)) handlers_.stuck(why);
}

void Handover::OnTimer() {
  if (answers_missing_ > 0) return OnOverdue();
  if (step_ != Step::kCount && !handlers_.is_idle() && timers_.now() < until_ms_)
    return timers_.Arm(timer_, 1);
  if (step_ == Step::kFreeze) {
    until_ms_ = timers_.now() + kFreezeMs;
    records_before_ = UINT64_MAX;
    handlers_.freeze();
  }
  Ask(step_);
}

void Handover::OnFrozen() {
  const uint64_t records = sum_.records + own_records_;
  const bool is_quiet = std::exchange(records_before_, records) == records;
  Ask(is_quiet || timers_.now() >= until_ms_ ? Step::kExport : Step::kFreeze);
}

}  // namespace martlet::control
