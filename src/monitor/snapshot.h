// The monitor's data about the server: counters, and pieces with data from shards.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <martlet/options.h>

#include "accounts/catalog.h"
#include "base/unix_socket.h"
#include "json/writer.h"
#include "metrics/diagnosis.h"
#include "metrics/listing.h"
#include "proto/route_info.h"
#include "proto/server_info.h"
#include "proto/tls_facts.h"
#include "subject/account.h"

namespace martlet::monitor {

/// Sums over the shards.
struct Totals {
  uint64_t connections = 0;
  uint64_t total_connections = 0;
  // For clients.
  uint64_t in_msgs = 0;
  uint64_t in_bytes = 0;
  uint64_t out_msgs = 0;
  uint64_t out_bytes = 0;
  uint64_t slow_consumers = 0;
  uint64_t stale_connections = 0;
  uint64_t pinned_account_fails = 0;
  uint64_t stalled_clients = 0;
  uint64_t subscriptions = 0;
  uint64_t subscriptions_made = 0;  // ever
  // For routes.
  uint64_t route_in_msgs = 0;
  uint64_t route_in_bytes = 0;
  uint64_t route_out_msgs = 0;
  uint64_t route_out_bytes = 0;
  uint64_t slow_routes = 0;
  uint64_t stale_routes = 0;
  uint64_t remote_subscriptions = 0;
  uint64_t remote_subscriptions_made = 0;
  uint64_t interest_differences = 0;
  // For links to leaf nodes and hubs.
  uint64_t leaves = 0;
  uint64_t leaf_in_msgs = 0;
  uint64_t leaf_in_bytes = 0;
  uint64_t leaf_out_msgs = 0;
  uint64_t leaf_out_bytes = 0;
  uint64_t slow_leaves = 0;
  uint64_t stale_leaves = 0;
  uint64_t leaf_subscriptions = 0;
  uint64_t leaf_subscriptions_made = 0;
  uint64_t linked_servers = 0;  // that share the system account, also through gateways
  // For gateways.
  uint64_t gateway_in_msgs = 0;
  uint64_t gateway_in_bytes = 0;
  uint64_t gateway_out_msgs = 0;
  uint64_t gateway_out_bytes = 0;
  uint64_t slow_gateways = 0;
  uint64_t stale_gateways = 0;
  // Messages that arrived too late.
  uint64_t lost_interest = 0;
  uint64_t lost_routes = 0;
  /// Turns of shards that lasted too long, by what they were busy with.
  std::vector<std::pair<std::string_view, uint64_t>> long_turns;
  uint64_t longest_turn_ns = 0;

  // For connections of all kinds.
  uint64_t all_in_msgs() const { return in_msgs + route_in_msgs + leaf_in_msgs + gateway_in_msgs; }
  uint64_t all_in_bytes() const {
    return in_bytes + route_in_bytes + leaf_in_bytes + gateway_in_bytes;
  }
  uint64_t all_out_msgs() const {
    return out_msgs + route_out_msgs + leaf_out_msgs + gateway_out_msgs;
  }
  uint64_t all_out_bytes() const {
    return out_bytes + route_out_bytes + leaf_out_bytes + gateway_out_bytes;
  }
  uint64_t all_slow() const { return slow_consumers + slow_routes + slow_leaves + slow_gateways; }
  uint64_t all_stale() const {
    return stale_connections + stale_routes + stale_leaves + stale_gateways;
  }
  // As in the reference, without what other clusters want.
  uint64_t all_subscriptions() const {
    return subscriptions + remote_subscriptions + leaf_subscriptions;
  }
  uint64_t all_subscriptions_made() const {
    return subscriptions_made + remote_subscriptions_made + leaf_subscriptions_made;
  }
};

/// The traffic of an account.
struct AccountTotals {
  uint64_t in_msgs = 0;
  uint64_t in_bytes = 0;
  uint64_t out_msgs = 0;
  uint64_t out_bytes = 0;
  uint64_t slow_consumers = 0;

  void Add(const AccountTotals& more) {
    in_msgs += more.in_msgs;
    in_bytes += more.in_bytes;
    out_msgs += more.out_msgs;
    out_bytes += more.out_bytes;
    slow_consumers += more.slow_consumers;
  }
};

/// The accounts that the server has now: configured, built in or resolved. Those that only other
/// servers mention are not among them. Nothing is copied, so that a page pays for what it shows.
struct AccountView {
  struct Use {
    AccountTotals closed;  // the traffic of connections that have closed
    bool has_clients = false;
  };

  bool contains(std::string_view name) const { return catalog.Find(name) != nullptr; }
  /// Its name for people: that in its JWT, if it has one.
  std::string_view TagOf(std::string_view name) const;
  /// The number of those with connections.
  size_t CountActive() const;

  const accounts::Catalog& catalog;
  std::function<Use(subject::AccountId)> use_of;
};

/// What one shard, or all, have of an account.
struct AccountSum {
  uint64_t connections = 0;  // clients
  uint64_t subscriptions = 0;
  AccountTotals clients = {};  // and links, that are connected
  AccountTotals routes = {};
  uint64_t pending_bytes = 0;  // for its clients and links
  uint64_t links = 0;
  AccountTotals of_links = {};  // their share of all its traffic, closed ones included
  AccountTotals gateways = {};

  uint64_t total_connections() const { return connections + links; }
  void Add(const AccountSum& more) {
    connections += more.connections;
    subscriptions += more.subscriptions;
    clients.Add(more.clients);
    routes.Add(more.routes);
    pending_bytes += more.pending_bytes;
    links += more.links;
    of_links.Add(more.of_links);
    gateways.Add(more.gateways);
  }
};

/// The number of requests for each endpoint, by path.
using RequestCounts = std::map<std::string, uint64_t, std::less<>>;

/// The data about the cluster.
struct ClusterSnapshot {
  std::string name;
  uint16_t port = 0;  // bound
  uint64_t routes = 0;
  uint64_t remotes = 0;
  uint64_t member_differences = 0;
  // Where the streams are, if JetStream is on. Not decided while a new cluster waits.
  bool streams_decided = true;
  std::string streams_elsewhere;      // the other server that has them
  bool streams_replicated = false;    // this server is a member
  std::string streams_conflict = {};  // how the servers disagree; empty: they do not
  std::string streams_waiting = {};   // why no JetStream is in reach, and the way out
  // It verifies signatures, so only the page that needs it calls it.
  std::function<void(std::vector<metrics::Diagnosis>&)> diagnose_credentials = {};
};

struct CertificateExpiry {
  std::string_view port;
  int64_t unix_ns = 0;
  bool is_first = true;  // false: of another of its `certs`, or of an authority
};

/// One of `leafnodes.remotes` that is not disabled.
struct RemoteState {
  std::string account;
  std::vector<std::string> urls;  // as configured, with their credentials
  bool is_connected = false;
  uint64_t down_ms = 0;    // since its link was lost, or its first attempt began
  std::string error = {};  // of the last attempt; empty: unknown
};

/// Another cluster that this server knows, from its configuration or from others.
struct OtherCluster {
  std::string name;
  bool is_configured = false;
  std::vector<std::string> addresses = {};  // host:port
  uint64_t down_ms = 0;                     // without an outbound link
  std::string error = {};                   // the last one meanwhile; empty: none
};

/// The control shard's data about gateways.
struct GatewaySnapshot {
  uint16_t port = 0;  // bound
  std::string advertised_host;
  uint16_t advertised_port = 0;
  std::vector<OtherCluster> clusters = {};  // by name

  const OtherCluster* Find(std::string_view name) const;
};

/// Recent totals of JetStream.
struct StreamTotals {
  uint64_t memory_bytes = 0;
  uint64_t store_bytes = 0;
  uint64_t reserved_memory_bytes = 0;
  uint64_t reserved_store_bytes = 0;
  uint64_t accounts = 0;
  uint64_t streams = 0;
  uint64_t consumers = 0;
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t requests = 0;  // to its API
  uint64_t errors = 0;    // among the answers
  int disk_error = 0;     // errno, while the disk refuses writes
  bool disk_hangs = false;
  uint64_t offline = 0;     // streams whose files cannot be read
  uint64_t replicated = 0;  // streams
  std::string meta = {};    // a JSON object; empty: it is in no cluster with replicas
  int64_t max_memory_bytes = 0;
  int64_t max_store_bytes = 0;
  std::string store_dir;  // empty: JetStream is off
};

/// The question for the stream shards.
struct StreamQuestion {
  std::string account;    // empty: all
  std::string stream;     // whether it is there; empty: nothing to check
  std::string consumer;   // the same for one of its consumers
  bool accounts = false;  // tell of each account
  bool streams = false;   // and of its streams
  bool consumers = false;
  bool config = false;  // of the streams
  bool raft = false;
  bool group_names = false;  // of streams and consumers
  bool led_only = false;     // no streams that another server leads
  uint64_t offset = 0;       // among the accounts
  uint64_t limit = UINT64_MAX;
  bool is_health_check = false;  // it does not wait behind other questions
  // In place of all of the above.
  bool metrics = false;
  bool diagnoses = false;
  bool exporter_names = false;
  uint64_t streams_max = 0;
  uint64_t consumers_max = 0;
  metrics::Selection selection = {};
  bool storage = false;  // with `diagnoses`
};
struct OfflineStream {
  std::string account;  // empty if unknown, like `stream`
  std::string stream;
  std::string error;
};
using UnresolvedNames = std::set<std::string, std::less<>>;
struct StreamAnswer {
  std::string accounts;                // a JSON array
  std::string missing;                 // what was asked for and is not there
  std::vector<OfflineStream> offline;  // among those asked for
  // Of a member.
  std::string meta_error = {};    // empty: it follows a meta leader and is current
  std::string meta_cluster = {};  // a JSON object, like `raft_groups`
  std::string raft_groups = {};
  // With `group_names`.
  uint64_t led_streams = 0;
  uint64_t led_consumers = 0;
  // With `metrics` or `diagnoses`.
  std::string listing = {};  // text for Prometheus, or a JSON array of streams
  metrics::Unlisted unlisted = {};
  std::vector<metrics::Diagnosis> diagnoses = {};
  std::vector<metrics::Diagnosis> stop_reasons = {};
  std::string storage = {};  // a JSON object
};

/// What became of one option of docs/tuning.md.
struct TuningOutcome {
  std::string_view key;
  std::string wanted;
  std::string got;
  std::string why;  // the host did not allow what was wanted; may be empty
};

struct TuningSnapshot {
  std::span<const TuningOutcome> outcomes;  // empty: no tuning option is set
  std::vector<int64_t> shard_connections;
  std::optional<int64_t> connections_elsewhere;  // none: connections are not steered
};

/// The state of the server at the time of the answer. Borrows everything except numbers.
struct ServerSnapshot {
  const Options& options;
  const proto::ServerInfo& info;
  const RequestCounts& requests;
  std::optional<ClusterSnapshot> cluster;  // none: the server is in no cluster
  Totals totals;
  int64_t start_ns = 0;  // since 1970, like all times here
  int64_t now_ns = 0;
  uint64_t resident_bytes = 0;
  double cpu_percent = 0;
  uint64_t cpu_ns = 0;
  unsigned cores = 0;
  unsigned shards = 0;
  int websocket_port = 0;
  std::span<const std::string> websocket_urls = {};  // of the cluster
  int leaf_port = 0;
  int mqtt_port = 0;
  double leaf_auth_timeout_seconds = 0;
  // When certificates end, since 1970. 0: there is none.
  int64_t tls_not_after_ns = 0;
  int64_t websocket_tls_not_after_ns = 0;
  int64_t route_tls_not_after_ns = 0;
  int64_t leaf_tls_not_after_ns = 0;
  int64_t mqtt_tls_not_after_ns = 0;
  uint64_t pending_bytes = 0;  // output that slow readers have not taken yet
  uint64_t pending_bytes_max = 0;
  bool accepts = true;  // whether clients can connect
  int64_t config_loaded_ns = 0;
  std::string_view config_digest;  // empty: no file
  AccountView accounts;
  int64_t connect_line_bytes_max = 0;  // 0: as for other control lines
  StreamTotals streams;
  const StreamAnswer* stream_details = nullptr;          // if they were asked for
  const UnresolvedNames* unresolved_accounts = nullptr;  // their streams are stored but not served
  TuningSnapshot tuning;
  bool over_nats = false;  // the answer is for the system account, not for the monitoring port
  std::optional<GatewaySnapshot> gateway = {};  // none: the server has no gateways
  int64_t gateway_tls_not_after_ns = 0;
  std::span<const CertificateExpiry> certificates = {};
  bool reload_failed = false;  // the last one
  /// For the event STATSZ, by which nats-servers in other clusters find the members of their meta
  /// group. They would wait for this server, and also if they took it for one of another domain.
  bool hides_jetstream = false;

  /// Empty: it has neither routes nor gateways.
  std::string_view cluster_name() const { return cluster ? cluster->name : options.gateway.name; }
  json::Writer::Layout layout() const {
    return over_nats ? json::Writer::Layout::kCompact : json::Writer::Layout::kIndented;
  }
};

struct SubscriptionInfo {
  std::string subject;
  std::string queue;  // empty: none
  std::string sid;
  uint64_t msgs = 0;  // delivered to it
  uint64_t max = 0;   // the subscription ends after this number; 0: never
  uint64_t cid = 0;
  std::string_view account =
      subject::kGlobalAccountName;  // of its client; lives as long as the server
};

/// What a link to a leaf node or a hub has besides the data of a client.
struct LinkInfo {
  std::string peer_name;
  std::string_view compression;  // static text
  uint32_t key = 0;              // identifies the interest received through this link
  bool is_spoke = false;
  bool is_isolated = false;
};

struct ConnectionInfo {
  uint64_t cid = 0;
  std::string ip;
  uint16_t port = 0;
  int64_t start_ns = 0;
  int64_t last_activity_ns = 0;
  int64_t stop_ns = 0;      // 0: open
  std::string_view reason;  // the reason for closing it; static text
  int64_t rtt_ns = 0;       // 0: unknown
  uint64_t pending_bytes = 0;
  uint64_t in_msgs = 0;
  uint64_t in_bytes = 0;
  uint64_t out_msgs = 0;
  uint64_t out_bytes = 0;
  uint64_t stalls = 0;
  uint32_t subscriptions = 0;
  std::string name;
  std::string lang;
  std::string version;
  std::string user;                                        // [REDACTED] for a token
  std::string_view account = subject::kGlobalAccountName;  // lives as long as the server
  // Of a user with a JWT, if `auth` was requested. A closed connection keeps no `jwt`.
  std::string jwt;
  std::string issuer_key;
  std::vector<std::string> tags;
  bool websocket = false;
  bool mqtt = false;
  uint8_t mqtt_version = 0;  // the protocol level; 0: not known yet
  std::string mqtt_client;
  std::string proxy;                         // the key of the trusted proxy between; empty: none
  std::optional<base::PeerProcess> process;  // of a client of the Unix socket
  std::optional<proto::TlsFacts> tls;
  std::optional<LinkInfo> link;                     // none: it is a client
  std::vector<SubscriptionInfo> subscription_list;  // if it was requested
};

/// The control shard's data about a route.
struct RouteLink {
  uint64_t rid = 0;
  std::string remote_id;
  std::string remote_name;
  bool did_solicit = false;
  bool is_configured = false;
  std::string account;  // empty: it belongs to a pool, or carries all accounts
  std::string compression;
  proto::SubjectLists import;  // of the peer
  proto::SubjectLists exports;
};

/// The data that a route's shard has about it.
struct RouteInfo {
  uint64_t rid = 0;
  uint32_t key = 0;  // identifies the interest received through this route
  std::string ip;
  uint16_t port = 0;
  int64_t start_ns = 0;
  int64_t last_activity_ns = 0;
  int64_t rtt_ns = 0;  // 0: unknown
  uint64_t pending_bytes = 0;
  uint64_t in_msgs = 0;
  uint64_t in_bytes = 0;
  uint64_t out_msgs = 0;
  uint64_t out_bytes = 0;
  uint64_t subscriptions = 0;
  int64_t silent_ns = 0;  // how long a PING has been waiting for its PONG
};

/// A registered link to or from another cluster.
struct GatewayInfo {
  std::string cluster;
  bool is_outbound = false;
  uint32_t key = 0;  // identifies the interest received through an outbound one
  std::string peer_name = {};
  ConnectionInfo connection = {};  // its `name` is the id of the peer
};

/// One subscription interest of the server behind a route, a link or a gateway.
struct InterestInfo {
  uint32_t key = 0;          // of the route or link
  std::string_view account;  // lives as long as the server
  std::string subject;
  std::string queue;  // empty: none
};

/// A connection whose output has been waiting for a second or more, or that was closed for it.
struct SlowReader {
  enum class Cause : uint8_t { kUnknown, kReader, kNetwork };

  bool is_route = false;
  bool is_link = false;
  bool is_gateway = false;  // then `name` is that of the cluster
  uint64_t id = 0;
  std::string name;
  std::string address;
  std::string user;
  std::string_view account;  // lives as long as the server
  std::string subject;       // of most of the backlog; empty: unknown
  uint64_t backlog_bytes = 0;
  int64_t since_ns = 0;
  int64_t closed_ns = 0;    // 0: it is open
  std::string_view reason;  // for closing it
  Cause cause = Cause::kUnknown;
  int64_t rtt_ns = 0;
  uint64_t retransmissions = 0;
};

/// A piece of one shard's data. The monitor sets the request, and the shard fills in the rest.
///
/// A shard has one walk at a time. `first` starts a new one. Without it, the walk continues after
/// the last piece. Objects that are created or deleted during the walk may be missing.
struct Piece {
  enum class Kind : uint8_t {
    kConnections,    // open ones
    kClosed,         // the most recently closed ones
    kSubscriptions,  // of open connections: of all, or of `cids`, one after the other
    kCache,
    kSummary,  // `accounts`, `slow`, `gateways`, and the first links in `connections`; the last
               // piece also has the cache and the routes
    kLinks,    // in `connections`: those of `account` that are up
    kLinkInterest,     // of their peers, by `account` and `test`; any shard knows it
    kRoutes,           // registered ones
    kInterest,         // of other servers; any shard knows it
    kGateways,         // registered ones
    kGatewayAccounts,  // in `announced`, by `account`, for the inbound gateways in `cids`
    kGatewayInterest,  // of other clusters, by `account`; any shard knows it
    kStreams,          // of the stream shards
    kKick,             // closes the client `cid`
    kLameDuck,         // asks it to move to another server
  };

  // The request.
  Kind kind = Kind::kConnections;
  bool first = true;
  uint64_t cid = 0;            // kConnections, kClosed: only this one; 0: all
  bool auth = false;           // kConnections: also what their JWTs say
  std::vector<uint64_t> cids;  // kSubscriptions: of these connections; constant during a walk
  std::string test;            // kSubscriptions: only those that overlap this filter; empty: all
  std::string account;         // kSubscriptions: only those of this account; empty: all
  uint64_t skip = 0;           // kSubscriptions: skip this number of them ...
  uint64_t take = 0;           // ... and then return this number

  StreamQuestion stream_question;  // kStreams

  // The answer.
  StreamAnswer stream_answer;
  bool last = true;  // the walk is complete
  std::vector<ConnectionInfo> connections;
  std::vector<SubscriptionInfo> subscriptions;
  std::vector<RouteInfo> routes;
  std::vector<GatewayInfo> gateways;
  std::vector<std::pair<uint64_t, std::string_view>> announced;  // a gateway, and an account
  std::vector<InterestInfo> interest;
  std::vector<std::pair<std::string_view, AccountSum>> accounts;
  std::vector<SlowReader> slow;  // the furthest behind
  uint64_t slow_clients = 0;     // that are open, listed or not
  uint64_t slow_links = 0;
  uint64_t matched = 0;  // kSubscriptions: in this piece, returned or not; 1 if it has `cid`
  bool refused = false;  // kLameDuck: the client would not understand
  uint64_t cache_hits = 0;
  uint64_t cache_misses = 0;
  uint64_t cache_entries = 0;

  /// Shards use the monotonic clock. The control shard converts these times to times since 1970.
  void ShiftTimes(int64_t by_ns) {
    for (ConnectionInfo& info : connections) {
      info.start_ns += by_ns;
      info.last_activity_ns += by_ns;
      if (info.stop_ns != 0) info.stop_ns += by_ns;
    }
    for (SlowReader& reader : slow) {
      reader.since_ns += by_ns;
      if (reader.closed_ns != 0) reader.closed_ns += by_ns;
    }
    for (GatewayInfo& info : gateways) {
      info.connection.start_ns += by_ns;
      info.connection.last_activity_ns += by_ns;
    }
    for (RouteInfo& info : routes) {
      info.start_ns += by_ns;
      info.last_activity_ns += by_ns;
    }
  }

  /// Clears the answer of the previous request and keeps its memory.
  void ClearAnswer() {
    last = true;
    refused = false;
    matched = slow_clients = slow_links = cache_hits = cache_misses = cache_entries = 0;
    connections.clear();
    subscriptions.clear();
    routes.clear();
    gateways.clear();
    announced.clear();
    interest.clear();
    accounts.clear();
    slow.clear();
    stream_answer = {};
  }
};

}  // namespace martlet::monitor
