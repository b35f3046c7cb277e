// All settings that users can change, with defaults and units. Plain data.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <martlet/access_options.h>

namespace martlet {

enum class IoBackend : uint8_t { kAuto, kUring, kEpoll };

/// The goal for which the engine is tuned. docs/tuning.md describes what each profile sets and
/// costs.
enum class Profile : uint8_t { kBalanced, kLatency, kThroughput };

/// The format of log lines: docs/logs.md.
enum class LogFormat : uint8_t { kText, kJson };

/// The key `ocsp_peer`: whether the responder that a peer's certificate names is asked about it.
struct OcspPeerOptions {
  bool verify = false;  // verify
  // allowed_clockskew, between this server and the responder
  std::chrono::nanoseconds allowed_clock_skew = std::chrono::seconds(30);
  std::chrono::nanoseconds timeout = std::chrono::seconds(2);  // ca_timeout
  // cache_ttl_when_next_update_unset
  std::chrono::nanoseconds default_lifetime = std::chrono::hours(1);
  bool warn_only = false;               // warn_only
  bool unknown_is_good = false;         // unknown_is_good
  bool allow_when_unreachable = false;  // allow_when_ca_unreachable
  friend bool operator==(const OcspPeerOptions&, const OcspPeerOptions&) = default;
};

/// The key `ocsp_cache`: the responses that `ocsp_peer` keeps in memory.
struct OcspCacheOptions {
  bool enabled = true;            // type: local
  bool preserve_revoked = false;  // preserve_revoked; a revocation is kept after it has expired
  friend bool operator==(const OcspCacheOptions&, const OcspCacheOptions&) = default;
};

/// A block `tls` for a port on which others connect. The comment of each member names its key.
struct TlsOptions {
  struct Pair {
    std::string cert_file;
    std::string key_file;
    friend bool operator==(const Pair&, const Pair&) = default;
  };
  bool enabled = false;                        // whether there is a block
  std::vector<Pair> certificates;              // cert_file and key_file, or certs
  std::string ca_file;                         // ca_file, for client certificates
  bool verify = false;                         // verify
  std::string min_version;                     // min_version; empty: 1.2
  std::vector<std::string> cipher_suites;      // cipher_suites, of TLS 1.2; empty: the defaults
  std::vector<std::string> curve_preferences;  // curve_preferences; empty: the defaults
  std::vector<std::string> pinned_certs;       // pinned_certs, in lower case; empty: all
  std::chrono::nanoseconds timeout = std::chrono::seconds(2);  // timeout, of the handshake
  bool handshake_first = false;                                // handshake_first
  std::chrono::nanoseconds first_fallback{0};  // the same, if it is a duration; 0: no fallback
  int64_t connections_per_second = 0;          // connection_rate_limit; 0: none
  bool insecure = false;  // insecure; certificates of servers to connect to are not verified
  // verify: optional; a client needs no certificate, but one that it presents must be valid
  bool verify_optional = false;
  // These two are for routes and gateways, whose certificate then replaces their password.
  bool maps_to_user = false;       // verify_and_map
  bool checks_known_urls = false;  // verify_cert_and_check_known_urls
  OcspPeerOptions ocsp_peer;       // ocsp_peer
  friend bool operator==(const TlsOptions&, const TlsOptions&) = default;
};

/// The key `ocsp`: whether connections are shown a signed answer about the server's certificate.
struct StaplingOptions {
  enum class Mode : uint8_t { kAuto, kAlways, kMust, kNever };
  Mode mode = Mode::kAuto;  // mode; auto: only for certificates that demand it
  std::string responder;    // url; empty: the one that the certificate names
  // allowed_clockskew, between this server and the responder; at most 5 minutes
  std::chrono::nanoseconds allowed_clock_skew = std::chrono::seconds(30);
  friend bool operator==(const StaplingOptions&, const StaplingOptions&) = default;
};

/// The block `cluster`. The comment of each member names its key. The defaults are those of the
/// reference (docs/internals/spec/cluster-behaviour.md section 14).
struct ClusterOptions {
  std::string name;                 // name; empty: generated at start
  std::string host = "0.0.0.0";     // host
  int port = 0;                     // port; 0: no cluster, -1: any free one
  std::vector<std::string> routes;  // routes, as URLs
  std::string advertise;            // advertise; host[:port] announced to other servers
  bool no_advertise = false;        // no_advertise
  int64_t connect_retries = 0;      // connect_retries, for servers learnt by gossip
  bool connect_backoff = false;     // connect_backoff
  std::string user;                 // authorization.user; empty: no login is required
  std::string password;             // authorization.password
  std::chrono::nanoseconds auth_timeout = std::chrono::seconds(2);  // authorization.timeout
  SubjectRules import;                                   // permissions.import: taken from others
  SubjectRules exports;                                  // permissions.export: offered to others
  int64_t pool_size = 3;                                 // pool_size; below 1: no pool
  std::vector<std::string> pinned_accounts;              // accounts, and $SYS if there is a pool
  std::string compression = "accept";                    // compression
  std::vector<std::chrono::nanoseconds> rtt_thresholds;  // compression.rtt_thresholds
  std::chrono::nanoseconds ping_interval{0};   // ping_interval; 0: as for clients, at most 30 s
  int ping_max = 0;                            // ping_max; 0: as for clients
  std::chrono::nanoseconds write_deadline{0};  // write_deadline; 0: as for clients
  bool close_at_write_deadline = false;        // write_timeout: close
  std::chrono::nanoseconds accept_after_mesh{
      0};                          // accept_after_mesh; 0: clients are accepted at once
  TlsOptions tls;                  // tls; both sides always need a valid certificate
  std::string alternate_password;  // authorization.alternate_password; empty: none
  bool allow_unlisted = false;     // allow_unlisted; any server may join a port without a login
  friend bool operator==(const ClusterOptions&, const ClusterOptions&) = default;
};

/// An element of `gateway.gateways`.
struct RemoteGatewayOptions {
  std::string name;               // name, of the other cluster
  std::vector<std::string> urls;  // url, urls
  TlsOptions tls;                 // tls; unless it is enabled, that of the block `gateway` applies
  friend bool operator==(const RemoteGatewayOptions&, const RemoteGatewayOptions&) = default;
};

/// The block `gateway`. The comment of each member names its key.
struct GatewayOptions {
  std::string name;              // name, which is also that of the cluster
  std::string host = "0.0.0.0";  // host
  int port = 0;                  // port; 0: no gateways, -1: any free one
  std::string advertise;         // advertise; host[:port] announced to other clusters
  std::string user;              // authorization.user; empty: no login is required
  std::string password;          // authorization.password
  std::chrono::nanoseconds auth_timeout = std::chrono::seconds(2);  // authorization.timeout
  int64_t connect_retries = 0;                 // connect_retries, for clusters learnt by gossip
  bool connect_backoff = false;                // connect_backoff
  bool reject_unknown = false;                 // reject_unknown_cluster
  std::chrono::nanoseconds ping_interval{0};   // ping_interval; 0: as for clients, at most 15 s
  int ping_max = 0;                            // ping_max; 0: as for clients
  std::chrono::nanoseconds write_deadline{0};  // write_deadline; 0: as for clients
  bool close_at_write_deadline = false;        // write_timeout: close
  TlsOptions tls;                              // tls; both sides always need a valid certificate
  std::vector<RemoteGatewayOptions> remotes;   // gateways
  std::string alternate_password;              // authorization.alternate_password; empty: none
  bool allow_unlisted = false;  // allow_unlisted; any server may join a port without a login
  friend bool operator==(const GatewayOptions&, const GatewayOptions&) = default;
};

/// The value of `jetstream.cipher`.
enum class StoreCipher : uint8_t { kChaCha, kAes };

/// Within what the name of a stream is unique. kDefault is kCluster, with a warning about gateways.
enum class JetStreamScope : uint8_t { kDefault, kCluster, kSupercluster };

/// The block `jetstream.offload`. The comment of each member names its key.
struct OffloadOptions {
  std::string url;               // url; empty: nothing is offloaded
  std::string endpoint;          // endpoint; empty: that of AWS
  std::string region;            // region; empty: AWS_REGION, or us-east-1
  std::string credentials_file;  // credentials_file; empty: as AWS's tools find them
  std::string ca_file;           // ca_file; empty: AWS_CA_BUNDLE, or the system's authorities
  int64_t cache_bytes = int64_t{128} << 20;  // cache
  bool instance_role = false;                // instance_role
  bool virtual_hosted = false;               // virtual_hosted
  std::string server_side_encryption;        // server_side_encryption; empty: the bucket's default
  std::string kms_key_id;                    // kms_key_id
  friend bool operator==(const OffloadOptions&, const OffloadOptions&) = default;
};

/// The block `jetstream`. The comment of each member names its key.
struct JetStreamOptions {
  bool enabled = false;           // enabled
  std::string store_dir;          // store_dir; empty: "nats" among the temporary files
  int64_t max_memory_bytes = -1;  // max_memory_store; -1: three quarters of the memory
  int64_t max_store_bytes = -1;   // max_file_store; -1: three quarters of the free space
  std::string domain;             // domain
  bool strict = true;             // strict
  // sync_interval; 0: each acknowledgement means that the message is synced
  std::chrono::nanoseconds sync_interval{0};
  std::chrono::nanoseconds max_duplicate_window{0};  // limits.duplicate_window; 0: none
  int64_t max_ack_pending = 0;                       // limits.max_ack_pending; 0: none
  int64_t max_request_batch = 0;                     // limits.max_request_batch; 0: none
  int64_t max_consumers = 0;  // limits.default_max_consumers; 0: 1000, below 0: no limit
  bool ack_fc_v2 = false;     // js_ack_fc_v2 in the top-level feature_flags
  // Limits of batches; 0 or less: the default.
  int64_t max_batches_per_stream = 0;         // limits.batch.max_inflight_per_stream
  int64_t max_batches_total = 0;              // limits.batch.max_inflight_total
  int64_t max_batch_messages = 0;             // limits.batch.max_msgs
  std::chrono::nanoseconds batch_timeout{0};  // limits.batch.timeout
  unsigned shards = 1;                        // shards: the threads that run streams, 1 to 16
  // In a cluster.
  std::string unique_tag;      // unique_tag; replicas differ in the server tag that starts so
  int64_t max_ha_assets = 0;   // limits.max_ha_assets, per server; 0: none
  bool replica_reads = false;  // replica_reads: any replica answers direct gets
  // Encryption at rest.
  std::string key;                            // key; empty: nothing is encrypted
  std::string previous_key;                   // prev_key
  StoreCipher cipher = StoreCipher::kChaCha;  // cipher
  // With gateways.
  JetStreamScope scope = JetStreamScope::kDefault;  // scope
  bool parallel_writes = false;  // parallel_writes: true; synced writes overlap on any slow disk
  OffloadOptions offload = {};   // offload
  bool confirm_stores = false;   // confirm_stores: a doubtful store waits instead of serving
  bool serial_writes = false;    // parallel_writes: false; they never overlap
  friend bool operator==(const JetStreamOptions&, const JetStreamOptions&) = default;
};

/// The key `resolver`: where account JWTs come from.
struct ResolverOptions {
  enum class Kind : uint8_t { kNone, kMemory, kUrl, kFull, kCache };

  Kind kind = Kind::kNone;
  std::string url;                             // of kUrl
  TlsOptions tls;                              // resolver_tls
  std::string directory;                       // dir
  int64_t limit = 0;                           // limit; 0: the default of its kind
  bool allow_delete = false;                   // allow_delete
  bool hard_delete = false;                    // hard_delete
  std::chrono::nanoseconds interval{0};        // interval; 0: the default
  std::chrono::nanoseconds ttl{0};             // ttl; 0: the default
  std::chrono::nanoseconds timeout{0};         // timeout; 0: the default
  std::map<std::string, std::string> preload;  // resolver_preload: JWTs by account key
  friend bool operator==(const ResolverOptions&, const ResolverOptions&) = default;
};

/// The block `websocket`. The comment of each member names its key.
struct WebsocketOptions {
  std::string host = "0.0.0.0";                // host
  int port = 0;                                // port; 0: no listener, -1: any free one
  std::string advertise;                       // advertise; host[:port] announced to other servers
  bool same_origin = false;                    // same_origin
  std::vector<std::string> allowed_origins;    // allowed_origins; empty: all
  bool compression = false;                    // compression
  std::map<std::string, std::string> headers;  // headers, of the answer
  std::chrono::nanoseconds handshake_timeout{0};  // handshake_timeout; 0: none
  std::chrono::nanoseconds ping_interval{0};      // ping_interval; 0: as for other clients
  std::string user;                               // authorization.user; empty: as for others
  std::string password;                           // authorization.password
  std::string token;                              // authorization.token
  std::chrono::nanoseconds auth_timeout{0};       // authorization.timeout; 0: as for others
  std::string no_auth_user;                       // no_auth_user; empty: as for others
  std::string user_cookie;                        // user_cookie
  std::string password_cookie;                    // pass_cookie
  std::string token_cookie;                       // token_cookie
  TlsOptions tls;                                 // tls
  std::string jwt_cookie;                         // jwt_cookie
  friend bool operator==(const WebsocketOptions&, const WebsocketOptions&) = default;
};

/// The block `unix_socket`: a Unix domain socket for clients on the same host.
struct UnixSocketOptions {
  std::string path;      // path; at most 107 bytes; empty: no socket
  uint32_t mode = 0600;  // mode, of the file; whoever may write to it can connect
  friend bool operator==(const UnixSocketOptions&, const UnixSocketOptions&) = default;
};

/// The block `mqtt`. The comment of each member names its key.
struct MqttOptions {
  std::string host = "0.0.0.0";  // host
  int port = 0;                  // port; 0: no listener, -1: any free one
  TlsOptions tls;                // tls; for verify_and_map, add "MQTT" to access.certificate_types
  std::string user;              // authorization.user; empty: as for others
  std::string password;          // authorization.password
  std::string token;             // authorization.token
  std::string no_auth_user;      // no_auth_user; empty: as for others
  std::chrono::nanoseconds auth_timeout{0};  // authorization.timeout; 0: as for others
  std::chrono::nanoseconds ack_wait{0};      // ack_wait; 0: 30 seconds
  int max_ack_pending = 0;                   // max_ack_pending; at most 65535, 0: 1024
  std::string js_domain;                     // js_domain, of the streams; empty: this server's
  int stream_replicas = 0;                   // stream_replicas; 0: automatic
  bool consumer_memory_storage = false;      // consumer_memory_storage
  std::chrono::nanoseconds consumer_inactive_threshold{0};  // consumer_inactive_threshold; 0: none
  std::chrono::nanoseconds js_api_timeout{0};               // js_api_timeout; 0: 5 seconds
  bool reject_qos2_publish = false;                         // reject_qos2_publish
  bool downgrade_qos2_subscribe = false;                    // downgrade_qos2_subscribe
  // Not in the reference. 0: no limit, else at least a second.
  std::chrono::nanoseconds max_session_expiry{0};  // max_session_expiry
  std::chrono::nanoseconds max_keep_alive{0};      // max_keep_alive, for MQTT 5; at most 65535 s
  friend bool operator==(const MqttOptions&, const MqttOptions&) = default;
};

/// The `proxy` of a remote: an HTTP proxy that tunnels the connection.
struct LeafProxyOptions {
  std::string url;                      // url; empty: no proxy
  std::string user;                     // username
  std::string password;                 // password
  std::chrono::nanoseconds timeout{0};  // timeout; 0: as dial_timeout
  TlsOptions tls;                       // tls, for an https proxy
  friend bool operator==(const LeafProxyOptions&, const LeafProxyOptions&) = default;
};

/// One of `leafnodes.remotes`: a server or cluster to which this one keeps a link.
struct LeafRemoteOptions {
  std::vector<std::string> urls;                         // url, urls
  std::string account;                                   // account; empty: the global one
  std::string credentials_file;                          // credentials
  std::string nkey_seed;                                 // nkey
  TlsOptions tls;                                        // tls
  bool hub = false;                                      // hub; this server has the role of the hub
  std::vector<std::string> deny_imports;                 // deny_imports
  std::vector<std::string> deny_exports;                 // deny_exports
  bool no_randomize = false;                             // no_randomize
  bool ignore_discovered = false;                        // ignore_discovered_servers
  bool disabled = false;                                 // disabled
  bool isolate = false;                                  // isolate_leafnode_interest
  bool request_isolation = false;                        // request_isolation
  bool ws_compression = false;                           // ws_compression
  bool ws_no_masking = false;                            // ws_no_masking
  std::string compression = "s2_auto";                   // compression
  std::vector<std::chrono::nanoseconds> rtt_thresholds;  // compression.rtt_thresholds
  std::chrono::nanoseconds first_info_timeout = std::chrono::seconds(1);  // first_info_timeout
  std::chrono::nanoseconds dial_timeout{0};   // dial_timeout; 0: that of `leafnodes`
  LeafProxyOptions proxy;                     // proxy
  bool migrate_leaders = false;               // jetstream_cluster_migrate
  std::chrono::nanoseconds migrate_delay{0};  // jetstream_cluster_migrate.leader_migrate_delay
  friend bool operator==(const LeafRemoteOptions&, const LeafRemoteOptions&) = default;
};

/// The block `leafnodes`.
struct LeafOptions {
  std::string host = "0.0.0.0";              // host
  int port = 0;                              // port; 0: no links are accepted, -1: any free one
  std::string advertise;                     // advertise
  bool no_advertise = false;                 // no_advertise
  std::vector<UserOptions> users;            // authorization: its users, or its one user or nkey
  std::string account;                       // authorization.account; empty: the global one
  bool proxy_required = false;               // authorization.proxy_required
  std::chrono::nanoseconds auth_timeout{0};  // authorization.timeout; 0: the default
  TlsOptions tls;                            // tls
  bool map_certificates = false;             // tls.verify_and_map
  std::string min_version;                   // min_version; empty: any
  std::string compression = "s2_auto";       // compression
  std::vector<std::chrono::nanoseconds> rtt_thresholds;  // compression.rtt_thresholds
  bool isolate = false;                                  // isolate_leafnode_interest
  std::chrono::nanoseconds ping_interval{0};             // ping_interval; 0: as for clients
  int ping_max = 0;                                      // ping_max; 0: as for clients
  std::chrono::nanoseconds write_deadline{0};            // write_deadline; 0: as for clients
  bool close_at_write_deadline = false;                  // write_timeout: close
  std::chrono::nanoseconds reconnect = std::chrono::seconds(1);     // reconnect
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds(1);  // dial_timeout
  std::vector<LeafRemoteOptions> remotes;                           // remotes
  friend bool operator==(const LeafOptions&, const LeafOptions&) = default;
};

enum class NumaMemory : uint8_t { kLocal, kAny };
enum class SteerConnections : uint8_t { kAuto, kOff };
enum class HugePages : uint8_t { kOff, kTry, kReserved };

/// How the server uses a host that is tuned for it. Each member is named as its top-level key.
struct TuningOptions {
  std::vector<int> shard_cpus;    // shard i stays on the i-th; empty: the server chooses
  std::vector<int> control_cpus;  // of all other threads; empty: those without a shard, else all
  NumaMemory numa_memory = NumaMemory::kLocal;
  std::chrono::nanoseconds busy_poll{0};  // how long a wait polls the network card; at most 1 ms
  SteerConnections steer_connections = SteerConnections::kAuto;
  int realtime_priority = 0;  // of shards, under SCHED_FIFO; 0: none; at most 49
  HugePages huge_pages = HugePages::kOff;
  bool lock_memory = false;      // affects the whole process
  bool tuning_required = false;  // the server does not start if the host refuses any of these
  friend bool operator==(const TuningOptions&, const TuningOptions&) = default;
};

/// The settings with which a server starts. The comment of each member names its configuration key.
/// The defaults are those of the reference (docs/internals/spec/client-protocol.md section 12).
struct Options {
  // Listening.
  std::string host = "0.0.0.0";  // host
  int port = 4222;               // port; -1: any free one
  std::string server_name;       // server_name; empty: the server id
  std::string client_advertise;  // client_advertise; host:port shown in INFO

  // Shown by the monitor.
  std::vector<std::string> server_tags;                // server_tags, in lower case
  std::map<std::string, std::string> server_metadata;  // server_metadata

  // Limits.
  int64_t max_connections = 65536;                // max_connections
  int64_t max_subscriptions = 0;                  // max_subscriptions, per connection; 0: none
  uint32_t max_subscription_tokens = 0;           // max_sub_tokens; 0: none
  int32_t max_control_line_bytes = 4096;          // max_control_line
  int64_t max_payload_bytes = 1 << 20;            // max_payload; -1: none
  int64_t max_pending_bytes = int64_t{64} << 20;  // max_pending
  bool headers = true;                            // no_header_support, inverted
  bool stall_fast_producers = true;               // no_fast_producer_stall, inverted

  // Timers.
  std::chrono::nanoseconds auth_timeout = std::chrono::seconds(2);        // authorization.timeout
  std::chrono::nanoseconds ping_interval = std::chrono::minutes(2);       // ping_interval
  int ping_max = 2;                                                       // ping_max
  std::chrono::nanoseconds write_deadline = std::chrono::seconds(10);     // write_deadline
  bool retry_writes = false;                                              // write_timeout: retry
  std::chrono::nanoseconds lame_duck_duration = std::chrono::minutes(2);  // lame_duck_duration
  std::chrono::nanoseconds lame_duck_grace_period =
      std::chrono::seconds(10);  // lame_duck_grace_period

  AccessOptions access;
  TlsOptions tls;              // tls, for clients
  bool allow_non_tls = false;  // allow_non_tls
  StaplingOptions stapling;    // ocsp
  // proxy_protocol; clients can come through a load balancer that names them
  bool proxy_protocol = false;
  WebsocketOptions websocket;

  // Log. The first destination that is set is used: file, remote syslog, syslog, else standard
  // error.
  std::string log_file;                     // log_file
  int64_t log_size_limit_bytes = 0;         // log_size_limit, of the file; 0: no rotation
  int64_t log_files_max = 0;                // log_max_num, including the current file; 0: no limit
  std::string remote_syslog;                // remote_syslog; udp://, tcp:// or unix://
  bool syslog = false;                      // syslog, of this machine
  bool debug = false;                       // debug
  bool trace = false;                       // trace
  bool trace_verbose = false;               // trace_verbose
  bool trace_headers = false;               // trace_headers; shows only the headers of payloads
  int max_traced_msg_len = 0;               // max_traced_msg_len, in bytes; 0: whole payloads
  bool log_timestamps = true;               // logtime
  bool log_utc = false;                     // logtime_utc
  LogFormat log_format = LogFormat::kText;  // log_format, not in the reference

  // Routes.
  ClusterOptions cluster;
  std::string system_account = "$SYS";  // system_account; empty: none (no_system_account)
  int connect_error_reports = 3600;     // connect_error_reports
  int reconnect_error_reports = 1;      // reconnect_error_reports

  JetStreamOptions jetstream;

  // Monitoring.
  std::string http_host;                // http; empty: the host for clients
  int http_port = 0;                    // http_port, http; 0: none, -1: any free one
  int https_port = 0;                   // https_port, https; the same with TLS, instead
  std::string http_base_path;           // http_base_path; a prefix of all paths
  uint32_t max_closed_clients = 10000;  // max_closed_clients; the number that the monitor remembers

  // Files.
  std::string pid_file;        // pid_file
  std::string ports_file_dir;  // ports_file_dir

  // Engine (not in the reference).
  int shards = 0;                           // shards; 0: by the CPUs and their quota
  IoBackend io_backend = IoBackend::kAuto;  // io_backend
  Profile profile = Profile::kBalanced;     // profile
  int64_t max_pending_total_bytes = 0;      // max_pending_total; 0: a quarter of the memory
  TuningOptions tuning;

  // New members go last, because programs may initialise this struct by position.
  int32_t max_connect_line_bytes = 0;  // max_connect_line; 0: as max_control_line
  // allowed_algorithms, of nkeys; empty: all. Only Ed25519 is supported, so it must be among them.
  std::vector<std::string> allowed_algorithms;
  bool console = true;            // console; whether the monitoring port serves /console
  UnixSocketOptions unix_socket;  // unix_socket
  ResolverOptions resolver;
  LeafOptions leafnodes;
  // default_js_domain: by account, the domain for which its plain JetStream requests are meant.
  std::map<std::string, std::string> default_js_domains;
  bool upgrade_keeps_tls = true;  // upgrade_keeps_tls; no effect on an embedded server
  MqttOptions mqtt;
  GatewayOptions gateway;
  OcspCacheOptions ocsp_cache;
};

}  // namespace martlet
