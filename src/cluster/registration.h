// Assigns a place in the pool or an account to each new connection.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/duplicates.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"
#include "cluster/peers.h"
#include "cluster/pinned_accounts.h"
#include "proto/close_reason.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Source: docs/internals/spec/route-protocol.md section 8; reference addRoute.
class Registration {
 public:
  Registration(MeshCore& core, LinkCloser& closer, Duplicates& duplicates,
               const PinnedAccounts& accounts)
      : core_(core), closer_(closer), duplicates_(duplicates), accounts_(accounts) {}

  /// Handles a link whose peer is known. Afterwards the link is up and carries interest and
  /// messages, or waits for a place that is taken, or is closing.
  void Admit(Link& link);

 private:
  void AdmitUnpooled(Link& link);
  void AdmitDedicated(Link& link);
  void AdmitPooled(Link& link);
  void PutIntoSlot(Link& link, Peer& peer, int64_t slot);
  void Register(Link& link, const Peer& peer, int64_t slot);

  bool HasAccount(const std::string& name) const;
  std::string Objection(const Link& link, bool pool) const;
  int64_t PoolSizeWith(const proto::RouteInfo& info) const;
  void Refuse(Link& link, const std::string& text, proto::CloseReason reason);

  MeshCore& core_;
  LinkCloser& closer_;
  Duplicates& duplicates_;
  const PinnedAccounts& accounts_;
};

}  // namespace martlet::cluster
