// The messages of one consumer for one MQTT client.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"
#include "mqtt/consumer_position.h"
#include "mqtt/session_record.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/filter_change.h"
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
  /// `key` is its filter; empty: it has the session's releases. `consumer` and `sent` are in the
  /// session's record.
  ConsumerFeed(SessionFeeds& feeds, std::string key, mqtt::StoredConsumer& consumer, uint64_t& sent,
               bool is_new);
  /// For a shared filter.
  ConsumerFeed(SessionFeeds& feeds, std::string key, std::string name);

  /// Does nothing if it has begun. Returns whether it now waits for its consumer.
  bool Start();
  /// Its consumer may be gone, so Start() looks for it again.
  void Stop();
  /// The QoS may be mqtt::kUnsubscribed. Messages that are stored already keep theirs.
  void SetOptions(const mqtt::FilterOptions& options);
  /// REQUIRES: it is not shared.
  FilterChange& change();
  void OnLastSequence(uint64_t sequence);
  void OnSent(uint64_t sequence) { *sent_ = std::max(*sent_, sequence); }
  /// The sender has room again.
  void OnRoom();

  /// The client has the message.
  void Ack(uint64_t sequence, uint64_t delivery);
  /// This client must not have it.
  void Skip(uint64_t sequence, uint64_t delivery);
  /// Another member of a shared subscription may have it now.
  void GiveBack(uint64_t sequence, uint64_t delivery);
  void KeepAlive(uint64_t sequence, uint64_t delivery);
  /// The consumer has confirmed the acks of this message and of all before it.
  uint64_t settled_sequence() const;
  /// Whether no reset can bring back this message, which some connection has sent.
  bool IsSettled(uint64_t sequence) const;
  std::string AckSubject(uint64_t sequence, uint64_t delivery) const;

  const std::string& key() const { return key_; }
  const std::string& name() const { return name_; }
  /// Empty: it is not shared.
  std::string_view group() const;
  bool has_releases() const { return key_.empty(); }
  uint8_t qos() const { return options_.qos; }
  unsigned id_range() const { return id_range_; }
  const mqtt::FilterOptions& options() const { return options_; }
  /// Null: it is shared.
  mqtt::StoredConsumer* stored() const { return stored_; }
  bool reserves_ids() const { return stored_ != nullptr && stored_->reserves_ids; }
  bool has_qos2() const { return qos() == 2 || (stored_ != nullptr && stored_->history.Has(2)); }
  /// Whether its consumer has never been known to exist.
  bool is_new() const { return is_new_; }
  /// Whether messages that an earlier connection has sent may be still to come, and whether the
  /// sender is to wait for them.
  bool is_behind() const { return *sent_ > position_.last_sequence; }
  bool may_repeat() const { return may_repeat_; }
  bool is_idle() const { return exists_ && unconfirmed_.empty(); }
  bool is_drained() const { return change_ != nullptr && change_->is_drained(); }
  /// Whether the consumer is known to be there.
  bool exists() const { return exists_; }
  /// Whether it has delivered all that the consumer had at the start.
  bool is_caught_up() const { return is_caught_up_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  void OnTakenOver();

 private:
  bool is_shared() const { return stored_ == nullptr; }
  bool confirms_acks() const { return qos() == 2 || (!is_shared() && !stored_->history.empty()); }
  void EndRepeats();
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
  mqtt::StoredConsumer* const stored_ = nullptr;
  uint64_t own_sent_ = 0;
  uint64_t* const sent_ = &own_sent_;  // the last sequence that the client was sent
  const unsigned id_range_;
  // Up to the numbers; all of an ack subject from another cluster, whose numbers have its mark.
  std::string ack_prefix_;
  mqtt::FilterOptions options_;
  mqtt::ConsumerPosition position_;
  bool is_new_ = false;
  bool has_options_ = false;
  bool may_repeat_ = false;
  bool exists_ = false;
  bool is_caught_up_ = false;
  bool is_suspended_ = false;  // until the sender has room
  uint8_t silences_ = 0;       // of a push consumer, since its last delivery
  uint32_t pulled_ = 0;        // and not yet delivered
  uint32_t repeats_ = 0;
  uint32_t largest_bytes_ = 1;
  uint64_t reset_ms_ = 0;
  /// If it confirms_acks(), the messages that lack that. Null: the client has not acknowledged.
  std::map<uint64_t, ApiClient::Pending> unconfirmed_;
  std::vector<uint64_t> acks_to_repeat_;  // after an upgrade
  std::unique_ptr<FilterChange> change_;
  ApiClient::Pending call_;
  MqttBus::Inbox inbox_;
  base::Timer silence_timer_ = base::Timer::Bind<&ConsumerFeed::OnSilence>(this);
};

}  // namespace martlet::session
