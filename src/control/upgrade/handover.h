// Brings the shards to a halt for an upgrade, and collects their state.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include <absl/status/status.h>

#include "base/timer_wheel.h"
#include "handover/fields.h"
#include "shard/handover_record.h"

namespace martlet::control {

/// Takes all shards through the steps of shard::HandoverStep. Pure: records in, records out.
///
/// The freeze is repeated until nobody has got a record between two rounds. Each shard publishes
/// what it has sent before it answers, so no record can be on its way then.
///
/// Thread: the control shard's.
class Handover {
 public:
  static constexpr uint64_t kIdleMs = 500;
  /// Closing includes copying all memory streams.
  static constexpr uint64_t kCloseStreamsMs = 300'000;
  /// For the answers to an earlier step. Then the upgrade is cancelled.
  static constexpr uint64_t kAnswerMs = 30'000;
  /// For those to a later one. The shards bound these steps themselves, so only a thread that does
  /// not run misses it.
  static constexpr uint64_t kStuckMs = 120'000;
  /// For the freeze to become quiet. Only what the server itself keeps sending could prevent that.
  static constexpr uint64_t kFreezeMs = 2000;

  struct Handlers {
    std::function<void(const shard::HandoverRecord&)> send_to_all;
    /// The streams are about to close, so nothing that would ask them should begin.
    std::function<void()> pause;
    /// From here on there is no way back but through the record. The control shard's own parts
    /// stop to accept and to dial, and keep their listening sockets.
    std::function<void()> suspend;
    /// Whether the parts have no work in progress. After each of the two above it is asked until it
    /// is true, or for kIdleMs.
    std::function<bool()> is_idle;
    /// Connections are paused from now on.
    std::function<void()> freeze;
    /// The state of each shard. All of them have stopped for good, so it must not return.
    std::function<void(const std::vector<handover::Writer>& shards)> exported;
    /// Only before `suspend`. The server goes on as before.
    std::function<void(const absl::Status& why)> cancelled;
    /// Only after `suspend`. The state of a shard is out of reach, so the server has to end.
    std::function<void(const absl::Status& why)> stuck;
  };

  Handover(unsigned shards, base::TimerWheel& timers, Handlers handlers)
      : shards_(shards), timers_(timers), handlers_(std::move(handlers)) {}
  ~Handover() { timer_.Disarm(); }

  /// Those of the next binary, which decide what can stay. REQUIRES: !busy().
  void set_features(handover::Features features) { features_ = features; }
  /// For a dry run. REQUIRES: !busy().
  void Count(std::function<void()> done);
  /// Clients that cannot stay have `grace` to leave by themselves. REQUIRES: !busy().
  void Begin(std::chrono::nanoseconds grace);
  /// Returns false if it is too late. REQUIRES: Count() or Begin() has not ended.
  bool Cancel(const absl::Status& why);
  bool busy() const { return answers_missing_ > 0 || timer_.armed(); }
  /// Whether Handlers::suspend has been called.
  bool is_suspended() const { return is_suspended_; }
  /// As of the last Count() or Begin().
  const shard::Staying& staying() const { return staying_; }

  /// Takes ownership of what the record points to.
  void OnRecord(const shard::HandoverRecord& record);
  /// The control shard has got a record of another kind.
  void CountRecord() { ++own_records_; }

 private:
  using Step = shard::HandoverStep;
  static constexpr uint64_t kGracePollMs = 20;

  void Ask(Step step);
  void OnAllAnswered();
  void OnCounted();
  void OnFrozen();
  void AwaitIdle(Step next);
  void OnTimer();
  void OnOverdue();

  const unsigned shards_;
  base::TimerWheel& timers_;
  const Handlers handlers_;
  handover::Features features_ = 0;
  Step step_ = Step::kCount;  // that is under way, or that waits for the timer
  unsigned answers_missing_ = 0;
  std::vector<bool> has_answered_;  // by shard
  shard::HandoverRecord sum_;       // of the answers to the step
  shard::Staying staying_;
  std::function<void()> counted_;  // empty: it is no dry run
  uint64_t until_ms_ = 0;          // the end of the present wait
  uint64_t own_records_ = 0;
  uint64_t records_before_ = 0;  // of all members, in the last round of the freeze
  bool is_suspended_ = false;
  std::vector<handover::Writer> states_;
  base::Timer timer_ = base::Timer::Bind<&Handover::OnTimer>(this);
};

}  // namespace martlet::control
