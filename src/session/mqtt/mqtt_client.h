// The MQTT protocol of one connection.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/timer_wheel.h"
#include "delivery/mqtt_output.h"
#include "handover/fields.h"
#include "mqtt/decode.h"
#include "mqtt/packet_reader.h"
#include "session/intake.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

class ClientSession;
class MqttSession;

/// Reads the packets of a ClientSession that came to an MQTT listener. That keeps what all clients
/// have in common: identity, login, subscriptions and back pressure.
///
/// It handles CONNECT, keep alive and the end, and passes other packets to its parts:
///
///   MqttPublisher    PUBLISH, PUBREL
///   MqttSender       PUBACK, PUBREC, PUBCOMP
///   MqttSubscriber   SUBSCRIBE, UNSUBSCRIBE
///
/// Its input pauses while a packet waits for JetStream, so packets take effect in order. Only acks
/// can pass a SUBSCRIBE or UNSUBSCRIBE.
///
/// Ownership: owned by the ClientSession, until that is detached.
/// Thread:    its shard's.
class MqttClient final : public delivery::MqttOutput {
 public:
  /// `over_limit`: there are too many connections, which its CONNACK will say.
  MqttClient(ClientSession& client, bool over_limit);
  ~MqttClient() override;

  // From the ClientSession.
  /// From here on the CONNECT must come in time.
  void StartClock();
  void OnBytes(std::string_view bytes, base::KeptMemory* memory);
  void OnResume();
  void OnOutputSent();
  /// Its login has been accepted.
  void OnAdmitted();
  void OnRightsChanged();
  /// How many it has subscribed to.
  size_t filters() const;
  /// It is closing: tells the client why, and ends the session.
  void End();

  // From the MqttSession.
  void OnSessionReady(bool is_present);
  void OnSessionRefused(mqtt::Reason reason);
  void OnSaved(mqtt::Reason reason);
  void OnTakeover();
  void OnAckDue(StoreQueue::Write& write);
  void OnStoreProgress();

  // For its parts.
  ClientSession& client() const { return client_; }
  /// REQUIRES: it has been admitted.
  MqttSession& session() const { return *session_; }
  bool is_bridge() const { return is_bridge_; }
  uint16_t receive_maximum() const { return receive_maximum_; }
  void SendAck(const mqtt::Ack& ack) { Send(mqtt::EncodeAck(version_, ack)); }
  /// Logs the fault and closes.
  void Refuse(const mqtt::Fault& fault);
  /// Pauses or resumes the input, as the parts now need it.
  void UpdatePause();

  /// All that needs no session.
  void Export(handover::Writer& out);
  void Import(handover::Reader& in);
  void ExportSession(handover::Writer& out) const;
  bool awaits_session() const { return stage_ >= Stage::kOpening && session_ == nullptr; }
  void ImportSession(MqttSession& session, handover::Reader& in);
  void OnTakenOver();

 private:
  enum class Stage : uint8_t { kNew, kLoggingIn, kOpening, kConnected };
  struct Parts;

  void Process();
  bool has_queued() const;
  void BeginQueued();
  size_t PacketBytesMax() const;
  mqtt::Fault Execute(const mqtt::Packet& packet);
  mqtt::Fault OnConnect(const mqtt::Packet& packet);
  mqtt::Fault OnDisconnect(const mqtt::Packet& packet);
  void CloseForTakeover();
  void ArmKeepAlive();
  void OnTimer();

  ClientSession& client_;
  Intake<mqtt::PacketReader> input_;
  MqttSession* session_ = nullptr;
  std::unique_ptr<Parts> parts_;  // from its CONNACK on
  std::string connect_;           // the packet, until the CONNACK
  Stage stage_ = Stage::kNew;
  bool is_over_limit_;
  bool knows_version_ = false;
  bool is_bridge_ = false;
  bool sends_will_ = true;
  bool is_taken_over_ = false;  // it is closed when it has finished its input
  mqtt::Reason refusal_ = mqtt::Reason::kSuccess;
  uint16_t keep_alive_s_ = 0;
  uint16_t receive_maximum_ = UINT16_MAX;
  uint64_t last_input_ms_ = 0;
  base::Timer timer_ = base::Timer::Bind<&MqttClient::OnTimer>(this);
};

}  // namespace martlet::session
