// INFO and CONNECT between the servers of a cluster.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "base/value_members.h"

namespace martlet::proto {

/// Cluster permissions for one direction. If both are empty, everything may pass.
struct SubjectLists {
  bool given = false;
  std::vector<std::string> allow;
  std::vector<std::string> deny;
  friend bool operator==(const SubjectLists&, const SubjectLists&) = default;
};

/// All members of an INFO between servers that have a meaning for routes. Empty, false and zero
/// members are omitted from the text, except those marked "always".
///
/// Source:     docs/internals/spec/route-protocol.md section 3; reference Info.
struct RouteInfo {
  DECLARE_VALUE_MEMBERS(RouteInfo);

  std::string server_id;    // always
  std::string server_name;  // always
  std::string version;      // always
  int64_t proto = 0;        // always
  std::string git_commit;
  std::string go;        // always
  std::string host;      // always
  int64_t port = 0;      // always
  bool headers = false;  // always
  bool auth_required = false;
  bool tls_required = false;
  bool tls_verify = false;
  int64_t max_payload = 0;  // always
  bool jetstream = false;
  std::string ip;  // nats-route://host:port/
  std::string nonce;
  std::string cluster;
  bool cluster_dynamic = false;
  std::string domain;
  std::vector<std::string> connect_urls;
  std::vector<std::string> ws_connect_urls;
  bool ldm = false;
  std::string compression;
  SubjectLists import;
  SubjectLists exports;
  bool lnoc = false;
  bool lnocu = false;
  bool ln = false;
  int64_t route_pool_size = 0;
  int64_t route_pool_idx = 0;
  std::string route_account;
  std::string route_acc_add_reqid;
  int64_t gossip_mode = 0;  // 0 default, 1 disabled, 2 override
  std::string gateway;      // set in an INFO for gateways, not routes
  // Only read, and sent by other ports: to clients, or to leaf nodes.
  int64_t client_id = 0;
  std::vector<std::string> leafnode_urls;  // on a route: at most one, the sender's
  /// Not in the reference: the version of the checks below that the server understands.
  int64_t martlet_checks = 0;
  /// Not in the reference: the sender connected because of its configuration.
  bool martlet_configured = false;
  /// Not in the reference: a reload removed the server from its cluster. It accepts only routes
  /// that other servers have in their configuration.
  bool martlet_apart = false;
  /// Not in the reference: a check of the cluster's membership, never combined with other members.
  /// 0: no check.
  int64_t martlet_members = 0;
  std::string martlet_sum;  // of their server ids, in hexadecimal
  /// Not in the reference: a new compression mode after a reload, never combined with other
  /// members. Empty: no change.
  std::string martlet_compression;
  bool martlet_compresses = false;  // all that the sender sends after this line is compressed
  bool martlet_asks = false;        // requests the mode of the receiver
  /// Not in the reference: whether the sender runs JetStream for its cluster, never combined with
  /// other members. One of the words below. Empty: no change.
  std::string martlet_streams;
  /// Not in the reference: whether the sender has JetStream, and so sends and takes
  /// `martlet_notice`. One of the words below. Empty: its version knows no replication.
  std::string martlet_store;
  /// Not in the reference: a cluster::StoreNotice, never combined with other members.
  std::vector<std::string> martlet_notice;
  /// Not in the reference: the sender's own release. Empty: it is an early one, or no Martlet.
  std::string martlet_version;
  /// Not in the reference: `martlet_hosts` are those of the members that the sender knows first
  /// hand, never combined with other members. See cluster::Introductions.
  bool martlet_introduces = false;
  std::vector<std::string> martlet_hosts;
  bool martlet_narrowed = false;  // a reload has left the sender with fewer guests

  // For gateways; see docs/internals/spec/leafnodes.md section 6.
  std::vector<std::string> gateway_urls;  // of the cluster `gateway`, as host:port
  std::string gateway_url;                // the sender's own; also on a route
  int64_t gateway_cmd = 0;                // one of the commands below; 0: none
  std::string gateway_cmd_payload;        // an account's name, in base64
  bool gateway_nrp = false;               // the sender puts `_GR_.` in front of replies
  bool gateway_iom = false;               // it announces all interest
  /// Not in the reference: the sender's cluster has a JetStream of its own.
  bool martlet_jetstream = false;
  /// Not in the reference: other clusters that have had one; see gateway/stream_sharing.h.
  std::vector<std::string> martlet_jetstreams;
  /// Not in the reference: the sender takes queue messages whose first member has left.
  bool martlet_passes_on = false;
  /// Not in the reference: that JetStream has the scope `supercluster`. Also on a route.
  bool martlet_supercluster = false;
  /// Not in the reference: the sender keeps the queue groups of accounts apart.
  bool martlet_groups = false;
  friend bool operator==(const RouteInfo&, const RouteInfo&) = default;
};

/// RouteInfo::gateway_cmd: another cluster exists; an account's interest begins, and is complete.
inline constexpr int64_t kGatewayGossip = 1;
inline constexpr int64_t kGatewayInterestBegins = 2;
inline constexpr int64_t kGatewayInterestEnds = 3;

/// From this `proto` on, a server traces messages.
inline constexpr int64_t kTracingProto = 3;

/// The sender runs no JetStream, or runs it without streams, or with some.
inline constexpr std::string_view kStreamsNone = "none";
inline constexpr std::string_view kStreamsReady = "ready";
inline constexpr std::string_view kStreamsSome = "some";

inline constexpr std::string_view kStoreAbsent = "absent";
inline constexpr std::string_view kStorePresent = "present";

/// A frame of replication is a PUB to this subject. No message of a client crosses a route as a
/// PUB, and servers that know no frames ignore it.
inline constexpr std::string_view kFrameSubject = "$FRAME";
/// In the same way, with a number as the payload: a request to ping all inbound gateways, the
/// promise to report on that, and the report. See session::Barriers.
inline constexpr std::string_view kBarrierAsk = "$BARRIER.ASK";
inline constexpr std::string_view kBarrierBegun = "$BARRIER.BEGUN";
inline constexpr std::string_view kBarrierDone = "$BARRIER.DONE";

/// The present version of `martlet_checks`. A different kind of sums needs a new number.
inline constexpr int64_t kMartletChecks = 1;

/// A separate INFO between Martlets that is not in the reference. It summarises the interest that
/// its sender has announced on this route, for comparison with what has arrived.
/// docs/internals/clusters.md describes it.
struct InterestCheck {
  std::string account;    // empty: none, this is another kind of INFO
  int64_t filters = 0;    // number of filters announced for it
  std::string sum;        // of these filters, in hexadecimal
  bool replayed = false;  // all of them were announced again after a request
  bool replay = false;    // requests that; the other members have no meaning then
  friend bool operator==(const InterestCheck&, const InterestCheck&) = default;
};

inline constexpr int64_t kGossipDefault = 0;
inline constexpr int64_t kGossipDisabled = 1;
inline constexpr int64_t kGossipOverride = 2;

/// Appends `INFO {json} ` and CR LF, with the members in the reference's order. The blank after the
/// JSON is intended.
void WriteRouteInfo(const RouteInfo& info, std::string& out);
/// The same without that blank, the form in which servers forward the INFO of others.
void WriteGossip(const RouteInfo& info, std::string& out);
/// Reads the argument of an INFO. Skips unknown members. Invalid JSON and wrong types are errors,
/// with Go's text.
absl::StatusOr<RouteInfo> ReadRouteInfo(std::string_view text);

/// Appends the INFO line that checks the known members of the cluster. ReadRouteInfo() reads it.
void WriteMembersCheck(int64_t members, std::string_view sum, std::string_view version,
                       std::string& out);
/// Appends the INFO line that announces a change of compression. ReadRouteInfo() reads it.
void WriteCompressionChange(std::string_view mode, bool compresses, bool asks, std::string& out);
/// Appends the INFO line with `martlet_streams`. ReadRouteInfo() reads it.
void WriteStreamsNotice(std::string_view streams, std::string& out);
/// Appends the INFO line with `martlet_notice`. ReadRouteInfo() reads it.
void WriteStoreNotice(const std::vector<std::string>& words, std::string& out);
/// Appends the INFO line with `martlet_introduces`. ReadRouteInfo() reads it.
void WriteIntroductions(const std::vector<std::string>& hosts, bool narrowed, std::string& out);
/// Appends the INFO line.
void WriteInterestCheck(const InterestCheck& check, std::string& out);
/// Reads the argument of any INFO. It is an InterestCheck only if `account` or `replay` is set.
/// Members of a wrong type count as missing.
InterestCheck ReadInterestCheck(std::string_view text);

/// The CONNECT of a server that opened a connection. Source: docs/internals/spec/route-protocol.md
/// section 2.
struct RouteConnect {
  bool echo = true;
  bool verbose = false;
  bool pedantic = false;
  std::string user;
  std::string pass;
  bool tls_required = false;
  bool headers = true;
  std::string name;     // its server id
  std::string cluster;  // cluster name
  bool cluster_dynamic = false;
  bool lnoc = false;
  bool lnocu = false;
  bool ln = false;
  std::string lang;     // never set by a server: a client on the wrong port
  std::string gateway;  // a gateway on the wrong port
  friend bool operator==(const RouteConnect&, const RouteConnect&) = default;
};

/// Appends `CONNECT {json}` and CR LF, with the members in the reference's order.
void WriteRouteConnect(const RouteConnect& connect, std::string& out);
absl::StatusOr<RouteConnect> ReadRouteConnect(std::string_view text);

}  // namespace martlet::proto
