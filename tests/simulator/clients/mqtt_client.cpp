#include "clients/mqtt_client.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>

#include "base/varint.h"
#include "os/trace.h"

namespace martlet::simulator {
namespace {

// First bytes of packets.
constexpr unsigned kConnect = 0x10;
constexpr unsigned kConnack = 0x20;
constexpr unsigned kPublish = 0x30;
constexpr unsigned kPuback = 0x40;
constexpr unsigned kPubrec = 0x50;
constexpr unsigned kPubrel = 0x62;
constexpr unsigned kPubcomp = 0x70;
constexpr unsigned kSubscribe = 0x82;
constexpr unsigned kSuback = 0x90;
constexpr unsigned kPingreq = 0xC0;
constexpr unsigned kPingresp = 0xD0;
constexpr unsigned kDisconnect = 0xE0;
constexpr unsigned kDuplicate = 0x08;

std::string TwoBytes(size_t number) {
  return {static_cast<char>(number >> 8U), static_cast<char>(number)};
}

std::string Sized(const std::string& text) { return TwoBytes(text.size()) + text; }

}  // namespace

MqttClient::MqttClient(World& world, Chance& chance, const std::string& id, Handler handler,
                       std::string will)
    : world_(world),
      chance_(chance.Fork()),
      id_(id),
      handler_(std::move(handler)),
      will_(std::move(will)),
      connection_(world, id) {
  Reconnect();
}

std::string MqttClient::NextPacketId() { return TwoBytes(packets_++ % 100U + 1); }

void MqttClient::Send(unsigned header, const std::string& body) {
  connection_.output += static_cast<char>(header);
  base::AppendUvarint(body.size(), connection_.output);
  connection_.output += body;
}

bool MqttClient::ReadPacket() {
  std::string& input = connection_.input;
  if (input.empty()) return false;
  std::string_view rest = std::string_view(input).substr(1);
  uint64_t bytes = 0;
  if (!base::TakeUvarint(rest, bytes) || rest.size() < bytes) return false;
  last_type_ = static_cast<uint8_t>(input[0]);
  last_body_ = rest.substr(0, bytes);
  input.erase(0, input.size() - rest.size() + bytes);
  if ((last_type_ & 0xF0U) == kPublish) OnPublish(last_type_ >> 1U & 3U, last_body_);
  if (last_type_ == kPubrel) {
    Trace(Label(), absl::StrCat("PUBREL ", absl::BytesToHexString(last_body_)));
    unreleased_.erase(last_body_);
    Send(kPubcomp, last_body_);
  }
  return true;
}

void MqttClient::OnPublish(unsigned qos, const std::string& body) {
  if (qos == 0) Fail("a message loses its QoS", Label());
  const size_t id_at = 2U + static_cast<uint8_t>(body.at(1));
  const std::string packet = body.substr(id_at, 2);
  const size_t properties = is_version_5_ ? 1U + static_cast<uint8_t>(body.at(id_at + 2)) : 0;
  const std::string payload = body.substr(id_at + 2 + properties);
  Trace(Label(), absl::StrCat("PUBLISH ", absl::BytesToHexString(packet), " ", payload));
  Send(qos == 1 ? kPuback : kPubrec, packet);
  if (qos == 1 || unreleased_.insert(packet).second) handler_(payload);
}

bool MqttClient::Await(unsigned type, const std::string& prefix, Time time) {
  const Time deadline = Now() + time;
  do {
    while (ReadPacket()) {
      if (last_type_ == type && last_body_.starts_with(prefix)) return true;
    }
  } while (connection_.Exchange(deadline));
  if (!connection_.is_open() && world_.IsCalmSince(asked_at_)) Fail("a connection closes", Label());
  return false;
}

bool MqttClient::Ask(unsigned header, const std::string& body, unsigned answer,
                     const std::string& prefix) {
  asked_at_ = Now();
  Send(header, body);
  if (Await(answer, prefix, kTimeout)) return true;
  const std::string text = absl::StrCat("MQTT packet ", header >> 4U);
  if (world_.IsCalmSince(asked_at_)) Fail("no answer", Label() + " " + text);
  Trace(Label(), "no answer to " + text);
  return false;
}

void MqttClient::Reconnect() {
  // A login, and perhaps a will with QoS 1.
  const char* const flags = will_.empty() ? "\xC0" : "\xCC";
  const char* const never_expires = is_version_5_ ? "\x05\x11\xFF\xFF\xFF\xFF" : "";
  const std::string body = Sized("MQTT") + (is_version_5_ ? '\x05' : '\x04') + flags +
                           TwoBytes(60) + never_expires + Sized(id_) +
                           (will_.empty() ? "" : Properties() + Sized(kWillTopic) + Sized(will_)) +
                           Sized("app") + Sized(world_.deployment.accounts.Password("app"));
  for (;; Sleep(100 * kMillisecond)) {
    connection_.Open(world_.PickNode(chance_, world_.deployment.PickStores(chance_)), kMqttPort);
    if (!Ask(kConnect, body, kConnack, "")) continue;
    if (last_body_.at(1) == 0) break;
    // docs/internals/mqtt.md: "Two connections in the same millisecond close each other".
    if (world_.IsCalmSince(asked_at_) && asked_at_ >= connected_at_ + kMillisecond)
      Fail("a device is refused", Label());
  }
  connected_at_ = Now();
  Trace(Label(), "has connected");
  if (has_subscribed_ && last_body_[0] == 0) Fail("a session is lost", Label());
}

void MqttClient::Disconnect() {
  Send(kDisconnect, "");
  connection_.Exchange(Now());
  connection_.Close();
}

void MqttClient::Subscribe(const std::string& filter, unsigned qos) {
  const std::string packet = NextPacketId() + Properties();
  const auto granted = static_cast<char>(qos);
  while (!Ask(kSubscribe, packet + Sized(filter) + granted, kSuback, packet + granted)) Reconnect();
  has_subscribed_ = true;
}

// By the reason code of the last ack, which only version 5 has.
bool MqttClient::IsAccepted() const {
  if (last_body_.size() == 2 || static_cast<uint8_t>(last_body_[2]) < 0x80) return true;
  if (world_.IsCalmSince(asked_at_)) Fail("a publish is refused", Label());
  return false;
}

void MqttClient::Publish(const std::string& topic, const std::string& payload, unsigned qos,
                         bool retains) {
  const std::string packet = NextPacketId();
  const std::string body = Sized(topic) + packet + Properties() + payload;
  for (unsigned header = kPublish | qos << 1U | (retains ? 1U : 0U);
       !Ask(header, body, qos == 1 ? kPuback : kPubrec, packet) || !IsAccepted();
       header |= kDuplicate)
    Reconnect();
  while (qos == 2 && !Ask(kPubrel, packet, kPubcomp, packet)) Reconnect();
  Trace(Label(), "has published " + payload);
}

void MqttClient::Idle(Time time) {
  Await(0, "", time);
  if (!connection_.is_open() || (Now() > asked_at_ + kTimeout && !Ask(kPingreq, "", kPingresp, "")))
    Reconnect();
}

}  // namespace martlet::simulator
