// The identity of a client.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/unix_socket.h"
#include "handover/fields.h"
#include "proto/connect_info.h"
#include "proto/tls_facts.h"
#include "proto/websocket_client.h"
#include "session/listener_id.h"
#include "session/peer.h"

namespace martlet::session {

/// A client's number and address, and the details from its CONNECT.
///
/// Memory: the details share one allocation, about 30 bytes for a usual client library.
class ClientIdentity {
 public:
  struct Words {
    std::string_view version, lang, name;
    std::string_view label;  // account and user, when credentials came
    std::string_view user;   // the identifying credential; [REDACTED] for a token
  };

  ClientIdentity(uint64_t id, Peer peer, ListenerId listener);

  /// `jwt_key` identifies a user with a JWT, whatever else the CONNECT says.
  void Learn(const proto::ConnectInfo& info, std::string_view account,
             std::string_view jwt_key = {});
  /// The same, as words() gave them before an upgrade.
  void Learn(const Words& words);
  /// For a WebSocket client, before anything else.
  void Learn(proto::WebsocketClient client) {
    websocket_ = std::make_unique<const proto::WebsocketClient>(std::move(client));
  }

  uint64_t id() const { return id_; }
  const Peer& peer() const { return peer_; }
  ListenerId listener() const { return listener_; }
  /// For a link to a leaf node or a hub, before anything is logged.
  void LearnLink(ListenerId listener) {
    listener_ = listener;
    is_link_ = true;
  }
  /// For an MQTT client, before anything is logged or learned from its CONNECT.
  void LearnMqtt(ListenerId listener) { listener_ = listener; }
  bool is_mqtt() const { return IsMqtt(listener_); }
  /// `version` is the protocol level: 3, 4 (MQTT 3.1.1) or 5. REQUIRES: is_mqtt().
  void SetMqttClient(std::string_view id, int version);
  /// Empty: not an MQTT client, or its CONNECT has not come. Valid as long as words().
  std::string_view mqtt_client() const;
  /// 0: the same.
  int mqtt_version() const { return mqtt_version_; }
  /// "nats", "websocket" or "mqtt", as monitoring and events name a client's protocol.
  std::string_view type() const;
  /// Behind a load balancer, the client address that the balancer reports.
  void Learn(Peer address) { source_ = std::make_unique<const Source>(std::move(address)); }
  /// For a client of the Unix socket, which has no address, before anything else.
  void Learn(base::PeerProcess process) { source_ = std::make_unique<const Source>(process); }
  /// The client's own address, as far as it is known.
  const Peer& address() const {
    const Peer* const proxied = std::get_if<Peer>(source_.get());
    return proxied == nullptr ? peer_ : *proxied;
  }
  /// Null: not a client of the Unix socket.
  const base::PeerProcess* process() const { return std::get_if<base::PeerProcess>(source_.get()); }
  /// The other end of the socket as the log shows it: host and port, or the process.
  std::string PeerText() const;
  /// For a client with TLS.
  void Learn(proto::TlsFacts tls) { tls_ = std::make_unique<proto::TlsFacts>(std::move(tls)); }
  /// Null: it has no TLS.
  const proto::TlsFacts* tls() const { return tls_.get(); }
  /// The peer's own. Null: it has sent none.
  const proto::TlsFacts::Certificate* certificate() const {
    return tls_ == nullptr || tls_->certificates.empty() ? nullptr : &tls_->certificates.front();
  }
  /// Null: not a WebSocket client.
  const proto::WebsocketClient* websocket() const { return websocket_.get(); }
  /// Empty where the client said nothing. Valid until the next CONNECT is learned.
  Words words() const;

  /// `text` as a line of the log, which begins with the client.
  std::string LogLine(std::string_view text) const;

  /// Of websocket(), tls() and the MQTT client.
  void ExportTransport(handover::Writer& out) const;
  void ImportTransport(handover::Reader& in);

 private:
  using Source = std::variant<Peer, base::PeerProcess>;

  void Pack(std::string_view mqtt_client, const Words& words);

  const uint64_t id_;
  [[no_unique_address]] const Peer peer_;  // its padding holds the next three members
  ListenerId listener_;
  bool is_link_ = false;
  uint8_t mqtt_version_ = 0;
  // In the order of Words, each behind its length. An MQTT client's id comes first.
  std::unique_ptr<char[]> words_;
  std::unique_ptr<const proto::WebsocketClient> websocket_;
  std::unique_ptr<proto::TlsFacts> tls_;
  std::unique_ptr<const Source> source_;  // null: peer_ says all
};

}  // namespace martlet::session
