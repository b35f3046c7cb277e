// A connection to another cluster.
#pragma once

#include "session/gateway/gateway_session.h"
#include "shard/peer/gateway_records.h"
#include "shard/peer/peer_connection.h"

namespace martlet::shard {

/// Moves a gateway's bytes, and carries its session's events to the control shard.
class GatewayConnection final : public PeerConnection, public session::GatewayHost {
 public:
  GatewayConnection(Shard& shard, base::UniqueFd fd, session::GatewaySession::Identity identity);
  ~GatewayConnection() override;

  /// Or Import(). `dial` is null for an inbound link.
  void Start(GatewayDial* dial);
  void Import(handover::Reader& in) override;
  void Export(handover::Writer& out) override;

  session::GatewaySession& link() { return session_; }
  uint64_t id() const override { return session_.id(); }
  const std::vector<std::string>& PinsIn(const Options& options) const override;
  std::string PeerKey() const override;

  void Report(gateway::LinkEvent event) override;

 private:
  handover::Features session_needs() const override {
    return session_.can_stay() ? 0 : handover::kNotExportable;
  }
  void LeaveBooks() override;
  void KeepTls(proto::TlsFacts tls) override { session_.set_tls(std::move(tls)); }

  session::GatewaySession session_;
};

}  // namespace martlet::shard
