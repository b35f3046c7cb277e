// One connection's hold on an MQTT session.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/timer_wheel.h"
#include "handover/fields.h"
#include "mqtt/session_record.h"
#include "session/mqtt/session_store.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

class MqttClient;

/// Takes the client id from any earlier connection, and outlives its own connection until the will,
/// the last publishes and the record are stored.
///
/// For that time it subscribes to a subject of its client id, on which nothing is published. The
/// next connection with that id, on any server, waits a moment for this interest to end. So the
/// will of the old one cannot follow the first message of the new one.
///
/// Except at a takeover, a will is published when the last save has shown that no other connection
/// has taken the session meanwhile, as after a partition. Without a quorum subscribers get it after
/// a moment, and the streams when they are back. The record keeps it until they have it.
///
/// Ownership: owned by the MqttService, to which it reports its end.
/// Thread:    its shard's.
class MqttSession final : private SessionStore::Host, private StoreQueue::Host {
 public:
  enum class Ending : uint8_t {
    kWithoutWill,
    kWithWill,
    kForUpgrade,  // the will is sent only if the client does not come back
  };

  /// `number` is that of the client. `record` has what its CONNECT says.
  MqttSession(MqttAccount& account, uint64_t number, MqttClient* client, mqtt::SessionRecord record,
              bool resumes);
  ~MqttSession();

  /// Leads to MqttClient::OnSessionReady() or OnSessionRefused(), perhaps at once.
  void Begin(bool is_id_assigned);
  /// Leads to MqttSubscriber::OnSaved().
  void Save() { store_.Save(); }
  /// The record is saved with the next change, or when a failed save is tried again.
  void MarkChanged() { store_.MarkChanged(); }
  /// The client is gone afterwards.
  void End(Ending ending);

  /// Another connection has come with this client id. If it `is_late`, that no longer waits for
  /// this one's will.
  void OnTakeover(bool is_late);
  /// Another server has saved a session with this id. Unless that `was_announced`, this is all that
  /// is heard of its connection.
  void OnSavedElsewhere(uint64_t sequence, bool was_announced);
  /// The session went on elsewhere, or was given up, while this server was cut off. Its will would
  /// be too late now.
  void OnLost();
  /// JetStream has deleted a consumer that is named after this client id.
  void OnConsumerDeleted(std::string_view name) {
    // The session may have been discarded elsewhere, and then nothing must be created for it.
    if (client_ != nullptr && restart_feed_ != nullptr && restart_feed_(name)) store_.Reload();
  }
  /// It returns whether the client uses that consumer.
  void set_restart_feed(std::function<bool(std::string_view)> restart) {
    restart_feed_ = std::move(restart);
  }

  MqttAccount& account() const { return account_; }
  uint64_t number() const { return number_; }
  const std::string& hash() const { return store_.hash(); }
  mqtt::SessionRecord& record() { return store_.record(); }
  const mqtt::SessionRecord& record() const { return store_.record(); }
  StoreQueue& writes() { return writes_; }
  bool is_lost() const { return will_until_ms_ == 0; }
  bool is_connected() const { return stage_ == Stage::kConnected; }
  /// Whether the state of QoS 2 has to outlast the connection.
  bool is_durable() const { return record().may_hold_messages; }

  /// With the state of its client, if that stays.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  void OnTakenOver();

 private:
  enum class Stage : uint8_t { kWaiting, kClaiming, kConnected, kEnded };

  void AwaitPredecessor();
  void Claim();
  void SendWill(bool stores);
  bool has_claimed_will() const { return record().will && !record().will->id.empty(); }
  void EndClaim();
  void FinishIfStored();
  void OnTimer();

  void OnStored(SessionStore::Outcome outcome) override;
  void OnWillDue(const mqtt::Will& will) override;
  void OnAckDue(StoreQueue::Write& write) override;
  void OnStoreProgress() override;
  void CheckSession() override { store_.Reload(); }
  Recipient* publisher() override;

  MqttAccount& account_;
  const uint64_t number_;
  MqttClient* client_;  // null: it is gone
  Stage stage_ = Stage::kWaiting;
  bool waits_for_store_;            // with its CONNACK
  uint64_t since_ms_;               // of the stages kWaiting and kEnded
  std::optional<mqtt::Will> will_;  // that waits for the last save
  bool is_will_delivered_ = false;
  bool has_ended_claim_ = false;
  uint64_t will_until_ms_ = UINT64_MAX;  // then a successor stops waiting for it
  std::function<bool(std::string_view)> restart_feed_;
  SessionStore store_;
  StoreQueue writes_{account_, this};
  MqttBus::Inbox presence_;
  base::Timer timer_ = base::Timer::Bind<&MqttSession::OnTimer>(this);
};

}  // namespace martlet::session
