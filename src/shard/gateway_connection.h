// A connection to another cluster.
#pragma once

#include "session/gateway/gateway_session.h"
#include "shard/connection.h"
#include "shard/gateway_records.h"
#include "transport/tls_layer.h"

namespace martlet::shard {

/// Moves a gateway's bytes, and carries its session's events to the control shard.
class GatewayConnection final : public Connection,
                                public session::GatewayHost,
                                public transport::TlsHost {
 public:
  GatewayConnection(Shard& shard, base::UniqueFd fd, session::GatewaySession::Identity identity)
      : Connection(shard, std::move(fd), session_),
        session_(ContextOf(shard), *this, *this, std::move(identity)) {}
  ~GatewayConnection() override;

  /// `dial` is null for an inbound link.
  void Start(GatewayDial* dial);
  /// Instead of Start(). It keeps its layers, whatever the settings say by now.
  void Import(handover::Reader& in);
  void Export(handover::Writer& out) override;

  session::GatewaySession& link() { return session_; }

  void Report(gateway::LinkEvent event) override;
  bool OnHandshake() override;
  void OnSecured(proto::TlsFacts tls) override;

 private:
  static session::ShardContext& ContextOf(Shard& shard);
  handover::Features session_needs() const override {
    return session_.can_stay() ? handover::kGateways : handover::kNotExportable;
  }
  void LeaveBooks() override;
  void LogEnd(const transport::Layer::End& end) override;
  void OnHandshakeTimeout();

  session::GatewaySession session_;
  base::Timer handshake_timer_ = base::Timer::Bind<&GatewayConnection::OnHandshakeTimeout>(this);
};

}  // namespace martlet::shard
