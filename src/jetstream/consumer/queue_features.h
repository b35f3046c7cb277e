// Order per key and dead letters, for a consumer that has used either.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/consumer/dead_letters.h"
#include "jetstream/consumer/ordered_delivery.h"
#include "jetstream/consumer/queue_settings.h"

namespace martlet::jetstream {

struct ConsumerRow;

/// Runs the features that the settings ask for, and lets dying messages finish without theirs.
///
/// Ownership:  its consumer's. Other consumers have none, and so pay only for a null pointer.
/// Lifetime:   it stays when both keys are removed, because the pending messages may have been
///             delivered out of order.
/// Thread:     that of the engine.
class QueueFeatures {
 public:
  QueueFeatures(ConsumerContext& consumer, ConsumerCursor& cursor, ConsumerAcks& acks,
                ConsumerCheckpoint& checkpoint, int64_t epoch_ns)
      : consumer_(consumer),
        cursor_(cursor),
        acks_(acks),
        checkpoint_(checkpoint),
        epoch_ns_(epoch_ns) {}

  const QueueSettings& settings() const { return settings_; }
  /// Null without `order_by`.
  OrderedDelivery* order() const { return order_.get(); }
  bool IsHeld(uint64_t sequence) const { return order_ && order_->keys().IsHeld(sequence); }
  bool IsDying(uint64_t sequence) const { return letters_ && letters_->IsDying(sequence); }
  /// The value of `martlet.active`.
  std::string Active() const;

  /// Returns why not, or an empty text. The caller saves the whole consumer.
  std::string Configure(const QueueSettings& settings);
  /// REQUIRES: the cursor and the acks are restored.
  void Restore(const QueueSettings& settings, const QueueRecord& record);
  /// The state of all messages, or of some sequences in their order.
  QueueRecord Record(const std::vector<uint64_t>* only) const;
  void FillRow(ConsumerRow& row) const;

  /// Both return whether the message is dying now. Otherwise it ends as in any consumer.
  bool OnExhausted(uint64_t sequence);
  bool OnTerminated(uint64_t sequence, std::string_view text);
  /// It was acknowledged, given up or copied.
  void OnEnded(uint64_t sequence);
  void OnRemoved(uint64_t sequence);
  void OnEmptied();
  /// The acks have forgotten everything, and the cursor is at that sequence.
  void OnReset(uint64_t sequence);
  void OnDeleted();

  /// For the simulator.
  [[gnu::cold]] void CheckInvariants() const;

 private:
  std::unique_ptr<OrderedDelivery> MakeOrder(const KeyRule& rule);
  void SetOrder(std::unique_ptr<OrderedDelivery> order);
  void LogEnded(const QueueSettings& next) const;
  DeadLetters& letters();
  bool Bury(uint64_t sequence, std::string reason);

  ConsumerContext& consumer_;
  ConsumerCursor& cursor_;
  ConsumerAcks& acks_;
  ConsumerCheckpoint& checkpoint_;
  int64_t epoch_ns_;  // see QueueRecord
  QueueSettings settings_;
  std::unique_ptr<OrderedDelivery> order_;
  std::unique_ptr<DeadLetters> letters_;
};

}  // namespace martlet::jetstream
