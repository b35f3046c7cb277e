// The interest of the cluster behind one outbound gateway.
#pragma once

#include <memory>
#include <string>

#include "proto/route_parser.h"
#include "session/interest/remote_interest.h"

namespace martlet::session {

class GatewaySession;

/// Puts that interest into the index. Filters for its JetStream also get a second one with the
/// cluster's name as their domain, whichever kind of server has announced them.
///
/// Ownership: a part of its link's session, from the registration to the end.
/// Thread:    its shard's.
class GatewayInterest {
 public:
  explicit GatewayInterest(GatewaySession& link);
  ~GatewayInterest();
  GatewayInterest(const GatewayInterest&) = delete;
  GatewayInterest& operator=(const GatewayInterest&) = delete;

  /// RS+ or RS-.
  void OnOperation(const proto::RouteOp& op, subject::AccountId account);

  delivery::GatewayPeer& peer() const { return *peer_; }
  const RemoteInterest& wanted() const { return *wanted_; }
  /// Whether nats-servers there take requests for JetStream.
  bool wants_system_api() const { return wants_system_api_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  std::unique_ptr<RemoteInterest> Open(subject::RouteKey key, bool is_qualified);

  GatewaySession& link_;
  const std::shared_ptr<delivery::GatewayPeer> peer_;
  const std::string domain_;
  std::unique_ptr<RemoteInterest> wanted_;
  std::unique_ptr<RemoteInterest> qualified_;
  bool wants_system_api_ = false;
};

}  // namespace martlet::session
