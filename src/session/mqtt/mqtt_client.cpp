#include "session/mqtt/mqtt_client.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_connect.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_publisher.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/mqtt_session.h"
#include "session/mqtt/mqtt_subscriber.h"

namespace martlet::session {
namespace {

// REQUIRES: it has been decoded before.
mqtt::Connect ConnectIn(std::string_view bytes) {
  mqtt::PacketReader reader;
  mqtt::Packet packet;
  mqtt::Connect connect;
  reader.Push(bytes);
  if (reader.Next(bytes.size(), packet) != mqtt::PacketReader::Result::kPacket ||
      packet.type() != mqtt::PacketType::kConnect || Decode(packet, connect)) {
    return {};
  }
  return connect;
}

}  // namespace

using base::LogLevel;
using mqtt::PacketType;
using mqtt::Reason;

struct MqttClient::Parts {
  explicit Parts(MqttClient& client)
      : publisher(client), sender(client), subscriber(client, sender) {}

  MqttPublisher publisher;
  MqttSender sender;
  MqttSubscriber subscriber;
};

MqttClient::MqttClient(ClientSession& client, bool over_limit)
    : MqttOutput(client), client_(client), is_over_limit_(over_limit) {
  client.context().stats.mqtt_connections.Add();
}

MqttClient::~MqttClient() = default;

void MqttClient::StartClock() {
  // The timeout for a login is too short for a device on a slow network that needs none.
  constexpr uint64_t kWithoutLoginMs = 5000;
  const bool is_lenient = !client_.listener().directory.required() && !is_over_limit_ &&
                          client_.context().options->mqtt.auth_timeout.count() == 0;
  if (stage_ != Stage::kNew) return;
  client_.context().timers.Arm(
      timer_, std::max(client_.auth_timeout_ms(), is_lenient ? kWithoutLoginMs : 0));
}

void MqttClient::OnBytes(std::string_view bytes, base::KeptMemory* memory) {
  last_input_ms_ = client_.context().timers.now();
  input_.Take(client_, bytes, memory, [this] { Process(); });
  BeginQueued();
}

void MqttClient::OnResume() {
  last_input_ms_ = client_.context().timers.now();
  input_.Resume(client_, [this] { Process(); });
  BeginQueued();
  if (is_taken_over_ && !client_.paused()) CloseForTakeover();
}

void MqttClient::OnOutputSent() {
  if (parts_ != nullptr) parts_->sender.Flush();
}

size_t MqttClient::PacketBytesMax() const {
  // Five strings, and properties.
  constexpr size_t kConnectBytesMax = size_t{384} << 10;
  if (stage_ == Stage::kNew) return kConnectBytesMax;
  const int64_t payload = client_.parser_limits().payload_bytes_max;
  if (payload < 0) return size_t{mqtt::kVarintMax};
  // Version 5 was told the limit of a packet. For the others it is that of a message.
  const int64_t topic =
      version_ == mqtt::Version::k5 ? 0 : client_.context().options->max_control_line_bytes;
  return static_cast<size_t>(std::max<int64_t>(payload + topic, 16));
}

bool MqttClient::has_queued() const {
  return parts_ != nullptr && !parts_->subscriber.queued().empty();
}

// Packets stay queued only while the input pauses.
void MqttClient::BeginQueued() {
  while (has_queued() && !client_.paused() && !client_.closing()) {
    client_.context().outbox.ClearDeferred();
    parts_->subscriber.BeginRequest();
    parts_->publisher.set_marks_origin(parts_->subscriber.has_no_local());
    if (client_.context().outbox.deferred() != 0) client_.PauseForRings();
    client_.CheckShare();
  }
}

void MqttClient::Process() {
  using Result = mqtt::PacketReader::Result;
  ShardContext& context = client_.context();
  mqtt::PacketReader& reader = input_.parser();
  context.outbox.ClearDeferred();
  if (stage_ == Stage::kNew && reader.Peek() >= 0 &&
      reader.Peek() / 16 != static_cast<int>(PacketType::kConnect)) {
    return Refuse({Reason::kProtocolError, "not connected: the first packet must be a CONNECT"});
  }
  mqtt::Packet packet;
  while (!client_.paused() && !client_.closing()) {
    if (has_queued() && reader.Peek() >= 0 &&
        !parts_->subscriber.MayReadAhead(static_cast<uint8_t>(reader.Peek()))) [[unlikely]] {
      BeginQueued();
      continue;
    }
    const Result result = reader.Next(PacketBytesMax(), packet);
    if (result == Result::kNeedMore) return;
    if (result == Result::kTooLarge) return Refuse({Reason::kPacketTooLarge, "packet too large"});
    if (result == Result::kMalformed)
      return Refuse({Reason::kMalformedPacket, "malformed remaining length"});
    ++context.operation_steps;
    if (client_.Logs(LogLevel::kTrace)) [[unlikely]]
      client_.Log(LogLevel::kTrace, TraceIn(Name(packet.type())));
    if (const mqtt::Fault fault = Execute(packet)) return Refuse(fault);
    if (context.outbox.deferred() != 0) [[unlikely]]
      client_.PauseForRings();
    client_.CheckShare();
  }
}

mqtt::Fault MqttClient::Execute(const mqtt::Packet& packet) {
  if (stage_ == Stage::kNew) return OnConnect(packet);
  if (parts_ == nullptr) return {Reason::kProtocolError, "not connected"};
  if (packet.type() == PacketType::kPublish)
    return parts_->publisher.OnPublish(packet, input_.parser());
  if (const mqtt::Fault fault = CheckFixedHeader(packet, version_)) return fault;
  if (packet.type() == PacketType::kDisconnect) return OnDisconnect(packet);
  if (packet.type() == PacketType::kPingreq) {
    // As for a PONG, what others have published before is in front of the answer.
    client_.context().drain_inbound();
    client_.context().outbox.ClearDeferred();
    Send(mqtt::kPingresp);
    return {};
  }
  if (packet.type() == PacketType::kSubscribe || packet.type() == PacketType::kUnsubscribe) {
    mqtt::Subscribe request;
    if (const mqtt::Fault fault = Decode(packet, version_, request)) return fault;
    if (packet_bytes_max_ < packet.bytes.size() &&
        mqtt::EncodeSuback(version_, PacketType::kSuback, request.packet_id,
                           std::vector<Reason>(request.entries.size()))
                .size() > packet_bytes_max_) {
      return {Reason::kPacketTooLarge, "its maximum packet size is below that of the answer"};
    }
    parts_->subscriber.Queue(packet);
    return {};
  }
  mqtt::Ack ack;
  if (const mqtt::Fault fault = Decode(packet, version_, ack)) return fault;
  if (ack.type != PacketType::kPubrel) return parts_->sender.OnAck(ack);
  parts_->publisher.OnRelease(ack.packet_id);
  return {};
}

mqtt::Fault MqttClient::OnConnect(const mqtt::Packet& packet) {
  mqtt::Connect connect;
  const mqtt::Fault fault = Decode(packet, connect);
  knows_version_ = connect.version.has_value();
  version_ = connect.version.value_or(version_);
  stage_ = Stage::kLoggingIn;
  timer_.Disarm();
  if (fault) return fault;
  packet_bytes_max_ = connect.packet_bytes_max;
  receive_maximum_ = connect.receive_maximum;
  is_bridge_ = connect.is_bridge;
  client_.identity_.SetMqttClient(
      connect.client_id.empty() ? auth::NewNuid() : std::string(connect.client_id),
      static_cast<int>(version_));
  if (is_over_limit_) {
    client_.CloseForMaximumConnections();
    return {};
  }
  if (const mqtt::Fault will = CheckWill(connect, client_)) return will;
  connect_ = packet.bytes;
  UpdatePause();
  client_.admission_.OnConnect(client_, LoginOf(connect, client_));
  return {};
}

void MqttClient::OnAdmitted() {
  if (stage_ != Stage::kLoggingIn) return;
  const mqtt::Connect connect = ConnectIn(connect_);
  stage_ = Stage::kOpening;
  const bool is_id_assigned = connect.client_id.empty();
  session_ = &client_.context().mqtt->AddSession(client_.account(), client_.id(), this,
                                                 RecordOf(connect, client_),
                                                 !connect.clean_start && !is_id_assigned);
  hash_ = session_->hash();
  session_->Begin(is_id_assigned);
}

void MqttClient::OnSessionReady(bool is_present) {
  if (client_.closing()) return;
  const mqtt::Connect connect = ConnectIn(connect_);
  const std::string connack =
      mqtt::EncodeConnack(version_, Reason::kSuccess, is_present,
                          ConnackProperties(connect, session_->record(), client_));
  if (connack.size() > packet_bytes_max_)
    return Refuse({Reason::kPacketTooLarge, "its maximum packet size is below that of a CONNACK"});
  keep_alive_s_ = KeepAliveOf(connect, client_);
  std::string().swap(connect_);
  stage_ = Stage::kConnected;
  Send(connack);
  parts_ = std::make_unique<Parts>(*this);
  parts_->subscriber.Restore();
  parts_->publisher.set_marks_origin(parts_->subscriber.has_no_local());
  last_input_ms_ = client_.context().timers.now();
  ArmKeepAlive();
  UpdatePause();
}

void MqttClient::OnSessionRefused(Reason reason) {
  Refuse({reason, "unable to store the session in JetStream"});
}

void MqttClient::OnSaved(Reason reason) {
  if (parts_ != nullptr) parts_->subscriber.OnSaved(reason);
  if (parts_ != nullptr) parts_->publisher.OnSaved();
}

void MqttClient::OnAckDue(StoreQueue::Write& write) {
  if (parts_ != nullptr) parts_->publisher.OnAckDue(write);
}

void MqttClient::OnStoreProgress() {
  if (parts_ != nullptr) parts_->publisher.OnStoreProgress();
}

void MqttClient::OnRightsChanged() {
  if (parts_ != nullptr) parts_->subscriber.DropForbidden();
}

size_t MqttClient::filters() const {
  return parts_ == nullptr ? 0 : session_->record().filters.size();
}

void MqttClient::UpdatePause() {
  const bool waits = parts_ == nullptr
                         ? stage_ != Stage::kNew
                         : parts_->subscriber.is_busy() || parts_->publisher.is_busy();
  waits ? client_.Pause(Wait::kStore) : client_.GoOn(Wait::kStore);
}

mqtt::Fault MqttClient::OnDisconnect(const mqtt::Packet& packet) {
  mqtt::Disconnect disconnect;
  if (const mqtt::Fault fault = Decode(packet, version_, disconnect)) return fault;
  if (disconnect.session_expiry_s) {
    uint32_t& expiry_s = session_->record().expiry_s;
    if (expiry_s == 0 && *disconnect.session_expiry_s != 0)
      return {Reason::kProtocolError, "a session expiry after a CONNECT without one"};
    expiry_s = *disconnect.session_expiry_s;
  }
  sends_will_ = disconnect.wants_will;
  client_.Close(CloseReason::kClientClosed);
  return {};
}

// Its last packets may be waiting behind a SUBSCRIBE, and a DISCONNECT among them.
void MqttClient::OnTakeover() {
  constexpr uint64_t kFinishMs = 500;
  if (parts_ == nullptr || (!client_.paused() && input_.unread().empty() && !has_queued()))
    return CloseForTakeover();
  if (!std::exchange(is_taken_over_, true)) client_.context().timers.Arm(timer_, kFinishMs);
}

void MqttClient::CloseForTakeover() {
  if (client_.closing()) return;
  client_.context().stats.mqtt_takeovers.Add();
  client_.Log(LogLevel::kWarning,
              (session_->is_lost()
                   ? "Closing because its session was resumed or given up elsewhere while this "
                     "server was cut off: "
                   : "Closing because a remote connection has started with the same client ID: ") +
                  base::GoQuote(client_.identity().mqtt_client()));
  client_.Close(CloseReason::kDuplicateClientId);
}

void MqttClient::Refuse(const mqtt::Fault& fault) {
  if (client_.closing()) return;
  refusal_ = fault.reason;
  client_.Log(LogLevel::kError, fault.text);
  client_.Close(CloseReasonFor(fault.reason));
}

void MqttClient::End() {
  using Leaving = MqttService::Leaving;
  ShardContext& context = client_.context();
  const Leaving leaving = context.mqtt->leaving();
  const bool is_connected = stage_ == Stage::kConnected;
  const Reason reason =
      refusal_ != Reason::kSuccess
          ? refusal_
          : ReasonForClose(client_.close_reason(), is_connected, leaving == Leaving::kLameDuck);
  if (reason != Reason::kSuccess && knows_version_) {
    std::string last;
    if (!is_connected) last = mqtt::EncodeConnack(version_, reason);
    if (is_connected && version_ == mqtt::Version::k5) last = mqtt::EncodeDisconnect(reason);
    if (last.size() <= packet_bytes_max_) Send(last);
  }
  if (!is_connected && stage_ != Stage::kNew) context.stats.mqtt_refused_connects.Add();
  context.stats.mqtt_connections.Subtract();
  timer_.Disarm();
  AwaitRoom(false);
  parts_.reset();
  if (session_ == nullptr) return;
  const bool is_for_upgrade =
      leaving == Leaving::kUpgrade && client_.close_reason() == CloseReason::kServerShutdown;
  std::exchange(session_, nullptr)
      ->End(!sends_will_ || !is_connected ? MqttSession::Ending::kWithoutWill
            : is_for_upgrade              ? MqttSession::Ending::kForUpgrade
                                          : MqttSession::Ending::kWithWill);
}

void MqttClient::ArmKeepAlive() {
  base::TimerWheel& timers = client_.context().timers;
  if (keep_alive_s_ == 0) return;
  const uint64_t due_ms = last_input_ms_ + uint64_t{keep_alive_s_} * 1500;
  timers.Arm(timer_, due_ms - std::min(due_ms, timers.now()));
}

void MqttClient::OnTimer() {
  if (client_.closing()) return;
  if (stage_ == Stage::kNew) return client_.CloseForAuthenticationTimeout();
  if (is_taken_over_) return CloseForTakeover();
  const uint64_t now = client_.context().timers.now();
  if (client_.paused()) last_input_ms_ = now;  // the silence is the server's
  if (now < last_input_ms_ + uint64_t{keep_alive_s_} * 1500) return ArmKeepAlive();
  client_.context().stats.stale_connections.Add();
  client_.Close(CloseReason::kStaleConnection);
}

void MqttClient::Export(handover::Writer& out) {
  const handover::Writer::Group group(out);
  out.Enum(stage_);
  out.Enum(version_);
  for (const bool flag : {is_over_limit_, knows_version_, is_bridge_, is_taken_over_})
    out.Flag(flag);
  out.Number(keep_alive_s_);
  out.Number(receive_maximum_);
  out.Number(packet_bytes_max_);
  out.Number(client_.context().timers.now() - last_input_ms_);
  out.Text(connect_);
  // Release 0.2.0 takes over only the first packet of a request, and reads the others again.
  const std::string_view joined = parts_ == nullptr ? "" : parts_->subscriber.joined();
  {
    const handover::Writer::Group input(out);
    if (!joined.empty()) out.Text(joined);
    if (has_queued()) out.Text(parts_->subscriber.queued());
    if (!input_.parser().unfinished().empty()) out.Text(input_.parser().unfinished());
    input_.unread().Export(out);
  }
  out.Flag(!joined.empty());
}

void MqttClient::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  stage_ = fields.Enum(Stage::kConnected);
  version_ = fields.Enum(mqtt::Version::k5);
  for (bool* flag : {&is_over_limit_, &knows_version_, &is_bridge_, &is_taken_over_})
    *flag = fields.Flag();
  keep_alive_s_ = fields.As<uint16_t>();
  receive_maximum_ = fields.As<uint16_t>();
  packet_bytes_max_ = fields.As<uint32_t>();
  const uint64_t now = client_.context().timers.now();
  last_input_ms_ = now - std::min(now, fields.Number());
  connect_ = fields.Text();
  handover::Reader input = fields.Group();
  if (fields.Flag()) input.Text();  // the subscriber has these packets
  input_.unread().Import(input);
  const bool needs_connect = stage_ == Stage::kLoggingIn || stage_ == Stage::kOpening;
  if (version_ < mqtt::Version::k31 || (needs_connect && ConnectIn(connect_).version != version_) ||
      (stage_ != Stage::kNew && client_.identity().mqtt_client().empty())) {
    stage_ = Stage::kNew;
    fields.Fail("an MQTT client is invalid");
  }
  UpdatePause();
}

void MqttClient::ExportSession(handover::Writer& out) const {
  if (parts_ == nullptr) return;
  parts_->publisher.Export(out);
  parts_->subscriber.Export(out);
}

void MqttClient::ImportSession(MqttSession& session, handover::Reader& in) {
  session_ = &session;
  hash_ = session.hash();
  if (stage_ == Stage::kConnected) {
    parts_ = std::make_unique<Parts>(*this);
    parts_->publisher.Import(in);
    parts_->subscriber.Import(in);
    parts_->publisher.set_marks_origin(parts_->subscriber.has_no_local());
  }
  if (!in.ok() || session.is_connected() != (stage_ == Stage::kConnected))
    refusal_ = Reason::kUnspecified;
}

void MqttClient::OnTakenOver() {
  if (client_.closing()) return;
  if (awaits_session() || refusal_ != Reason::kSuccess) {
    sends_will_ = false;
    return Refuse({Reason::kUnspecified, "The session could not be restored after the upgrade"});
  }
  StartClock();
  if (parts_ == nullptr) return;
  is_taken_over_ ? client_.context().timers.Arm(timer_, 1) : ArmKeepAlive();
  parts_->subscriber.OnTakenOver();
  parts_->publisher.OnStoreProgress();
}

}  // namespace martlet::session
