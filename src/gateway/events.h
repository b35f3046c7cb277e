// What the control shard and the shards tell each other about gateways. Plain data.

#pragma once

#include <string>
#include <variant>

#include "cluster/events.h"

namespace martlet::gateway {

using cluster::LinkId;

// Events of a link --------------------------------------------------------------------------------

/// On an outbound link: the other cluster has begun or ceased to want `$JS.API.>` in the system
/// account, as nats-servers with JetStream do.
struct SystemApiWanted {
  LinkId link = 0;
  bool on = false;
};

/// On an outbound link: the same for subject::kLeaderlessMark.
struct LeaderlessMarked {
  LinkId link = 0;
  bool on = false;
};

/// Until its link is registered, no input is read after a CONNECT or an INFO before Proceed or
/// Close. The commands that frame an account's interest are not reported. LinkClosed is the last
/// event of each link.
using LinkEvent = std::variant<cluster::ConnectCame, cluster::InfoCame, cluster::ErrorCame,
                               SystemApiWanted, LeaderlessMarked, cluster::LinkClosed>;

// Actions for a link ------------------------------------------------------------------------------

/// What of JetStream crosses a link; see docs/internals/gateways.md.
struct StreamTerms {
  /// Whether subjects without a domain cross: see subject::IsClusterScoped().
  bool shares_plain = true;
  /// This cluster has a JetStream of its own, which others reach by the cluster's name.
  bool has_domain = false;
  /// Both ends use one JetStream: see subject::FollowsStreamInterest().
  bool shares_streams = false;
  /// The receiving cluster has the scope `supercluster`, and so takes its domain off by itself.
  bool keeps_domain = false;
  /// This cluster has that scope, and the receiver has no JetStream apart from it.
  bool keeps_short_acks = false;
  friend bool operator==(const StreamTerms&, const StreamTerms&) = default;
};

/// The peer is known. From now on an outbound link takes interest and sends messages, and an
/// inbound one does the reverse.
struct Register {
  LinkId link = 0;
  std::string cluster;
  std::string peer_id;
  std::string peer_name;
  bool headers = false;          // both ends support HMSG
  bool traces = false;           // the peer supports message tracing
  bool is_martlet = false;       // the peer
  bool takes_passed_on = false;  // see delivery::kPassedOnMark
  bool groups_apart = false;     // at the handshake; see session::GroupAnnouncer
  StreamTerms streams = {};
};

struct SetStreamTerms {
  LinkId link = 0;
  StreamTerms streams;
};

/// Send::awaits_pong has no meaning here.
using LinkAction =
    std::variant<cluster::Send, cluster::Proceed, Register, SetStreamTerms, cluster::Close>;

}  // namespace martlet::gateway
