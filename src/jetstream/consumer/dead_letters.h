// The dying messages of a consumer, and the sending of their copies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include "jetstream/consumer/consumer_context.h"
#include "jetstream/context.h"
#include "jetstream/stream/records.h"

namespace martlet::jetstream {

class ConsumerAcks;
struct DeadLetterRow;

/// A message is *dying* from its last delivery until another stream has stored its copy. It stays
/// pending meanwhile. Each copy is tried again on its own, so that one that is too large holds up
/// no other.
///
/// Ownership:  its consumer's QueueFeatures.
/// Thread:     that of the engine.
/// Bound:      max_ack_pending dying messages; kInFlightMax copies await an answer.
/// Source:     docs/work-queues.md.
class DeadLetters {
 public:
  static constexpr size_t kInFlightMax = 256;
  static constexpr size_t kInFlightBytesMax = size_t{4} << 20;

  /// Called after each attempt that has failed because of the size of that copy.
  using OnTooLarge = std::function<void(uint64_t sequence)>;

  /// Borrows the references.
  DeadLetters(ConsumerContext& consumer, ConsumerAcks& acks, const int64_t& epoch_ns,
              OnTooLarge on_too_large);

  bool empty() const { return dying_.empty(); }
  bool IsDying(uint64_t sequence) const { return dying_.contains(sequence); }
  void Add(uint64_t sequence, std::string reason);
  /// It needs no copy any more, as after a late ack.
  void Forget(uint64_t sequence);
  /// The same for a message that is lost without its copy, which is counted and logged.
  void Drop(uint64_t sequence);
  /// Drops those below a sequence, and forgets the others.
  void Clear(uint64_t dropped_below);

  /// Lists all of them, or those among some sequences.
  void Record(QueueRecord& record, const std::vector<uint64_t>* only) const;
  void FillRow(DeadLetterRow& row) const;

  /// For the simulator.
  [[gnu::cold]] void CheckInvariants() const;

 private:
  struct Dying {
    std::string reason;
    int64_t due_ns = 0;  // of the next attempt, or the end of the wait for an answer
    uint32_t failures = 0;
    size_t sent_bytes = 0;  // 0: no answer is awaited
  };
  using Schedule = absl::btree_set<std::pair<int64_t, uint64_t>>;  // times and sequences

  bool has_room() const {
    return in_flight_.size() < kInFlightMax && in_flight_bytes_ < kInFlightBytesMax;
  }
  void Unschedule(uint64_t sequence, Dying& dying);
  void Send(uint64_t sequence);
  /// `has_waited`: its timeout has taken the place of the pause.
  void Fail(uint64_t sequence, std::string_view why, bool has_waited = false);
  void OnAnswer(const Incoming& message);
  void Arm();
  void OnTimer();
  void LogDropped();
  void Log(base::LogLevel level, const std::string& what) const;

  ConsumerContext& consumer_;
  Context& context_;
  ConsumerAcks& acks_;
  const int64_t& epoch_ns_;
  const OnTooLarge on_too_large_;
  const std::string inbox_;  // the sequence follows
  // From the start, so that other servers know of it before the first copy.
  const Inlet inlet_;

  absl::btree_map<uint64_t, Dying> dying_;
  Schedule waiting_;
  Schedule in_flight_;
  size_t in_flight_bytes_ = 0;
  Timer timer_ = Timer::Bind<&DeadLetters::OnTimer>(this);

  uint64_t stored_ = 0;
  uint64_t dropped_ = 0;
  uint64_t logged_dropped_ = 0;
  Timer log_timer_ = Timer::Bind<&DeadLetters::LogDropped>(this);
  size_t failing_ = 0;  // dying messages with a failure
  std::string error_;   // the latest of these
  int64_t failing_since_ns_ = 0;
  std::optional<int64_t> error_logged_ns_;
};

}  // namespace martlet::jetstream
