// The keys of the blocks websocket and mqtt.
#include "base/go_parse.h"
#include "base/go_text.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/reading.h"
#include "config/show.h"

namespace martlet::config {
namespace {

void ReadHandshakeTimeout(const Entry& entry, Websocket& out) {
  if (const int64_t* seconds = entry.value.As<int64_t>()) {
    out.handshake_timeout = std::chrono::seconds(*seconds);
  } else if (entry.value.As<std::string>() != nullptr) {
    if (const auto timeout = entry.DurationText("")) out.handshake_timeout = *timeout;
  } else {
    entry.Error("error parsing handshake timeout: unsupported type " +
                std::string(entry.value.type_name()));
  }
}

void ReadHeaders(const Entry& entry, Websocket& out) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error parsing headers: unsupported type " +
                       std::string(entry.value.type_name()));
  }
  for (const Map::Entry& pair : map->entries()) {
    if (const std::string* text = pair.value.As<std::string>()) {
      out.headers[pair.key] = *text;
    } else {
      entry.reading.problems.Error(pair.value.where, "error parsing header key " + pair.key +
                                                         ": unsupported type " +
                                                         std::string(pair.value.type_name()));
    }
  }
}

// clang-format off
constexpr Key<Websocket> kWebsocketKeys[] = {
    {{"listen"}, "host:port or port", "", kRestart, &ReadListen<&Websocket::listen>,
     "Address; sets host and port"},
    {{"host", "net"}, "string", "0.0.0.0", kRestart, &ReadHost<&Websocket::listen>, "Address",
     {671, "Websocket", &show::In<&Options::websocket, &WebsocketOptions::host>}},
    {{"port"}, "integer", "0", kRestart, &ReadPort<&Websocket::listen>,
     "Port; -1: any free one",
     {672, "Websocket", &show::In<&Options::websocket, &WebsocketOptions::port>}},
    {{"advertise"}, "host:port", "", kRestart, &Read<&Websocket::advertise>,
     "Address announced to clients"},
    {{"no_tls"}, "boolean", "false", kRestart, &Read<&Websocket::no_tls>,
     "Serve without TLS; required without a tls block"},
    {{"tls"}, "map", "", Reload::kHot,
     [](const Entry& entry, Websocket& out) {
       Tls tls;
       if (ReadTls(entry, true, tls)) out.tls = std::move(tls);
     },
     "TLS; a reload cannot turn it on or off, or change pinned_certs",
     {673, "Websocket", &show::WebsocketTls, ""}},
    {{"same_origin"}, "boolean", "false", kRestart, &Read<&Websocket::same_origin>,
     "Accept only pages of the same origin"},
    {{"allowed_origins", "allowed_origin", "allow_origins", "allow_origin", "origins", "origin"},
     "string or array", "all", kRestart,
     [](const Entry& entry, Websocket& out) {
       out.allowed_origins = entry.Strings("allowed origins");
     },
     "Origins of pages that may connect"},
    {{"handshake_timeout"}, "seconds or duration", "", kRestart, &ReadHandshakeTimeout,
     "Time for the handshake"},
    {{"compression", "compress"}, "boolean", "false", kRestart, &Read<&Websocket::compression>,
     "Accept compressed messages"},
    {{"authorization", "authentication"}, "map", "", kRestart,
     [](const Entry& entry, Websocket& out) {
       ReadSimpleAuthorization(entry, out.authorization);
     },
     "User, password, token and timeout for WebSocket clients"},
    {{"jwt_cookie"}, "string", "", kRestart, &Read<&Websocket::jwt_cookie>,
     "Cookie with a user's JWT"},
    {{"user_cookie"}, "string", "", kRestart, &Read<&Websocket::user_cookie>,
     "Cookie with a user's name"},
    {{"pass_cookie"}, "string", "", kRestart, &Read<&Websocket::password_cookie>,
     "Cookie with a password"},
    {{"token_cookie"}, "string", "", kRestart, &Read<&Websocket::token_cookie>,
     "Cookie with a token"},
    {{"no_auth_user"}, "string", "", kRestart, &Read<&Websocket::no_auth_user>,
     "User assigned to clients without credentials"},
    {{"headers"}, "map of strings", "", kRestart, &ReadHeaders, "Headers of the response"},
    {{"ping_interval"}, "duration", "as for clients", kRestart,
     &ReadDuration<&Websocket::ping_interval>,
     "Time between PINGs to an idle client"},
};

struct Mqtt {
  Listen listen;
  std::string text;
  bool truth = false;
  int64_t number = 0;
};

template <const std::string_view& kField>
void CheckDuration(const Entry& entry, Mqtt&) {
  (void)entry.Duration(kField);
}
constexpr std::string_view kAckWait = "ack_wait";
constexpr std::string_view kApiTimeout = "js_api_timeout";
constexpr std::string_view kInactive = "consumer_inactive_threshold";

void CheckMaxAckPending(const Entry& entry, Mqtt&) {
  const int64_t* count = entry.Integer();
  if (count != nullptr && (*count < 0 || *count > 0xFFFF)) {
    entry.Error("invalid value " + std::to_string(*count) + ", should in [0..65535] range");
  }
}

constexpr Key<Mqtt> kMqttKeys[] = {
    {{"listen"}, "host:port or port", "", kRestart, &ReadListen<&Mqtt::listen>, ""},
    {{"host", "net"}, "string", "", kRestart, &ReadHost<&Mqtt::listen>, ""},
    {{"port"}, "integer", "", kRestart, &ReadPort<&Mqtt::listen>, ""},
    {{"tls"}, "map", "", kRestart,
     [](const Entry& entry, Mqtt&) {
       Tls tls;
       ReadTls(entry, true, tls);
     },
     ""},
    {{"authorization", "authentication"}, "map", "", kRestart,
     [](const Entry& entry, Mqtt&) {
       Authorization unused;
       ReadSimpleAuthorization(entry, unused);
     },
     ""},
    {{"no_auth_user"}, "string", "", kRestart, &Read<&Mqtt::text>, ""},
    {{"ack_wait", "ackwait"}, "duration", "", kRestart, &CheckDuration<kAckWait>, ""},
    {{"js_api_timeout", "api_timeout"}, "duration", "", kRestart, &CheckDuration<kApiTimeout>, ""},
    {{"max_ack_pending", "max_pending", "max_inflight"}, "integer", "", kRestart,
     &CheckMaxAckPending, ""},
    {{"js_domain"}, "string", "", kRestart, &Read<&Mqtt::text>, ""},
    {{"stream_replicas"}, "integer", "", kRestart, &Read<&Mqtt::number>, ""},
    {{"consumer_replicas"}, "integer", "", kRestart,
     [](const Entry& entry, Mqtt&) {
       entry.WarnOfUse("consumer replicas setting ignored in this server version");
     },
     ""},
    {{"consumer_memory_storage"}, "boolean", "", kRestart, &Read<&Mqtt::truth>, ""},
    {{"consumer_inactive_threshold", "consumer_auto_cleanup"}, "duration", "", kRestart,
     &CheckDuration<kInactive>, ""},
    {{"reject_qos2_publish"}, "boolean", "", kRestart, &Read<&Mqtt::truth>, ""},
    {{"downgrade_qos2_subscribe"}, "boolean", "", kRestart, &Read<&Mqtt::truth>, ""},
};
// clang-format on

}  // namespace

std::span<const Key<Websocket>> WebsocketKeys() { return kWebsocketKeys; }

void ReadWebsocket(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Expected websocket to be a map, got " +
                       std::string(entry.value.type_name()));
  }
  config.websocket.given = true;
  const size_t needs = config.needs.size();
  ReadBlock<Websocket>(kWebsocketKeys, *map, config.websocket, entry.reading);
  const bool is_on = config.websocket.listen.port != 0;
  if (!is_on) entry.BlockNeeds({}, false, needs);
}

WebsocketOptions WebsocketOf(const Config& config) {
  const Websocket& from = config.websocket;
  WebsocketOptions options;
  if (!from.listen.host.empty()) options.host = from.listen.host;
  options.port = static_cast<int>(from.listen.port);
  options.advertise = from.advertise;
  options.same_origin = from.same_origin;
  options.allowed_origins = from.allowed_origins;
  options.compression = from.compression;
  options.headers = from.headers;
  options.handshake_timeout = from.handshake_timeout;
  options.ping_interval = from.ping_interval;
  options.user = from.authorization.user;
  options.password = from.authorization.password;
  options.token = from.authorization.token;
  options.auth_timeout = DurationOf(from.authorization.timeout_seconds);
  options.no_auth_user = from.no_auth_user;
  options.user_cookie = from.user_cookie;
  options.password_cookie = from.password_cookie;
  options.token_cookie = from.token_cookie;
  options.tls = TlsOf(from.tls);
  options.jwt_cookie = from.jwt_cookie;
  return options;
}

void ReadMqtt(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Expected mqtt to be a map, got " + std::string(entry.value.type_name()));
  }
  const size_t needs = config.needs.size();
  Mqtt mqtt;
  ReadBlock<Mqtt>(kMqttKeys, *map, mqtt, entry.reading);
  entry.BlockNeeds("MQTT", mqtt.listen.port != 0, needs);
}

}  // namespace martlet::config
