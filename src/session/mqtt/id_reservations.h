// Stored packet identifiers, for messages with QoS 2 that cannot have the computed one.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <absl/functional/function_ref.h>

#include "handover/fields.h"
#include "mqtt/packet_ids.h"
#include "session/mqtt/api_client.h"

namespace martlet::session {

class ConsumerFeed;
class MqttClient;

/// Headers in `$MQTT_out`. The first is `{consumer}.{sequence}`. The second is needed because both
/// sides of a leaf link store the message, and each may have a session with this client id.
inline constexpr std::string_view kSequenceHeader = "Nmqtt-Seq";
inline constexpr std::string_view kSessionHeader = "Nmqtt-Session";
inline constexpr std::string_view kReservedHeader = "Nmqtt-Reserved";

/// A reservation is stored among the session's releases before its message is sent, so the next
/// connection knows it before any message. It is deleted when that message cannot come again; one
/// that outlasts this does no harm.
///
/// Ownership: owned by the sender.
/// Thread:    its shard's.
/// Bound:     mqtt::kSpareIds.
class IdReservations {
 public:
  IdReservations(MqttClient& client, std::function<void()> on_stored)
      : mqtt_(client), on_stored_(std::move(on_stored)) {}

  size_t size() const { return reserved_.size(); }
  /// Nothing: the message has none. 0: it is not stored yet.
  std::optional<uint16_t> Find(const ConsumerFeed& feed, uint64_t sequence) const;
  /// Does nothing if the message has one, or no spare identifier is free.
  void Reserve(const ConsumerFeed& feed, uint64_t sequence,
               absl::FunctionRef<bool(uint16_t)> is_in_flight);
  /// The consumer of releases has delivered one.
  void OnDelivery(ConsumerFeed& releases, const mqtt::DeliveryInfo& at, const ConsumerFeed& feed,
                  uint64_t sequence, uint16_t packet_id);
  /// Returns whether there were any.
  bool DeleteUpTo(const ConsumerFeed& feed, uint64_t sequence);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, absl::FunctionRef<ConsumerFeed*(std::string_view)> find);
  void OnTakenOver();

 private:
  using Key = std::pair<const ConsumerFeed*, uint64_t>;
  struct Reservation {
    uint16_t packet_id = 0;
    bool is_stored = false;
    ConsumerFeed* releases = nullptr;  // once that has delivered it
    uint64_t sequence = 0;
    uint64_t delivery = 0;
    ApiClient::Pending call;
  };

  void Store(const Key& key, uint64_t delay_ms = 0);
  void SetId(Reservation& reservation, uint16_t packet_id);

  MqttClient& mqtt_;
  std::function<void()> on_stored_;
  std::map<Key, Reservation> reserved_;
  std::bitset<mqtt::kSpareIds> used_;
  unsigned next_ = 0;
};

}  // namespace martlet::session
