// Order per key in one consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include "jetstream/consumer/consumer_acks.h"
#include "jetstream/consumer/consumer_checkpoint.h"
#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/consumer_cursor.h"
#include "jetstream/consumer/key_order.h"
#include "jetstream/consumer/queue_settings.h"
#include "jetstream/stream/records.h"

namespace martlet::jetstream {

struct OrderRow;

/// Moves the cursor past messages whose keys are busy, and offers them when those are free.
///
/// After a timeout two workers may have one message. If the earlier one answers first, the message
/// is finished, but its key has a *lease* until the later one answers or its time is up. So has the
/// key of a message that leaves the stream while a worker has it.
///
/// Ownership:  its consumer's QueueFeatures.
/// Thread:     that of the engine.
/// Bound:      `window` held messages or kLeasesMax leases; then it reads no further.
/// Source:     docs/work-queues.md.
class OrderedDelivery {
 public:
  static constexpr size_t kLeasesMax = 100'000;

  OrderedDelivery(ConsumerContext& consumer, ConsumerCursor& cursor, ConsumerAcks& acks,
                  ConsumerCheckpoint& checkpoint, KeyRule rule);

  const KeyOrder& keys() const { return keys_; }
  /// When the last lease ends; 0: there is none.
  int64_t leased_until_ns() const { return lease_ends_.empty() ? 0 : lease_ends_.rbegin()->first; }
  /// Takes the keys of the pending messages. False: one cannot be read.
  bool AdoptPending();
  /// The record is not trusted. REQUIRES: the cursor and the acks are restored.
  void Restore(const QueueRecord& record);
  /// Lists the state of all messages, or of some sequences in their order.
  void Record(QueueRecord& record, const std::vector<uint64_t>* only) const;
  void FillRow(OrderRow& row) const;

  /// The next message for a first delivery. It has asked for another turn after kBlocked.
  FoundDelivery FindNext(size_t window, NextDelivery& next);
  void OnDelivered(const NextDelivery& next);
  /// Before an ack or a TERM of that delivery takes effect.
  void OnFinalAnswer(uint64_t sequence, uint64_t deliveries);
  void OnRejected(uint64_t sequence, uint64_t deliveries);
  void OnProgress(uint64_t sequence, uint64_t deliveries);
  /// No worker gets the message any more.
  void OnEnded(uint64_t sequence);
  /// The message leaves the stream. REQUIRES: the acks and the dead letters still have it.
  void OnRemoved(uint64_t sequence);
  /// The same for all messages.
  void OnEmptied();
  /// Forgets the held messages that the filter does not match any more.
  void OnNewFilter();

  /// For the simulator.
  [[gnu::cold]] void CheckInvariants() const;

 private:
  struct Lease {
    uint64_t deliveries = 0;
    int64_t until_ns = 0;
  };

  std::string_view KeyText(uint64_t sequence, bool& is_unreadable);
  void NoteChanged(uint64_t sequence);
  bool IsLeasedTo(uint64_t sequence, uint64_t deliveries) const;
  /// Does nothing unless a worker has the message.
  void LeaseToWorker(uint64_t sequence);
  void SetLease(uint64_t sequence, Lease lease);
  void EndLease(uint64_t sequence);
  void OnLeaseTimer();
  void WantSurvey();
  void Survey();

  ConsumerContext& consumer_;
  Context& context_;
  ConsumerCursor& cursor_;
  ConsumerAcks& acks_;
  ConsumerCheckpoint& checkpoint_;
  const KeyRule rule_;
  KeyOrder keys_;
  std::string key_buffer_;

  // Those that are out and whose latest delivery got a NAK. The stored state cannot tell a delayed
  // retry from work, so after a start their removal gives a lease that nobody needs.
  absl::btree_set<uint64_t> rejected_;
  absl::btree_map<uint64_t, Lease> leases_;
  absl::btree_set<std::pair<int64_t, uint64_t>> lease_ends_;  // times and sequences
  Timer lease_timer_ = Timer::Bind<&OrderedDelivery::OnLeaseTimer>(this);

  // Found in a turn, because a scrape may not visit every key.
  KeyOrder::Backlog largest_;
  Timer survey_timer_ = Timer::Bind<&OrderedDelivery::Survey>(this);
};

}  // namespace martlet::jetstream
