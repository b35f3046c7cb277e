// Pending acknowledgements of a consumer, and redelivery.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/consumer/ack_state.h"
#include "jetstream/consumer/consumer_checkpoint.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/consumer_cursor.h"
#include "jetstream/context.h"
#include "jetstream/stream/stream_files.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class QueueFeatures;

/// The message that a consumer is about to deliver.
struct NextDelivery {
  store::StoredMessage message;
  uint64_t deliveries = 1;  // with this one
  bool again = false;
  // With order per key.
  bool was_held = false;
  KeyHash key = kNoKey;
};

enum class FoundDelivery : uint8_t { kMessage, kNothing, kBlocked, kUnreadable };

/// Waits for the acknowledgements of delivered messages, and offers them again when they are late
/// or rejected. AckState keeps the numbers; this class adds the policies, the timer and the
/// advisories.
///
/// It reports acknowledged and damaged messages to the stream, which may call OnRemoved() before it
/// returns.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
/// Source:     docs/internals/spec/jetstream-consumers.md section 5.
class ConsumerAcks {
 public:
  ConsumerAcks(ConsumerContext& consumer, const ConsumerCursor& cursor,
               ConsumerCheckpoint& checkpoint)
      : consumer_(consumer),
        context_(consumer.context()),
        config_(consumer.config()),
        cursor_(cursor),
        checkpoint_(checkpoint) {}

  const AckState& state() const { return state_; }
  /// The times of the last delivery and the last acknowledgement; 0: none.
  int64_t delivered_at_ns() const { return delivered_at_ns_; }
  int64_t acked_at_ns() const { return acked_at_ns_; }
  /// Whether max_ack_pending is reached.
  bool full() const {
    return config_.max_ack_pending > 0 &&
           state_.pending().size() >= static_cast<size_t>(config_.max_ack_pending);
  }
  /// How long a client has to acknowledge the message, in nanoseconds.
  int64_t AckWaitOf(uint64_t sequence) const;
  int64_t AckWaitAfter(uint64_t redeliveries) const;
  /// Whether the message is pending, and neither dying nor queued for another delivery.
  bool IsWithWorker(uint64_t sequence) const;

  /// The time until which a client may be at work on a pending message; 0: none is pending.
  int64_t LastDue() const;

  /// Forgets all deliveries; the next message is the one after `floor`.
  void Start(uint64_t floor);
  /// Does not start the timer: see AwaitAcks().
  void Restore(const ConsumerRecord& record);
  /// After that, in an upgrade: the two times, and AckState::ListAgain().
  [[gnu::cold]] void Resume(int64_t delivered_at_ns, int64_t acked_at_ns,
                            const std::vector<uint64_t>& again);
  /// Fills in the members that Restore() reads.
  void Record(ConsumerRecord& record) const;
  /// The same for what has changed. REQUIRES: state().changed().
  void Record(ConsumerChange& change) const;
  void TrackChanges(bool on) { state_.TrackChanges(on); }
  /// The first message that it may still wait for.
  uint64_t FirstOpen() const;
  /// Whether it waits for a message that the filter does not match, as after a change of filters.
  bool HasStrays() const;
  /// The waits for acknowledgements may have changed, or max_deliver.
  void OnUpdate();

  // For QueueFeatures.
  /// It hears of each answer and each end of a message. Call it again after Start().
  void SetQueue(QueueFeatures& queue, const KeyOrder* keys) {
    queue_ = &queue;
    state_.AllowAnyOrder(keys);
  }
  /// What it stores about the message has changed.
  void OnQueueChanged(uint64_t sequence) {
    state_.OnOtherChange(sequence);
    checkpoint_.Change();
  }
  /// The message counts as acknowledged.
  void OnCopyStored(uint64_t sequence);

  /// Reads the next message to redeliver, if there is one. Gives up those beyond max_deliver.
  bool FindAgain(NextDelivery& next);
  /// Records a delivery, and waits for its acknowledgement if the policy requires one.
  void OnDelivered(const NextDelivery& next, int64_t now_ns);
  /// Counts a message as delivered and acknowledged, although it was not sent.
  void Pass(uint64_t sequence);
  /// Queues all pending messages for redelivery.
  void RedeliverAll();
  /// Looks for late acknowledgements at that time, unless an earlier check is planned.
  void AwaitAcks(int64_t due_ns);

  /// Handles a message on `$JS.ACK`. For `+NXT` with a reply subject, returns the pull request: a
  /// view of the body.
  std::optional<std::string_view> OnAck(const Incoming& message);
  /// Returns false for a message that was not delivered yet.
  bool Acknowledge(uint64_t sequence, uint64_t delivery, uint64_t deliveries);

  /// A message has left the stream.
  void OnRemoved(uint64_t sequence);
  /// A purge is about to remove the message; OnPurged() follows.
  void OnPurging(uint64_t sequence) {
    if (state_.IsPending(sequence) || state_.WasRedelivered(sequence)) purged_.push_back(sequence);
  }
  /// After a purge, the stream begins at `first`.
  void OnPurged(uint64_t first);

  /// For the simulator.
  [[gnu::cold]] void CheckInvariants() const;

 private:
  using Deadline = std::pair<int64_t, uint64_t>;  // a time and a sequence

  void ForgetRemoved();
  /// Call it whenever the time of a pending message has changed.
  void AddDeadline(uint64_t sequence, int64_t time_ns);
  void ListDeadlines();
  bool IsCurrent(const Deadline& deadline) const;
  void Reject(uint64_t sequence, uint64_t delivery, uint64_t deliveries, std::string_view text);
  /// Returns false for a message that was not delivered yet.
  bool Terminate(uint64_t sequence, uint64_t delivery, uint64_t deliveries, std::string_view text);
  bool IsDying(uint64_t sequence) const;
  void TellTerminated(uint64_t sequence, uint64_t delivery, uint64_t deliveries,
                      std::string_view reason);
  /// Ends the wait for the message, and for those before it if the policy says so.
  void Settle(uint64_t sequence, uint64_t delivery);
  void Sample(uint64_t sequence, uint64_t delivery, uint64_t deliveries);
  /// Returns false if max_deliver allows another delivery.
  bool GiveUpIfExhausted(uint64_t sequence);
  void OnAckTimer();
  [[gnu::cold]] void CheckDeadlines() const;

  ConsumerContext& consumer_;
  Context& context_;
  const ConsumerConfig& config_;
  const ConsumerCursor& cursor_;
  ConsumerCheckpoint& checkpoint_;
  QueueFeatures* queue_ = nullptr;
  AckState state_;
  std::vector<Deadline> deadlines_;  // a heap, the earliest on top; also has outdated ones
  std::vector<uint64_t> purged_;
  int64_t delivered_at_ns_ = 0;
  int64_t acked_at_ns_ = 0;
  int64_t ack_due_ns_ = 0;
  Timer ack_timer_ = Timer::Bind<&ConsumerAcks::OnAckTimer>(this);
};

}  // namespace martlet::jetstream
