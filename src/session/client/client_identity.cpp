#include "session/client/client_identity.h"

#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "session/exported_tls.h"

namespace martlet::session {
namespace {

// What identifies the user, as the monitor shows it. Source: reference getRawAuthUser.
std::string UserOf(const proto::ConnectInfo& info) {
  // A client may send its seed by mistake. No public key begins like one.
  if (!info.nkey.empty()) return info.nkey.starts_with('S') ? "[REDACTED]" : info.nkey;
  if (!info.user.empty()) return info.user;
  return info.auth_token.empty() ? "" : "[REDACTED]";
}

// Account and user as the log shows them, when any credentials came.
std::string LabelOf(const proto::ConnectInfo& info, std::string_view account) {
  std::string label(account);
  if (!info.nkey.empty()) return label + "/nkey:" + info.nkey;
  if (!info.user.empty()) return label + "/user:" + info.user;
  if (!info.auth_token.empty()) return label + "/token";
  return {};
}

// A length is the sum of its bytes, up to the first one below this.
constexpr uint8_t kLengthGoesOn = 255;

void PackWord(std::string_view word, std::string& packed) {
  packed.append(word.size() / kLengthGoesOn, static_cast<char>(kLengthGoesOn));
  packed += static_cast<char>(word.size() % kLengthGoesOn);
  packed += word;
}

std::string_view UnpackWord(const char*& at) {
  size_t bytes = 0;
  for (uint8_t part = kLengthGoesOn; part == kLengthGoesOn; bytes += part) {
    part = static_cast<uint8_t>(*at++);
  }
  return {std::exchange(at, at + bytes), bytes};
}

}  // namespace

ClientIdentity::ClientIdentity(uint64_t id, Peer peer, ListenerId listener)
    : id_(id), peer_(std::move(peer)), listener_(listener) {}

void ClientIdentity::Learn(const proto::ConnectInfo& info, std::string_view account,
                           std::string_view jwt_key) {
  if (tls_ != nullptr) tls_->chain = std::vector<std::string>();  // only the login needs it
  const std::string user = jwt_key.empty() ? UserOf(info) : std::string(jwt_key);
  const std::string label =
      jwt_key.empty() ? LabelOf(info, account) : std::string(account) + "/jwt:" + user;
  Learn(Words{info.version, info.lang, info.name, label, user});
}

void ClientIdentity::Learn(const Words& words) {
  if (words.version.empty() && words.lang.empty() && words.name.empty() && words.label.empty())
    return;
  Pack(mqtt_client(), words);
}

void ClientIdentity::SetMqttClient(std::string_view id, int version) {
  mqtt_version_ = static_cast<uint8_t>(version);
  Pack(id, words());
}

void ClientIdentity::Pack(std::string_view mqtt_client, const Words& words) {
  std::string packed;
  if (is_mqtt()) PackWord(mqtt_client, packed);
  for (const std::string_view word :
       {words.version, words.lang, words.name, words.label, words.user}) {
    PackWord(word, packed);
  }
  words_ = std::make_unique<char[]>(packed.size());
  packed.copy(words_.get(), packed.size());
}

ClientIdentity::Words ClientIdentity::words() const {
  const char* at = words_.get();
  if (at == nullptr) return {};
  if (is_mqtt()) UnpackWord(at);
  return {UnpackWord(at), UnpackWord(at), UnpackWord(at), UnpackWord(at), UnpackWord(at)};
}

std::string_view ClientIdentity::mqtt_client() const {
  const char* at = words_.get();
  return at != nullptr && is_mqtt() ? UnpackWord(at) : std::string_view();
}

std::string_view ClientIdentity::type() const {
  if (is_mqtt()) return "mqtt";
  return websocket_ == nullptr ? "nats" : "websocket";
}

std::string ClientIdentity::PeerText() const {
  return process() != nullptr ? process()->text() : base::JoinHostPort(peer_.ip, peer_.port);
}

std::string ClientIdentity::LogLine(std::string_view text) const {
  std::string line;
  if (websocket_ != nullptr && !websocket_->forwarded_for.empty()) {
    line = websocket_->forwarded_for + "/";
  }
  line += PeerText();
  if (is_link_) {
    line += (websocket_ == nullptr ? " - lid:" : " - lid_ws:") + std::to_string(id_) + " - ";
    return line.append(text);
  }
  if (is_mqtt()) {
    line += (websocket_ == nullptr ? " - mid:" : " - mid_ws:") + std::to_string(id_) + " - ";
    if (mqtt_version_ != 0) line += base::GoQuote(mqtt_client()) + " - ";
    return line.append(text);
  }
  line += (websocket_ == nullptr ? " - cid:" : " - wid:") + std::to_string(id_) + " - ";
  const Words said = words();
  std::string client = said.version.empty() ? "" : "v" + std::string(said.version);
  for (const std::string_view part : {said.lang, said.name}) {
    if (part.empty()) continue;
    if (!client.empty()) client += ':';
    client += part;
  }
  if (!client.empty()) line += base::GoQuote(client) + " - ";
  if (!said.label.empty()) line += base::GoQuote(said.label) + " - ";
  line += text;
  return line;
}

void ClientIdentity::ExportTransport(handover::Writer& out) const {
  out.Flag(websocket_ != nullptr);
  if (websocket_ != nullptr) {
    const handover::Writer::Group group(out);
    for (const std::string* text : {&websocket_->forwarded_for, &websocket_->user,
                                    &websocket_->password, &websocket_->token, &websocket_->jwt}) {
      out.Text(*text);
    }
    out.Flag(websocket_->compresses);
  }
  out.Flag(tls_ != nullptr);
  if (tls_ != nullptr) ExportTlsFacts(*tls_, out);
  if (!is_mqtt()) return;
  out.Text(mqtt_client());
  out.Number(mqtt_version_);
}

void ClientIdentity::ImportTransport(handover::Reader& in) {
  if (in.Flag()) {
    handover::Reader fields = in.Group();
    proto::WebsocketClient client;
    for (std::string* text :
         {&client.forwarded_for, &client.user, &client.password, &client.token, &client.jwt}) {
      *text = fields.Text();
    }
    client.compresses = fields.Flag();
    Learn(std::move(client));
  }
  if (in.Flag()) Learn(ImportTlsFacts(in.Group()));
  if (!is_mqtt()) return;
  const std::string_view id = in.Text();
  SetMqttClient(id, static_cast<int>(in.Number(5)));
}

}  // namespace martlet::session
