// The events that the mesh receives, and the actions that it returns. Plain data.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/log_line.h"
#include "base/url.h"
#include "cluster/compression.h"
#include "cluster/store_owner.h"
#include "cluster/store_record.h"
#include "proto/close_reason.h"
#include "proto/route_info.h"
#include "proto/tls_facts.h"

namespace martlet::cluster {

/// Identifies a route connection; log lines show it as rid. The server numbers all its connections
/// with one counter.
using LinkId = uint64_t;
/// Identifies one attempt to reach an address. The mesh assigns it and never reuses it.
using DialId = uint64_t;

/// A numeric address. A value.
struct Endpoint {
  std::string ip;
  uint16_t port = 0;
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

/// The state of this server's JetStream at the start. Later changes come as OwnStreams.
struct StreamsAtStart {
  bool enabled = false;
  bool some = false;           // there are streams
  std::string elsewhere = {};  // the single holder that had streams last; empty: none is known
  StoreRecord store = {};
  bool replicates = false;  // the build has replication
  uint64_t entropy = 0;
  Ownership ownership = {};
};

/// Where the streams of the cluster are, as far as this server's JetStream is concerned.
struct StreamHostView {
  bool decided = true;    // false: until a cluster is founded or a single holder is known
  bool member = false;    // of a replicated cluster
  std::string elsewhere;  // the other server that has them; empty: none, or JetStream is off
  std::string conflict;   // empty: the servers agree
  std::string waiting;  // why no JetStream is in reach, with the way out; empty: no lasting reason
};

/// All settings that affect the behaviour of a server in its cluster. A reload replaces them.
struct Settings {
  std::string server_id;
  std::string server_name;
  std::string version;  // as in INFO
  std::string go;
  int64_t max_payload = 0;
  bool headers = true;

  std::string name;            // of the cluster
  bool name_dynamic = false;   // generated, so another name may replace it
  std::string host;            // of the cluster listener, as configured
  uint16_t port = 0;           // of the cluster listener, bound
  std::string advertise_host;  // cluster_advertise; empty: none
  uint16_t advertise_port = 0;
  std::vector<std::string> own_ips;         // of all interfaces, to detect routes to itself
  std::vector<base::Url> routes;            // configured
  std::vector<std::string> client_urls;     // own, host:port, as announced to clients
  std::vector<std::string> websocket_urls;  // the same for WebSocket clients
  std::string leaf_url;                     // the same for leaf nodes; empty: none is announced
  std::string gateway_url;                  // the same for other clusters
  bool shares_streams = false;              // with those: JetStream has the scope `supercluster`
  bool has_uplinks = false;                 // gateways or leaf remotes, which may be its only peers
  bool tls = false;                         // between servers
  bool no_advertise = false;
  int64_t connect_retries = 0;
  bool connect_backoff = false;
  int64_t connect_error_reports = 3600;
  int64_t reconnect_error_reports = 1;
  std::string user;  // cluster authorization; empty: none
  std::string password;
  std::string alternate_password;   // accepted too, but never sent; empty: none
  bool password_is_hashed = false;  // both, with bcrypt
  // With either of these, the certificate is the login: see certificate_login.h.
  bool maps_certificates = false;
  bool checks_known_urls = false;
  bool is_guarded = false;  // the port admits servers by their addresses: see PortGate
  std::chrono::milliseconds auth_timeout{2000};
  proto::SubjectLists import;
  proto::SubjectLists exports;
  int64_t pool_size = 3;  // below 1: one connection, no pool
  /// Accounts with their own connections. They include the system account, "$SYS" by default,
  /// unless pool_size is below 1.
  std::vector<std::string> pinned_accounts;
  std::string system_account;
  CompressionSettings compression;
  std::vector<std::string> accounts;  // the existing accounts; empty: all names
  bool awaits_mesh = false;           // MeshStands is expected; only at the start
  StreamsAtStart streams;
  bool jetstream = false;  // it runs here at present; the mesh decides that
};

// Events -----------------------------------------------------------------------------------------

/// A name look-up has ended, with all addresses or with an `error` ("lookup x: no such host").
struct Resolved {
  DialId dial = 0;
  std::vector<Endpoint> addresses;
  std::string error;
};
/// The connection of a Connect action is established. From now on it is link `link`.
struct Dialed {
  DialId dial = 0;
  LinkId link = 0;
};
/// The connection failed: "dial tcp 127.0.0.1:6333: connect: connection refused".
struct DialFailed {
  DialId dial = 0;
  std::string error;
};
/// The cluster port has accepted a connection.
struct Accepted {
  LinkId link = 0;
  Endpoint remote;
};
/// A CONNECT has arrived. As long as its link is not registered, no more input is read until the
/// mesh answers with Proceed or Close. The same applies to each INFO, and later to an INFO after
/// which the input is compressed.
struct ConnectCame {
  LinkId link = 0;
  proto::RouteConnect connect;
  std::shared_ptr<const proto::TlsFacts> tls = {};  // null: the link has none
};
struct InfoCame {
  LinkId link = 0;
  proto::RouteInfo info;
};
/// The result of a CheckPassword action.
struct PasswordChecked {
  LinkId link = 0;
  uint64_t check = 0;
  bool right = false;
};
/// `-ERR` has arrived. The link closes by itself with kParseError.
struct ErrorCame {
  LinkId link = 0;
  std::string text;
};
/// The PONG for the PING in a Send with `awaits_pong`.
struct PongCame {
  LinkId link = 0;
};
/// Another measurement of the round trip for s2_auto. Only for links whose compression requested
/// it.
struct RoundTrip {
  LinkId link = 0;
  std::chrono::nanoseconds time{0};
};
/// The link has ended: end of input, an error, or a Close action. This is the last event of each
/// link.
struct LinkClosed {
  LinkId link = 0;
  proto::CloseReason reason = proto::CloseReason::kClientClosed;
};
/// This server has got its first stream, or deleted its last.
struct OwnStreams {
  bool any = false;
};
/// The record of the last SaveStoreRecord is durable.
struct StoreRecordSaved {};
/// The record of the last SaveIncarnations is written, or the disk has refused it.
struct IncarnationsSaved {
  bool is_durable = false;
};
/// The single holder is asked for replicas.
struct ReplicasWanted {};

using Event = std::variant<Resolved, Dialed, DialFailed, Accepted, ConnectCame, PasswordChecked,
                           InfoCame, ErrorCame, PongCame, RoundTrip, LinkClosed, OwnStreams,
                           StoreRecordSaved, IncarnationsSaved, ReplicasWanted>;

// Actions ----------------------------------------------------------------------------------------

/// Look up a name. Answered with Resolved; a numeric address is its own answer.
struct Resolve {
  DialId dial = 0;
  std::string host;
  uint16_t port = 0;
};
/// Answered with Dialed or DialFailed.
struct Connect {
  DialId dial = 0;
  Endpoint to;
  std::string host;  // for which the server's certificate must be valid: a name or an address
  uint64_t timeout_ms = 1000;
};
/// Abandon a Resolve or Connect. An answer can still arrive, and the mesh ignores it. A resulting
/// link is closed without sending anything.
struct Abandon {
  DialId dial = 0;
};
/// Check whether `hash` belongs to `password`. Because bcrypt is slow, this must run on another
/// thread. Answered with a PasswordChecked that has the same `check`, unless the link ends or gets
/// another check first.
struct CheckPassword {
  LinkId link = 0;
  uint64_t check = 0;
  std::string password;
  std::string hash;
  std::string alternate_hash;  // empty: none
};
/// Send bytes to a link.
struct Send {
  LinkId link = 0;
  std::string bytes;
  bool awaits_pong = false;
};
/// Continue to read input after ConnectCame or InfoCame.
struct Proceed {
  LinkId link = 0;
};
/// Compress the output of a link in this mode, after everything that was sent before.
struct CompressOutput {
  LinkId link = 0;
  CompressionMode mode = CompressionMode::kOff;  // never kAccept; for kS2Auto see RoundTrip
};
/// Decompress all input after the INFO or CONNECT at which reading has paused.
struct DecompressInput {
  LinkId link = 0;
};
/// The peer is known. The link carries interest and messages from now on.
struct Register {
  LinkId link = 0;
  std::string peer_id;
  std::string peer_name;
  bool headers = false;         // the peer supports HMSG
  std::string account;          // for a dedicated link; empty: it carries `slot`
  int64_t slot = 0;             // of the pool
  int64_t pool_size = 0;        // of this server; 0: no pool, the link carries every account
  proto::SubjectLists exports;  // the peer's
  bool checks = false;          // the peer supports checks of interest
  /// Accounts of this slot that the link does not carry, because they have or will soon have their
  /// own connections. Empty for dedicated links and without a pool.
  std::vector<std::string> without;
  bool traces = false;  // the peer supports message tracing
  // The forms for leaf nodes that the peer knows. They count for both directions.
  bool leaf_origins = false;        // LS+ and LMSG with the leaf's cluster
  bool leaf_unsub_origins = false;  // LS- names that cluster too
  bool groups_apart = false;        // the peer keeps the queue groups of accounts apart
};
/// The accounts of a registered link have changed: see Register. Announce the interest again, and
/// drop the peer's interest in accounts that are now in `without`. Or the peer has extended its
/// permissions (`exports`): then announce only the interest that they newly allow.
struct Reassign {
  LinkId link = 0;
  std::string account;
  int64_t slot = 0;
  int64_t pool_size = 0;
  proto::SubjectLists exports;  // the peer's
  std::vector<std::string> without;
};
/// Send no requests or acknowledgements of JetStream on this link, or send them again.
struct WithholdJetStream {
  LinkId link = 0;
  bool on = false;
};
/// Close the link after its pending output has been sent, if `reason` permits that.
struct Close {
  LinkId link = 0;
  proto::CloseReason reason = proto::CloseReason::kClientClosed;
};
/// Refuse connections to the cluster port for this time from now on. Servers that know this one
/// only by gossip then give up, and servers that have it configured try again. 0: accept again.
struct RefuseRoutes {
  uint64_t for_ms = 0;
};
/// Announce these addresses to the clients of this server, own ones first.
struct TellClients {
  std::vector<std::string> urls;
  std::vector<std::string> websocket_urls;  // the same for WebSocket clients
  std::vector<std::string> leaf_urls = {};  // for leaf nodes; only those of other servers
};
/// Write a log line. If it has a link, the caller adds the prefix "ip:port - rid:n - ".
struct LogLine {
  base::LogLevel level = base::LogLevel::kInfo;
  LinkId link = 0;
  std::string text;
};
/// The cluster has a new name.
struct Rename {
  std::string name;
};
/// All connections of every configured route have been up, and each peer has answered there, so the
/// interest of its clients has arrived. Sent once, if `awaits_mesh`.
struct MeshStands {};
/// Run JetStream here, or do not, unless it has streams: then OwnStreams is on its way.
struct PlaceStreams {
  bool here = false;
  std::string elsewhere;  // the server that runs it instead
  bool remember = false;  // after a restart, too, that it has the streams; else forget others
};
/// Make this durable, however long it takes, and answer with StoreRecordSaved.
struct SaveStoreRecord {
  StoreRecord record;
};
/// Try once to make this durable, and answer with IncarnationsSaved.
struct SaveIncarnations {
  IncarnationRecord record;
};
/// Run JetStream here as a member, unless it does. Streams that were loaded at the start wait for
/// this, or for PlaceStreams.
struct JoinCluster {
  StoreRecord record;
};
/// Serve nothing until one of those two, and keep all files.
struct StopStreams {};
/// The connection that carries frames to another member.
struct MemberRoute {
  StoreId store = 0;
  LinkId link = 0;
  unsigned shard = 0;  // that has the link; the caller fills it in
  friend bool operator==(const MemberRoute&, const MemberRoute&) = default;
};
/// What a running engine needs to know about the routes. Sent when it changes.
struct StreamRoutes {
  std::vector<MemberRoute> members = {};  // by store
  /// While servers disagree: the engine ignores the messages of all other routes.
  std::optional<std::vector<LinkId>> only_from = {};
  std::string obstacle = {};  // why ReplicasWanted would found no cluster; empty: it would
  friend bool operator==(const StreamRoutes&, const StreamRoutes&) = default;
};

/// Clients here may ask for the JetStream of nats-servers, which take requests in the system
/// account only; or there are no such servers any more.
struct RelayStreamRequests {
  bool on = false;
  std::string refusal = {};  // instead: no JetStream is in reach, and requests get this reason
  friend bool operator==(const RelayStreamRequests&, const RelayStreamRequests&) = default;
};

/// The account has lost a link for which `jetstream_cluster_migrate` is set, or has them all again.
struct BarLeaders {
  std::string account;
  bool on = false;
};

using Action = std::variant<Resolve, Connect, Abandon, CheckPassword, Send, Proceed, CompressOutput,
                            DecompressInput, Register, Reassign, WithholdJetStream, Close,
                            RefuseRoutes, TellClients, LogLine, Rename, MeshStands, PlaceStreams,
                            SaveStoreRecord, SaveIncarnations, JoinCluster, StopStreams,
                            StreamRoutes, RelayStreamRequests, BarLeaders>;

}  // namespace martlet::cluster
