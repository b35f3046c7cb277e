// What the MQTT clients of one account share on one shard.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "leaf/rules.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/mqtt_bus.h"
#include "session/mqtt/responses.h"
#include "session/mqtt/store_queue.h"
#include "session/mqtt/stream_setup.h"

namespace martlet::session {

class MqttService;
class MqttSession;

/// The way to the account's JetStream, and the notices by which a client id moves between shards
/// and servers.
///
/// Lifetime: from its first use until the shard ends.
/// Thread:   its shard's.
class MqttAccount {
 public:
  /// Shards publish there after they have saved sessions.
  static constexpr std::string_view kSweepSubject = "$MQTT.sweep";

  MqttAccount(MqttService& service, AccountId id);

  /// Empty, or the domain of the account's sessions and a dot.
  static std::string DomainToken(ShardContext& context, AccountId account);

  AccountId id() const { return id_; }
  const std::string& name() const { return context().accounts[id_].name; }
  MqttService& service() const { return service_; }
  ShardContext& context() const;
  MqttBus& bus() const;
  ApiClient& api() { return api_; }
  StreamSetup& streams() { return streams_; }
  Responses& responses() { return responses_; }
  /// For messages without an MQTT client.
  StoreQueue& own_writes() { return own_writes_; }

  /// `$MQTT.JSA.{origin}.`
  const std::string& reply_prefix() const { return reply_prefix_; }
  const std::string& domain_token() const { return domain_token_; }
  /// Whether its streams are those of this server's JetStream.
  bool has_local_streams() const { return has_local_streams_; }
  /// Finds its streams anew, after its mappings or its JetStream have changed.
  void Locate();
  /// For a mqtt::WriteTag, of the stream of retained messages or of the others.
  uint64_t& stream_id(bool retained) { return stream_ids_[retained ? 1 : 0]; }
  /// The link behind which its streams were last seen.
  struct Uplink {
    std::shared_ptr<const leaf::Rules> rules;  // null: there was none
    bool heeds_sides = false;                  // see copy_scope.h
  };
  Uplink& uplink() { return uplink_; }
  std::string ApiSubject(std::string_view operation, std::string_view stream,
                         std::string_view consumer = {}) const;
  /// REQUIRES: the streams have been ready.
  std::string SessionSubject(std::string_view hash) const;
  /// Whoever subscribes to it holds up the next connection with that client id for a moment.
  std::string PresenceSubject(std::string_view hash) const;
  /// The streams on both sides of a leaf link store a message, and both answer.
  bool IsOfOtherDomain(const mqtt::ApiReply& reply) const;

  /// Makes it the session of its client id, and closes any other client with that id, wherever it
  /// is connected. `announces` is false for an id that nobody else can have.
  void AddSession(MqttSession& session, bool announces);
  void RemoveSession(const MqttSession& session);
  /// Tells the shard `origin` that the record of this connection is no longer its own.
  void TellLost(std::string_view origin, std::string_view hash, std::string_view connection) const;
  void WakeSweepers();

  void Log(base::LogLevel level, const std::string& text) const;
  /// A warning for what may happen with each message.
  void LogRarely(const std::string& text);

 private:
  void OnReply(const BusMessage& message);
  void OnConnectNotice(const BusMessage& message);
  void OnSaveNotice(const BusMessage& message);
  void OnConsumerDeleted(const BusMessage& advisory);
  MqttSession* FindSession(std::string_view hash) const;
  void SendWakeUp();

  MqttService& service_;
  const AccountId id_;
  std::string api_prefix_;
  std::string reply_prefix_;
  std::string domain_token_;
  bool has_local_streams_ = false;
  std::array<uint64_t, 2> stream_ids_ = {};
  Uplink uplink_;
  uint64_t next_warning_ms_ = 0;
  MqttBus::Inbox replies_, connect_notices_, save_notices_;
  MqttBus::Inbox deleted_consumers_, deleted_release_consumers_;
  ApiClient api_{*this};
  StreamSetup streams_{*this};
  Responses responses_{*this};
  StoreQueue own_writes_{*this, nullptr};
  /// The last one of each client id, by its hash.
  absl::flat_hash_map<std::string, MqttSession*, base::TextHash, std::equal_to<>> sessions_;
  base::Timer wake_timer_ = base::Timer::Bind<&MqttAccount::SendWakeUp>(this);
};

}  // namespace martlet::session
