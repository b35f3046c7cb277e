// The gateways of one shard.
#pragma once

#include <memory>

#include "shard/peer/gateway_records.h"
#include "shard/peer/peer_links.h"

namespace martlet::session {
struct GatewayContext;
struct SharedGateways;
}  // namespace martlet::session

namespace martlet::shard {

/// Adopts the sockets of gateways, performs the control shard's actions on them, and reports their
/// events.
///
/// Thread: its shard's.
class Gateways final : public PeerLinks {
 public:
  /// `shared` is null if the server has no gateways.
  Gateways(Shard& shard, session::SharedGateways* shared);
  ~Gateways();
  static std::shared_ptr<session::SharedGateways> MakeShared(const Options& options);

  /// The shard owns the connection. Null: the peer has gone already.
  Connection* Adopt(const AdoptGatewayRecord& record);
  /// Owns the action.
  void Perform(const GatewayActionRecord& record);
  void Report(gateway::LinkEvent event);
  void CloseAll() override;

  // For an upgrade.
  /// These two REQUIRE that the server has gateways.
  void Export(handover::Writer& out);
  void Import(handover::Reader& in);
  void FinishImport() override;

 private:
  void UpdateRelay();
  void ReportClosed(cluster::LinkClosed closed) override { Report(closed); }
  PeerConnection* ImportConnection(int fd, handover::Reader& in) override;

  const std::unique_ptr<session::GatewayContext> context_;  // null: no gateways
};

}  // namespace martlet::shard
