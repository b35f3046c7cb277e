// The messages of one consumer for one MQTT client.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"
#include "mqtt/consumer_position.h"
#include "mqtt/session_record.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class SessionFeeds;

/// Finds or creates the consumer, and passes its deliveries to the sender, each once and in order.
///
/// A push consumer is reset whenever it has delivered what this connection did not get: to an
/// earlier connection, into a route that broke, or beyond the sender's room. That repeats all
/// unacknowledged messages at once. If it has messages and none arrives, it is asked again: they
/// may have gone to a server that hangs with the interest of an earlier connection. The members of
/// a shared subscription pull instead, as far as their windows allow.
///
/// Thread: its shard's.
class ConsumerFeed {
 public:
  /// `key` is its filter; empty: it has the session's releases. Without a deliver subject, the
  /// consumer is shared.
  ConsumerFeed(SessionFeeds& feeds, std::string key, const mqtt::StoredConsumer& consumer,
               bool is_new);

  /// Does nothing if it has begun.
  void Start();
  void set_options(const mqtt::FilterOptions& options) { options_ = options; }
  /// The sender has room again.
  void OnRoom();

  /// The client has the message.
  void Ack(uint64_t sequence, uint64_t delivery);
  /// This client must not have it.
  void Skip(uint64_t sequence, uint64_t delivery);
  /// Another member of a shared subscription may have it now.
  void GiveBack(uint64_t sequence, uint64_t delivery);
  void KeepAlive(uint64_t sequence, uint64_t delivery);
  /// Whether the consumer has confirmed the acks of this message and of all before it.
  bool IsSettled(uint64_t sequence) const;
  std::string AckSubject(uint64_t sequence, uint64_t delivery) const;

  const std::string& key() const { return key_; }
  const std::string& name() const { return name_; }
  /// Empty: it is not shared.
  std::string_view group() const;
  bool has_releases() const { return key_.empty(); }
  uint8_t qos() const { return options_.qos; }
  unsigned id_range() const { return id_range_; }
  /// Whether the consumer is known to be there.
  bool exists() const { return exists_; }
  /// Whether it has delivered all that the consumer had at the start.
  bool is_caught_up() const { return is_caught_up_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  void OnTakenOver();

 private:
  bool is_shared() const { return deliver_subject_.empty(); }
  void LookUp(uint64_t delay_ms = 0);
  void Create();
  void OnInfo(const mqtt::ApiReply& reply);
  void Reset();
  void Listen();
  void AwaitDelivery(const mqtt::ConsumerInfo& info);
  void Pull();
  void OnSilence();
  void OnMessage(const BusMessage& message);
  void OnPushed(const mqtt::DeliveryInfo& at, const BusMessage& message);
  bool Offer(const mqtt::DeliveryInfo& at, const BusMessage& message, bool is_new);
  void Signal(uint64_t sequence, uint64_t delivery, std::string_view body) const;

  SessionFeeds& feeds_;
  const std::string key_;
  const std::string name_;
  const std::string deliver_subject_;
  const unsigned id_range_;
  // Up to the numbers; all of an ack subject from another cluster, whose numbers have its mark.
  std::string ack_prefix_;
  mqtt::FilterOptions options_;
  mqtt::ConsumerPosition position_;
  bool is_new_;  // nobody has created it yet
  bool exists_ = false;
  bool is_caught_up_ = false;
  bool is_suspended_ = false;  // until the sender has room
  uint8_t silences_ = 0;       // of a push consumer, since its last delivery
  uint32_t pulled_ = 0;        // and not yet delivered
  uint32_t largest_bytes_ = 1;
  uint64_t reset_ms_ = 0;
  /// With QoS 2: the messages whose acks are not confirmed. Null: the client has not acknowledged.
  std::map<uint64_t, ApiClient::Pending> unconfirmed_;
  std::vector<uint64_t> acks_to_repeat_;  // after an upgrade
  ApiClient::Pending call_;
  MqttBus::Inbox inbox_;
  base::Timer silence_timer_ = base::Timer::Bind<&ConsumerFeed::OnSilence>(this);
};

}  // namespace martlet::session
