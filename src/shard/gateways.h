// The gateways of one shard.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "shard/gateway_records.h"
#include "shard/handover_record.h"

namespace martlet::session {
struct GatewayContext;
struct SharedGateways;
}  // namespace martlet::session

namespace martlet::shard {

class Connection;
class GatewayConnection;
class Shard;

/// Adopts the sockets of gateways, performs the control shard's actions on them, and reports their
/// events.
///
/// Thread: its shard's.
class Gateways {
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
  /// Its session has ended. The socket may still have output to send.
  void Forget(GatewayConnection& connection);
  void OnDestroyed(GatewayConnection& connection) { std::erase(ending_, &connection); }

  /// Closes the links that a reload has taken out of `pinned_certs`.
  void OnSettings(const GatewayOptions& before);
  /// All of them, for the end of the server.
  void CloseAll();

  // For an upgrade, as in Routes.
  Staying::Count Count() const;
  bool Has(const Connection& connection) const;
  bool CloseThoseThatCannotStay();
  /// These two REQUIRE that the server has gateways.
  void Export(handover::Writer& out);
  void Import(handover::Reader& in);
  void FinishImport();

 private:
  void UpdateRelay();

  Shard& shard_;
  const std::unique_ptr<session::GatewayContext> context_;          // null: no gateways
  absl::flat_hash_map<gateway::LinkId, GatewayConnection*> links_;  // that are still in the books
  std::vector<GatewayConnection*> ending_;                          // that are not
  uint64_t flush_until_ms_ = 0;  // 0: no upgrade is closing links
};

}  // namespace martlet::shard
