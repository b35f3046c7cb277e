// The connections of the production mix, and the messages between them.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "companion/load/mix_layout.h"
#include "companion/load/mix_ledger.h"
#include "companion/load/mix_script.h"
#include "companion/load/role.h"

namespace martlet::load {

/// Plays the script on producers, which publish and send requests, and on consumers, which
/// subscribe and reply. To the rest of the run, all producers of a thread are one publisher, and
/// PublisherState::confirmed counts the messages that all receivers have.
///
/// Without a rate, Plan::depth messages are in flight. With one it is an open loop.
///
/// Thread:     its worker's, which has all connections, so that they share a ledger without locks.
class MixTraffic {
 public:
  /// Runs MixOfThread(). Appends its roles, which it owns, to `consumers` and `producers`.
  MixTraffic(WorkerContext& context, int thread, std::vector<Role*>& consumers,
             std::vector<Role*>& producers);
  ~MixTraffic();
  MixTraffic(const MixTraffic&) = delete;
  MixTraffic& operator=(const MixTraffic&) = delete;

  /// Like Role::Produce(), for all its roles.
  int64_t Produce(uint64_t now);
  void CloseLedger() { ledger_.Close(); }

  /// Replies count as deliveries.
  uint64_t delivered() const { return delivered_; }
  uint64_t delivered_bytes() const { return delivered_bytes_; }
  uint64_t churned() const { return churned_; }

 private:
  class Producer;
  class Consumer;

  int64_t ProduceDue(uint64_t now);
  int64_t ProduceFast();
  void SendNext();
  /// Returns false unless the payload is that of a message that was sent.
  bool Identify(std::string_view payload, MixMessage& message, MixShape& shape) const;
  uint64_t DueOf(const MixMessage& message) const;
  void CountDelivery(const MixShape& shape) {
    ++delivered_;
    delivered_bytes_ += shape.payload_bytes;
  }

  WorkerContext& context_;
  const Plan plan_;  // of this thread
  PublisherState& state_;
  const MixLayout layout_;
  MixScript script_;
  MixLedger ledger_;
  std::deque<client::Peer> users_;
  std::vector<std::unique_ptr<Producer>> producers_;
  std::vector<std::unique_ptr<Consumer>> consumers_;
  uint64_t left_;  // remaining messages
  uint64_t delivered_ = 0;
  uint64_t delivered_bytes_ = 0;
  uint64_t churned_ = 0;
};

}  // namespace martlet::load
