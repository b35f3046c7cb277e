// A connection to another server of the cluster.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "cluster/events.h"
#include "session/route/route_handover.h"
#include "session/route/route_session.h"
#include "shard/peer/peer_connection.h"

namespace martlet::shard {

/// Moves a route's bytes, and carries between its session and the control shard, which decides.
class RouteConnection final : public PeerConnection, public session::RouteHost {
 public:
  RouteConnection(Shard& shard, base::UniqueFd fd, session::RouteHandover::Identity identity);

  /// Or Import(). `dialed_host` is empty if the other server has connected.
  void Start(std::string dialed_host);
  void Import(handover::Reader& in) override;
  void Export(handover::Writer& out) override;
  session::RouteSession& route() { return session_; }
  uint64_t id() const override { return session_.id(); }
  const std::vector<std::string>& PinsIn(const Options& options) const override {
    return options.cluster.tls.pinned_certs;
  }
  std::string PeerKey() const override { return peer_key_; }

  void OnRouteConnect(proto::RouteConnect connect) override;
  void OnRouteInfo(proto::RouteInfo info) override;
  void OnRouteError(std::string_view text) override;
  void OnRoutePong() override;
  void OnRouteFrame(std::string_view frame) override;
  void OnRouteRoundTrip(uint64_t ns) override;

 private:
  handover::Features session_needs() const override {
    return session::RouteHandover::CanStay(session_) ? 0 : handover::kNotExportable;
  }
  void KeepTls(proto::TlsFacts tls) override;
  void Tell(cluster::Event event);

  session::RouteSession session_;
  std::string dialed_host_;  // can be empty after an upgrade
  std::string peer_key_;
  std::shared_ptr<const proto::TlsFacts> tls_;  // until the CONNECT has been passed on
};

}  // namespace martlet::shard
