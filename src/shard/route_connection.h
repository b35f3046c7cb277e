// A connection to another server of the cluster.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "cluster/events.h"
#include "session/route/route_handover.h"
#include "session/route/route_session.h"
#include "shard/connection.h"
#include "transport/tls_layer.h"

namespace martlet::shard {

/// Moves a route's bytes, and carries between its session and the control shard, which decides.
class RouteConnection final : public Connection,
                              public session::RouteHost,
                              public transport::TlsHost {
 public:
  /// `dialed_host` is null if the other server has connected.
  RouteConnection(Shard& shard, base::UniqueFd fd, cluster::LinkId link, session::Peer peer,
                  const std::string* dialed_host);
  /// For one that was handed over. It keeps its layers, whatever the settings say by now.
  RouteConnection(Shard& shard, base::UniqueFd fd, session::RouteHandover::Identity identity);
  ~RouteConnection() override;

  void Start();
  /// Instead of Start().
  void Import(handover::Reader& in);
  void Export(handover::Writer& out) override;
  session::RouteSession& route() { return session_; }
  cluster::LinkId link() const { return session_.id(); }
  /// The hash that `pinned_certs` would list. Empty before a TLS handshake has succeeded.
  const std::string& peer_key() const { return peer_key_; }

  void OnRouteConnect(proto::RouteConnect connect) override;
  void OnRouteInfo(proto::RouteInfo info) override;
  void OnRouteError(std::string_view text) override;
  void OnRoutePong() override;
  void OnRouteFrame(std::string_view frame) override;
  void OnRouteRoundTrip(uint64_t ns) override;

  bool OnHandshake() override;
  void OnSecured(proto::TlsFacts tls) override;

 private:
  handover::Features session_needs() const override {
    return session::RouteHandover::CanStay(session_) ? 0 : handover::kNotExportable;
  }
  void LeaveBooks() override;
  void LogEnd(const transport::Layer::End& end) override;
  void OnHandshakeTimeout();
  void Tell(cluster::Event event);

  session::RouteSession session_;
  const bool dialed_;
  std::string dialed_host_;  // can be empty after an upgrade
  std::string peer_key_;
  std::shared_ptr<const proto::TlsFacts> tls_;  // until the CONNECT has been passed on
  base::Timer handshake_timer_ = base::Timer::Bind<&RouteConnection::OnHandshakeTimeout>(this);
};

}  // namespace martlet::shard
