// What a shard has done, and how it divides its turns among connections.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::delivery {

class Session;

/// What a turn of a shard can be busy with.
enum class Labour : uint8_t {
  kOperations,     // parsing, answers, lines of the log
  kMatching,       // finding the subscribers of a subject
  kSubscriptions,  // changes of the index
  kDelivery,       // copies of messages
  kClosing,        // connections that end, and their subscriptions
  kTimers,
  kRoutes,   // announcements to other servers, and identifying them
  kMonitor,  // answers for the monitoring port
  kMemory,   // releasing memory
};
/// Their names in /varz and in the log.
inline constexpr std::array<std::string_view, 9> kLabourNames = {
    "operations", "matching", "subscriptions", "delivery", "closing",
    "timers",     "routes",   "monitor",       "memory"};

/// Totals of what a shard has done since it began, in steps of about 50 ns.
struct Work {
  uint64_t operations = 0;
  uint64_t matching = 0;
  uint64_t subscriptions = 0;
  uint64_t delivery = 0;

  uint64_t steps() const { return operations + matching + subscriptions + delivery; }
};

/// Divides a shard's turns among its connections, by the steps of their work.
///
/// A turn has rounds: one for new input, one for connections that have waited. In each, the first
/// to come may use a full share. When the round is used up, the others still get a small share, so
/// that a connection with little work does not wait behind many busy ones.
///
///   round:  |---- full share of the first ----|-- what is left --|small|small|small| ...
///
/// Thread: its shard's. Pure.
class Shares {
 public:
  /// About a millisecond.
  static constexpr uint64_t kShareSteps = 16384;
  static constexpr uint64_t kRoundSteps = 2 * kShareSteps;
  static constexpr uint64_t kSmallSteps = 256;

  /// The first round of a turn.
  void BeginTurn(uint64_t steps) {
    BeginRound(steps);
    latest_ = greediest_ = nullptr;
    most_steps_ = 0;
  }
  void BeginRound(uint64_t steps) { round_ends_ = steps + kRoundSteps; }
  bool RoundEnds(uint64_t steps) const { return steps >= round_ends_; }

  /// The turn of `session`, when the shard has done `steps`. Returns the number of steps at which
  /// it has to let others go on.
  uint64_t Begin(const Session& session, uint64_t steps) {
    Finish(steps);
    latest_ = &session;
    began_steps_ = steps;
    const uint64_t left = RoundEnds(steps) ? 0 : round_ends_ - steps;
    return steps + std::clamp(left, kSmallSteps, kShareSteps);
  }
  /// It will be destroyed.
  void Forget(const Session& session) {
    if (latest_ == &session) latest_ = nullptr;
    if (greediest_ == &session) greediest_ = nullptr;
  }

  /// The connection whose single share of this turn took the most steps, if that was at least half
  /// of `turn_steps`; else null.
  const Session* Greediest(uint64_t steps, uint64_t turn_steps) {
    Finish(steps);
    return most_steps_ * 2 >= turn_steps ? greediest_ : nullptr;
  }

 private:
  void Finish(uint64_t steps) {
    if (latest_ == nullptr || steps - began_steps_ < most_steps_) return;
    most_steps_ = steps - began_steps_;
    greediest_ = latest_;
  }

  uint64_t round_ends_ = UINT64_MAX;
  const Session* latest_ = nullptr;
  uint64_t began_steps_ = 0;
  const Session* greediest_ = nullptr;
  uint64_t most_steps_ = 0;
};

}  // namespace martlet::delivery
