// What every session of a server may know about it.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>

#include <martlet/options.h>

#include "auth/directory.h"
#include "proto/server_info.h"
#include "session/listener_id.h"
#include "transport/tls_context.h"

namespace martlet::session {

using TlsPointer = std::shared_ptr<const transport::TlsContext>;

/// The ordinary kind of connection in allowed_connection_types.
inline constexpr std::string_view kStandardConnection = "STANDARD";

/// The layers and the access of one listener, as its row decides them (listener_table.h).
struct ListenerTerms {
  TlsPointer tls;  // null: none
  bool proxy_protocol = false;
  std::string_view connection_type;
  AccessOptions access;
  std::chrono::nanoseconds auth_timeout{0};
  std::chrono::nanoseconds ping_interval{0};
  proto::ServerInfo info;
  std::vector<std::string> own_urls;  // those of info.connect_urls that lead to this server
};

/// Who may connect to one listener, and what they are told: its terms, prepared for sessions.
struct ListenerSettings {
  explicit ListenerSettings(const ListenerTerms& terms);

  const TlsPointer tls;
  const bool proxy_protocol;
  const std::chrono::nanoseconds auth_timeout;
  const std::chrono::nanoseconds ping_interval;
  const auth::Directory directory;
  const proto::ServerInfo info;              // without per-connection members
  const proto::InfoTemplate first_info;      // on accept
  const proto::InfoTemplate connect_info;    // behind the first PONG
  const proto::InfoTemplate lame_duck_info;  // with the addresses of other servers alone
};

/// For the links of one remote.
struct RemoteTls {
  TlsPointer hub;    // also without a block `tls`, because the hub may require TLS
  TlsPointer proxy;  // null: it has no https proxy
};

/// The ports that are bound, and what was read for them.
struct Listeners {
  PerListener<int> ports;  // 0: there is none
  TlsPointer tls;          // null: none
  TlsPointer websocket_tls;
  TlsPointer route_tls;
  TlsPointer monitor_tls;
  TlsPointer leaf_tls;
  TlsPointer mqtt_tls;
  std::vector<RemoteTls> remote_tls;  // as `leafnodes.remotes`
  /// The addresses of all servers, as announced to WebSocket clients, own ones first.
  std::vector<std::string> websocket_urls;
  /// The leaf ports of the other servers. ServerSettings puts that of this one in front.
  std::vector<std::string> leaf_urls;
  TlsPointer gateway_tls;                      // for the port, and for clusters learnt by gossip
  std::vector<TlsPointer> remote_gateway_tls;  // as `gateway.remotes`; null: without TLS
  std::shared_ptr<transport::OcspCache> ocsp_cache;  // of all these; a reload passes it on
};

/// Reads the certificates for all ports and remotes. Fails with a text in the reference's words,
/// and changes nothing then. Unless it `fetches`, it asks no OCSP responder.
absl::Status ReadCertificates(const Options& options, Listeners& listeners, bool fetches = true);

/// A snapshot of the server's settings and of the texts made from them. Never changes once built,
/// so all shards read the same one; a reload builds another. Its base is the client port.
struct ServerSettings : ListenerSettings {
  /// `own_urls`: see ListenerTerms.
  ServerSettings(const Options& options, const proto::ServerInfo& info,
                 const Listeners& listeners = {}, const std::vector<std::string>& own_urls = {});

  /// REQUIRES: the options ask for that listener. A reload cannot change which ones they ask for.
  const ListenerSettings& Of(ListenerId id) const {
    return id == ListenerId::kClients ? *this : *others_[id];
  }

  const Options options;
  const Listeners listeners;
  const uint32_t connect_line_bytes_max;  // 0: as for other control lines

 private:
  PerListener<std::shared_ptr<const ListenerSettings>> others_;
};

/// How clients reach this server: the host:port of its own INFO, or for a wildcard host one for
/// each address of the interfaces that is worth telling.
std::vector<std::string> ClientUrls(const Options& options, int bound_port);

/// The same for WebSocket clients. Empty: this server has no port for them.
std::vector<std::string> WebsocketUrls(const Options& options, int bound_port);

/// The host:port by which leaf nodes reach this server. Empty: it has no port for them, or keeps it
/// to itself (no_advertise).
std::string LeafUrl(const Options& options, int bound_port);

/// Sets host and port as leaf nodes are told.
void SetLeafAddress(const Options& options, int bound_port, proto::ServerInfo& info);

/// Sets host and port as clients are told: those of client_advertise, or of the listener.
void SetAddress(const Options& options, int bound_port, proto::ServerInfo& info);

}  // namespace martlet::session
