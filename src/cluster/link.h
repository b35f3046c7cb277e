// One route connection from the view of the mesh.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/log_line.h"
#include "base/url.h"
#include "cluster/compression.h"
#include "cluster/dialer.h"
#include "cluster/events.h"
#include "cluster/exported_values.h"
#include "handover/fields.h"
#include "proto/close_reason.h"
#include "proto/route_info.h"

namespace martlet::cluster {

struct Link {
  enum class Phase : uint8_t {
    kGreeting,  // CONNECT and INFO have not yet arrived
    kWaiting,   // its place is taken, and the holder must answer a PING
    kUp,        // registered
    kClosing,
  };

  LinkId id = 0;
  Endpoint remote;
  bool dialled = false;
  Phase phase = Phase::kGreeting;
  bool was_up = false;
  uint64_t began_ms = 0;
  uint64_t up_ms = 0;

  // These decide what happens after its loss. An accepted connection can inherit all of them from
  // one that this server dialled and then closed as a duplicate.
  bool solicited = false;
  bool configured = false;
  bool retry = false;
  bool no_redial = false;
  bool redial_now = false;      // it was closed because of a change on this server
  bool redials_seldom = false;  // until an operator has changed something
  bool has_url = false;
  base::Url url;
  uint64_t early_ends = 0;
  std::string sought;   // server id of the intended peer, if known
  std::string told_by;  // server id of the peer whose gossip named it
  int64_t gossip_mode = 0;
  bool wanted_there = false;  // accepted, and a configured route of the peer

  // The handshake.
  bool connect_came = false;
  bool owes_info = false;      // dialled, and its content depends on the peer's INFO
  bool owes_greeting = false;  // accepted, and the content of its INFO depends on the CONNECT
  // A Martlet without leaf nodes takes `leafnode_urls` for the sign of a wrong port.
  bool hides_leaf_port = false;
  bool negotiated = false;
  CompressionMode compression = CompressionMode::kOff;  // of this server's writer
  bool compresses = false;  // it has started to, even if with "uncompressed" blocks
  bool follows_round_trip = false;
  std::string user;
  std::string password;
  std::shared_ptr<const proto::TlsFacts> tls;  // of an accepted one; null: none
  std::optional<proto::RouteConnect> connect;  // until the peer is authorized
  uint64_t check = 0;                          // the pending CheckPassword, or 0

  // The peer.
  std::string peer_id;
  std::string peer_name;     // empty: not yet known, also in the log
  proto::RouteInfo info;     // the first one
  std::string account;       // for a dedicated connection
  std::string_view port_of;  // the purpose of the port that was dialled; empty: servers
  int64_t slot = -1;
  bool no_pool = false;
  bool withholds_jetstream = false;
  bool answered = false;  // a PONG has arrived since it is up
  // To be done when a PONG shows that the peer has accepted this server:
  bool dial_next = false;  // connect for the next slot of its pool
  bool forward = false;    // announce it to other servers

  LinkId newcomer = 0;   // waits for the place of this link
  LinkId waits_for = 0;  // the holder of the place
  uint64_t waits_since_ms = 0;
  bool redials_if_double = true;  // what to do if it is a duplicate
  bool peer_gave_up = false;      // it reported this connection as stale

  /// Log lines to write after the connection is closed.
  std::vector<LogLine> afterwards;

  bool up() const { return phase == Phase::kUp; }
  bool closing() const { return phase == Phase::kClosing; }

  /// Marks the link as dialled for `from`, unless it already is.
  void BecomeSolicited(const base::Url& from, bool by_configuration);
  /// Inherits from its closed duplicate what follows a loss. This link may have been accepted while
  /// the duplicate was an explicit route, and that must not be forgotten.
  void Inherit(const Link& closed);
  /// Whether the end was not intended.
  bool EndedByError(proto::CloseReason reason) const;

  /// Of a link that is up, without `peer_id`.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);
};

}  // namespace martlet::cluster
