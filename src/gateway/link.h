// One connection to another cluster.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "gateway/events.h"
#include "handover/fields.h"
#include "proto/route_info.h"
#include "proto/tls_facts.h"

namespace martlet::gateway {

struct Link {
  /// An outbound link begins with kAwaitsInfo.
  enum class Phase : uint8_t { kAwaitsConnect, kAwaitsVerdict, kAwaitsInfo, kUp, kClosing };

  LinkId id = 0;
  bool is_outbound = false;
  Phase phase = Phase::kAwaitsInfo;
  std::string cluster;  // inbound: from its CONNECT on
  std::string peer_id;  // from its INFO on
  std::string peer_name;
  bool is_martlet = false;
  bool has_separate_streams = false;  // the peer has a JetStream with the scope `cluster`
  uint64_t told_info = 0;             // the edition of this server's INFO that the peer has
  StreamTerms streams;
  std::string error;  // why it ends; empty: the reason of the close says all

  // The login that was presented, or for an outbound link that will be.
  std::string user;
  std::string password;
  std::shared_ptr<const proto::TlsFacts> tls;
  uint64_t check = 0;  // the pending CheckPassword; 0: none

  // Inbound. A server has one link to this cluster, so a later one replaces the earlier.
  uint64_t arrival = 0;  // in the order of accepting; 0: before an upgrade
  std::shared_ptr<const proto::RouteInfo> held_info;  // until the earlier one has ended

  // Outbound. Nothing confirms a CONNECT, so only time shows that the peer has accepted it.
  bool has_lasted = false;
  bool was_rejected = false;  // the peer does not want this cluster, whatever its login

  bool up() const { return phase == Phase::kUp; }
  bool closing() const { return phase == Phase::kClosing; }

  /// Of a link that is up.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
};

}  // namespace martlet::gateway
