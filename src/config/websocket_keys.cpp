// The keys of the block websocket.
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
     "TLS; a reload cannot turn it on or off",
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

}  // namespace martlet::config
