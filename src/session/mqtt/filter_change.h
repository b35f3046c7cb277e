// Takes the consumer of an MQTT filter through a change of its QoS, or its removal.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "mqtt/qos_history.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class ConsumerFeed;
class SessionFeeds;

/// A publish with QoS has a live copy, which filters with QoS 0 get, and a stored one for the
/// others. The two have no number in common, so a filter cannot switch at a sequence.
///
/// - From QoS 0: until the consumer exists, this forwards the live copies, and notes their hashes.
///   Their stored copies are skipped, but none that is stored after the SUBACK.
/// - To QoS 0: the consumer goes on until it is empty and no live copy has come for a second.
///
/// It also shortens the history as messages are acknowledged, and says when the consumer can go.
///
/// Ownership: owned by the feed.
/// Thread:    its shard's.
/// Bound:     65,536 hashes.
class FilterChange {
 public:
  FilterChange(SessionFeeds& feeds, ConsumerFeed& feed, mqtt::QosHistory& history)
      : feeds_(feeds), feed_(feed), history_(history) {}

  /// The feed's QoS or history has changed.
  void Watch();
  void StartForwarding();
  /// The consumer has answered. Returns whether it has to be asked once more.
  bool OnConsumerFound();
  /// The answer to SessionFeeds::AskLastSequence().
  void OnLastSequence(uint64_t sequence);
  /// True only once for each live copy.
  bool WasForwarded(uint64_t sequence, std::string_view subject, std::string_view body);
  bool is_drained() const { return is_drained_; }

 private:
  enum class Forwarding : uint8_t { kNo, kUntilCreated, kUntilConfirmed };

  void Listen(bool listens);
  void OnLiveCopy(const BusMessage& message);
  void OnTimer();
  void OnInfo(const mqtt::ApiReply& reply);

  SessionFeeds& feeds_;
  ConsumerFeed& feed_;
  mqtt::QosHistory& history_;
  Forwarding forwarding_ = Forwarding::kNo;
  bool is_quiet_ = false;
  bool is_drained_ = false;
  absl::flat_hash_map<uint64_t, uint32_t> forwarded_;  // how often, by hash
  uint64_t forwarded_until_ = mqtt::kUnknownSequence;
  std::array<MqttBus::Inbox, 2> live_copies_;  // of the filter and its parent
  ApiClient::Pending call_;
  base::Timer timer_ = base::Timer::Bind<&FilterChange::OnTimer>(this);
};

}  // namespace martlet::session
