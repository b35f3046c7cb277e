#include "session/listener_table.h"

#include <algorithm>
#include <set>

#include "base/go_text.h"
#include "base/net_address.h"
#include "leaf/handshake/access.h"

namespace martlet::session {
namespace {

std::string HostAndPort(const ListenerAddress& address) {
  return base::JoinHostPort(address.host, std::max(address.port, 0));
}

// Source: docs/internals/spec/tls-and-websocket.md section 1.2.
void AdaptForClientPort(const Options& options, const Listeners& listeners, ListenerTerms& terms) {
  const TlsOptions& tls = options.tls;
  const bool only_first = tls.handshake_first && tls.first_fallback.count() == 0;
  terms.info.tls_required = tls.enabled && (!options.allow_non_tls || only_first);
  terms.info.tls_available = tls.enabled && options.allow_non_tls;
  terms.info.tls_verify = tls.enabled && tls.verify;
  terms.tls = listeners.tls;
  terms.proxy_protocol = options.proxy_protocol;
}

// What a port's block says of users counts instead of what others are asked for.
template <class Block>
void UseOwnLogin(const Block& own, ListenerTerms& terms) {
  if (!own.user.empty() || !own.token.empty()) {
    terms.access.user = own.user;
    terms.access.password = own.password;
    terms.access.token = own.token;
  }
  if (!own.no_auth_user.empty()) terms.access.no_auth_user = own.no_auth_user;
  if (own.auth_timeout.count() > 0) terms.auth_timeout = own.auth_timeout;
}

void AdaptForWebsocket(const Options& options, const Listeners& listeners, ListenerTerms& terms) {
  const WebsocketOptions& websocket = options.websocket;
  UseOwnLogin(websocket, terms);
  if (websocket.ping_interval.count() > 0) terms.ping_interval = websocket.ping_interval;
  terms.tls = listeners.websocket_tls;
  proto::ServerInfo& info = terms.info;
  info.host = websocket.host;
  info.port = listeners.ports[ListenerId::kWebsocket];
  info.connect_urls = listeners.websocket_urls;
  info.tls_required = info.tls_available = terms.tls != nullptr;
  info.tls_verify = options.tls.enabled && options.tls.verify;  // of the other port, as there
  terms.own_urls = WebsocketUrls(options, info.port);
}

// Whether certificates take part in deciding who may use the client port.
bool ChecksCertificates(const Options& options) {
  const std::vector<std::string>& mapped = options.access.certificate_types;
  return options.tls.verify || !options.tls.pinned_certs.empty() ||
         std::find(mapped.begin(), mapped.end(), kStandardConnection) != mapped.end();
}

// Nobody can listen in on this socket, so it does without TLS that only encrypts. It must not be a
// way around certificates, though.
void AdaptForUnixSocket(const Options& options, const Listeners& listeners, ListenerTerms& terms) {
  if (ChecksCertificates(options)) {
    AdaptForClientPort(options, listeners, terms);
  } else {
    terms.info.tls_required = terms.info.tls_available = terms.info.tls_verify = false;
  }
  terms.proxy_protocol = false;  // the kernel tells who the peer is
}

// A link over WebSocket is told the same as one on the leaf port.
void AdaptForLeaves(const Options& options, const Listeners& listeners, ListenerTerms& terms) {
  using std::chrono::seconds;
  const LeafOptions& leaves = options.leafnodes;
  terms.auth_timeout = leaves.tls.enabled ? leaves.tls.timeout + seconds(1) : seconds(2);
  if (leaves.auth_timeout.count() > 0) terms.auth_timeout = leaves.auth_timeout;
  if (leaves.ping_interval.count() > 0) terms.ping_interval = leaves.ping_interval;
  terms.access = leaf::AccessOfLinks(options);
  terms.tls = listeners.leaf_tls;
  proto::ServerInfo& info = terms.info;
  SetLeafAddress(options, listeners.ports[ListenerId::kLeaves], info);
  info.connect_urls.clear();
  info.tls_required = leaves.tls.enabled;
  info.tls_available = false;
  info.tls_verify = leaves.tls.enabled && leaves.tls.verify;
  terms.own_urls.clear();
}

void AdaptForLeafWebsocket(const Options& options, const Listeners& listeners,
                           ListenerTerms& terms) {
  AdaptForLeaves(options, listeners, terms);
  terms.access = leaf::AccessOfLinks(options, /*over_websocket=*/true);
  terms.tls = listeners.websocket_tls;
}

// MQTT has no INFO: `terms.info` only records whether TLS is required.
void AdaptForMqtt(const Options& options, const Listeners& listeners, ListenerTerms& terms) {
  UseOwnLogin(options.mqtt, terms);
  terms.tls = listeners.mqtt_tls;
  terms.info.tls_required = terms.tls != nullptr && !options.allow_non_tls;
}

// The login is that of the MQTT port, so that WebSocket is no way around its verify_and_map.
void AdaptForMqttWebsocket(const Options& options, const Listeners& listeners,
                           ListenerTerms& terms) {
  UseOwnLogin(options.mqtt, terms);
  terms.tls = listeners.websocket_tls;
  terms.info.tls_required = terms.tls != nullptr;
  std::vector<std::string>& mapped = terms.access.certificate_types;
  if (std::ranges::count(mapped, "MQTT") != 0) mapped.emplace_back("MQTT_WS");
}

// A name that the leaf port takes from a certificate is no secret, so it is no login elsewhere.
void ProtectLeafCertificateUsers(const LeafOptions& leaves, ListenerTerms& terms) {
  if (leaves.port == 0 || !leaves.map_certificates) return;
  std::vector<std::string>& mapped = terms.access.certificate_types;
  if (std::ranges::count(mapped, terms.connection_type) != 0) return;
  if (leaves.users.empty()) {
    mapped.insert(mapped.end(), {"LEAFNODE", "LEAFNODE_WS"});
    return;
  }
  // The port has its own list, whose names files often repeat in the accounts.
  std::set<std::string_view> names;
  for (const UserOptions& user : leaves.users) names.insert(user.name);
  for (UserOptions& user : terms.access.users) {
    if (user.nkey.empty() && user.password.empty() && user.name != terms.access.no_auth_user &&
        names.contains(user.name)) {
      user.connection_types = {"LEAFNODE"};
    }
  }
}

constexpr std::array<ListenerRow, kListenerCount> kListenerRows = {{
    {.id = ListenerId::kClients,
     .family = ListenerRow::Family::kTcp,
     .address = [](const Options& options) -> std::optional<ListenerAddress> {
       return ListenerAddress{.host = options.host, .port = options.port};
     },
     .protocol = ListenerRow::Protocol::kNats,
     .connection_type = kStandardConnection,
     .adapt = &AdaptForClientPort,
     .announce =
         [](const ListenerAddress& address, const ListenerSettings&, base::Log& log) {
           LOG_INFO(log, "Listening for client connections on %s", HostAndPort(address).c_str());
         },
     .failure =
         [](const ListenerAddress& address, const std::string& why) {
           return "Error listening on port: " + HostAndPort(address) + ", " + base::GoQuote(why);
         }},

    {.id = ListenerId::kLeaves,
     .family = ListenerRow::Family::kTcp,
     .address = [](const Options& options) -> std::optional<ListenerAddress> {
       const LeafOptions& leaves = options.leafnodes;
       if (leaves.port == 0) return std::nullopt;
       return ListenerAddress{
           .host = leaves.host, .port = leaves.port, .is_advertised = !leaves.advertise.empty()};
     },
     .protocol = ListenerRow::Protocol::kLeaf,
     .connection_type = "LEAFNODE",
     .adapt = &AdaptForLeaves,
     .announce =
         [](const ListenerAddress& address, const ListenerSettings& settings, base::Log& log) {
           LOG_INFO(log, "Listening for leafnode connections on %s", HostAndPort(address).c_str());
           if (!address.is_advertised) return;
           LOG_INFO(log, "Advertise address for leafnode is set to %s",
                    base::JoinHostPort(settings.info.host, settings.info.port).c_str());
         },
     .failure =
         [](const ListenerAddress& address, const std::string& why) {
           return "Error listening on leafnode port: " + std::to_string(address.port) + " - " + why;
         }},

    {.id = ListenerId::kWebsocket,
     .family = ListenerRow::Family::kTcp,
     .address = [](const Options& options) -> std::optional<ListenerAddress> {
       if (options.websocket.port == 0) return std::nullopt;
       return ListenerAddress{.host = options.websocket.host, .port = options.websocket.port};
     },
     .protocol = ListenerRow::Protocol::kNatsOverWebsocket,
     .connection_type = "WEBSOCKET",
     .adapt = &AdaptForWebsocket,
     .announce =
         [](const ListenerAddress& address, const ListenerSettings& settings, base::Log& log) {
           const bool tls = settings.tls != nullptr;
           LOG_INFO(log, "Listening for websocket clients on %s://%s", tls ? "wss" : "ws",
                    HostAndPort(address).c_str());
           if (!tls) LOG_WARN(log, "Websocket not configured with TLS. DO NOT USE IN PRODUCTION!");
         },
     .failure =
         [](const ListenerAddress&, const std::string& why) {
           return "Unable to listen for websocket connections: " + why;
         }},

    {.id = ListenerId::kUnixSocket,
     .family = ListenerRow::Family::kUnix,
     .address = [](const Options& options) -> std::optional<ListenerAddress> {
       if (options.unix_socket.path.empty()) return std::nullopt;
       return ListenerAddress{.path = options.unix_socket.path, .mode = options.unix_socket.mode};
     },
     .protocol = ListenerRow::Protocol::kNats,
     .connection_type = kStandardConnection,
     .adapt = &AdaptForUnixSocket,
     .announce =
         [](const ListenerAddress& address, const ListenerSettings& settings, base::Log& log) {
           LOG_INFO(log, "Listening for local clients on %s (mode %04o%s)", address.path.c_str(),
                    address.mode, settings.tls != nullptr ? ", TLS as on the client port" : "");
         },
     .failure =
         [](const ListenerAddress&, const std::string& why) {
           return "Unable to listen for local clients: " + why;
         }},

    {.id = ListenerId::kLeafWebsocket,
     .family = ListenerRow::Family::kTcp,
     .address = [](const Options&) -> std::optional<ListenerAddress> { return std::nullopt; },
     .protocol = ListenerRow::Protocol::kNatsOverWebsocket,
     .connection_type = "LEAFNODE_WS",
     .adapt = &AdaptForLeafWebsocket,
     .announce = nullptr,
     .failure = nullptr},

    {.id = ListenerId::kMqtt,
     .family = ListenerRow::Family::kTcp,
     .address = [](const Options& options) -> std::optional<ListenerAddress> {
       if (options.mqtt.port == 0) return std::nullopt;
       return ListenerAddress{.host = options.mqtt.host, .port = options.mqtt.port};
     },
     .protocol = ListenerRow::Protocol::kMqtt,
     .connection_type = "MQTT",
     .adapt = &AdaptForMqtt,
     .announce =
         [](const ListenerAddress& address, const ListenerSettings& settings, base::Log& log) {
           LOG_INFO(log, "Listening for MQTT clients on %s://%s",
                    settings.tls != nullptr ? "tls" : "mqtt", HostAndPort(address).c_str());
         },
     .failure =
         [](const ListenerAddress&, const std::string& why) {
           return "Unable to listen for MQTT connections: " + why;
         }},

    {.id = ListenerId::kMqttWebsocket,
     .family = ListenerRow::Family::kTcp,
     .address = [](const Options&) -> std::optional<ListenerAddress> { return std::nullopt; },
     .protocol = ListenerRow::Protocol::kMqtt,
     .connection_type = "MQTT_WS",
     .adapt = &AdaptForMqttWebsocket,
     .announce = nullptr,
     .failure = nullptr},
}};

constexpr bool RowsFollowIds() {
  for (size_t index = 0; index < kListenerCount; ++index) {
    if (static_cast<size_t>(kListenerRows[index].id) != index) return false;
  }
  return true;
}
static_assert(RowsFollowIds());

}  // namespace

std::string ListenerAddress::ErrorPrefix() const {
  return path.empty() ? "listen tcp " + HostAndPort(*this) : "listen unix " + path;
}

std::span<const ListenerRow, kListenerCount> ListenerTable() { return kListenerRows; }

bool IsServed(ListenerId id, const Options& options) {
  const auto listens = [&](ListenerId one) { return RowOf(one).address(options).has_value(); };
  const bool has_websocket = listens(ListenerId::kWebsocket);
  if (id == ListenerId::kLeafWebsocket) return has_websocket && listens(ListenerId::kLeaves);
  if (id == ListenerId::kMqttWebsocket) return has_websocket && listens(ListenerId::kMqtt);
  return listens(id);
}

ListenerTerms TermsOf(ListenerId id, const Options& options, const proto::ServerInfo& info,
                      const Listeners& listeners, const std::vector<std::string>& own_urls) {
  ListenerTerms terms = {.tls = nullptr,
                         .connection_type = RowOf(id).connection_type,
                         .access = options.access,
                         .auth_timeout = options.auth_timeout,
                         .ping_interval = options.ping_interval,
                         .info = info,
                         .own_urls = own_urls};
  RowOf(id).adapt(options, listeners, terms);
  ProtectLeafCertificateUsers(options.leafnodes, terms);
  return terms;
}

}  // namespace martlet::session
