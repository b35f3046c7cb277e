// The keys of the top level.
#include "base/text.h"
#include "config/config.h"
#include "config/gateway_rules.h"
#include "config/keys.h"
#include "config/operator_reload.h"
#include "config/reading.h"
#include "config/server_values.h"
#include "config/show.h"
#include "config/tuning_keys.h"

namespace martlet::config {
namespace {

/// For members of Options: zero in the file means the default.
template <auto kMember>
void Option(const Entry& entry, Config& config) {
  auto value = config.options.*kMember;
  ReadInto(entry, value);
  static const Options defaults;
  config.options.*kMember = value == decltype(value){} ? defaults.*kMember : value;
}
template <bool Options::*kMember>
void Switch(const Entry& entry, Config& config) {
  ReadInto(entry, config.options.*kMember);
}
template <bool Options::*kMember>
void InvertedSwitch(const Entry& entry, Config& config) {
  if (const bool* off = entry.Bool()) config.options.*kMember = !*off;
}
template <nanoseconds Options::*kMember>
void DurationOption(const Entry& entry, Config& config) {
  static const Options defaults;
  const std::optional<nanoseconds> duration = entry.Duration(base::Lower(entry.key));
  if (duration) config.options.*kMember = duration->count() == 0 ? defaults.*kMember : *duration;
}

// Both turn tracing on; off they turn it off, as in the reference.
template <bool Options::*kMember>
void ReadTraceKind(const Entry& entry, Config& config) {
  const bool* on = entry.Bool();
  if (on == nullptr) return;
  config.options.*kMember = *on;
  config.options.trace = *on;
}

// The pins are the last list in the text of a port. A reload applies them, but they stay in the
// text, because an upgrade compares it with that of another release.
std::string PortRefusal(const std::string& name, const std::string& before,
                        const std::string& after) {
  const auto without_pins = [](std::string text) {
    const size_t begin = text.rfind('[');
    if (begin != text.npos) text.erase(begin, text.find(']', begin) - begin);
    return text;
  };
  if (without_pins(before) == without_pins(after)) return {};
  return name + ": old=" + before + ", new=" + after;
}
std::string WebsocketRefusal(const std::string& before, const std::string& after) {
  return PortRefusal("Websocket", before, after);
}
std::string MqttRefusal(const std::string& before, const std::string& after) {
  return PortRefusal("MQTT", before, after);
}

// In the order of the reference's documents.
// clang-format off
constexpr Key<Config> kServerKeys[] = {
    {{"listen"}, "host:port or port", "0.0.0.0:4222", kRestart, &ReadListenOption,
     "Address for clients; sets host and port"},
    {{"host", "net"}, "string", "0.0.0.0", kRestart, &Option<&Options::host>,
     "Address for clients",
     {20, "Host", &show::Of<&Options::host>}},
    {{"port"}, "integer", "4222", kRestart, &Option<&Options::port>,
     "Port for clients; -1: any free one",
     {30, "Port", &show::Of<&Options::port>}},
    {{"client_advertise"}, "host:port", "", kHot, &Option<&Options::client_advertise>,
     "Address announced to clients and other servers",
     {40, "ClientAdvertise", &show::Of<&Options::client_advertise>}},
    {{"server_name"}, "string", "the server's id", kRestart, &ReadServerName,
     "Name of the server, without spaces",
     {10, "ServerName", &show::Of<&Options::server_name>}},
    {{"server_tags"}, "string or array", "", kHot, &ReadTags,
     "Tags, shown in lower case by the monitoring port",
     {540, "Tags", &show::Of<&Options::server_tags>, "tags"}},
    {{"server_metadata"}, "map of strings", "", kHot, &ReadMetadata,
     "Names and values, shown by the monitoring port",
     {550, "Metadata", &show::Of<&Options::server_metadata>, "metadata"}},
    {{"feature_flags"}, "map of booleans", "", kHot, &ReadFeatureFlags,
     "js_ack_fc_v2: ack subjects with domain and account; other flags have no effect",
     {555, "FeatureFlags", &show::In<&Options::jetstream, &JetStreamOptions::ack_fc_v2>,
      "feature_flags js_ack_fc_v2 = %"}},

    {{"max_connections", "max_conn"}, "integer", "65536", kHot, &ReadMaxConnections,
     "Maximum number of clients; 0 or less: refuse all",
     {120, "MaxConn", &show::Of<&Options::max_connections>}},
    {{"max_subscriptions", "max_subs"}, "integer", "0", kRestart,
     &Option<&Options::max_subscriptions>, "Maximum subscriptions per connection; 0: no limit",
     {130, "MaxSubs", &show::Of<&Options::max_subscriptions>}},
    {{"max_sub_tokens", "max_subscription_tokens"}, "integer, 1 to 255", "none", kRestart,
     &ReadMaxSubTokens, "Maximum tokens in the subject of a subscription",
     {140, "MaxSubTokens", &show::Of<&Options::max_subscription_tokens>}},
    {{"max_control_line"}, "size", "4KB", kHot, &ReadMaxControlLine,
     "Maximum length of a protocol line",
     {350, "MaxControlLine", &show::Of<&Options::max_control_line_bytes>}},
    {{"max_connect_line"}, "size", "as max_control_line; 64KB with an operator or a callout", kHot, &ReadMaxConnectLine,
     "Maximum length of a client's CONNECT line",
     {352, "MaxConnectLine", &show::Of<&Options::max_connect_line_bytes>}},
    {{"max_payload"}, "size", "1MB", kHot, &ReadMaxPayload,
     "Maximum payload of a message, including headers; -1: no limit",
     {360, "MaxPayload", &show::Of<&Options::max_payload_bytes>}},
    {{"max_pending"}, "size", "64MB", kRestart, &Option<&Options::max_pending_bytes>,
     "Unsent bytes at which a client is closed as a slow consumer",
     {370, "MaxPending", &show::Of<&Options::max_pending_bytes>}},
    {{"max_closed_clients"}, "integer", "10000", kRestart, &ReadMaxClosedClients,
     "Number of closed connections that /connz remembers",
     {480, "MaxClosedClients", &show::Of<&Options::max_closed_clients>}},
    {{"max_traced_msg_len"}, "integer", "0", kHot, &Option<&Options::max_traced_msg_len>,
     "Maximum payload bytes in a trace line; 0: all",
     {510, "MaxTracedMsgLen", &show::Of<&Options::max_traced_msg_len>}},
    {{"ping_interval"}, "duration", "2m", kHot, &DurationOption<&Options::ping_interval>,
     "Time between PINGs to an idle client",
     {230, "PingInterval", &show::Of<&Options::ping_interval>}},
    {{"ping_max"}, "integer", "2", kHot, &Option<&Options::ping_max>,
     "Unanswered PINGs before the client is closed as stale",
     {240, "MaxPingsOut", &show::Of<&Options::ping_max>}},
    {{"write_deadline"}, "duration", "10s", kHot, &DurationOption<&Options::write_deadline>,
     "Time a send may take before the client is closed as a slow consumer",
     {460, "WriteDeadline", &show::Of<&Options::write_deadline>}},
    {{"write_timeout"}, "default, close or retry", "close", kRestart, &ReadWriteTimeoutOption,
     "Action at the write deadline",
     {470, "WriteTimeout", &show::Of<&Options::retry_writes>}},
    {{"no_fast_producer_stall"}, "boolean", "false", kHot,
     &InvertedSwitch<&Options::stall_fast_producers>,
     "Do not slow down publishers whose subscribers are slow",
     {380, "NoFastProducerStall", &show::NotOf<&Options::stall_fast_producers>,
      "fast producers will %be stalled"}},
    {{"lame_duck_duration"}, "duration, 30s or more", "2m", kRestart, &ReadLameDuckDuration,
     "Time over which lame duck mode closes the clients",
     {490, "LameDuckDuration", &show::Of<&Options::lame_duck_duration>}},
    {{"lame_duck_grace_period"}, "duration", "10s", kRestart, &ReadLameDuckGracePeriod,
     "Time before lame duck mode closes the first client",
     {500, "LameDuckGracePeriod", &show::Of<&Options::lame_duck_grace_period>}},
    {{"no_header_support"}, "boolean", "false", kRestart, &InvertedSwitch<&Options::headers>,
     "Refuse messages with headers",
     {90, "NoHeaderSupport", &show::NotOf<&Options::headers>}},
    {{"disable_sublist_cache", "no_sublist_cache"}, "boolean", "false", kNoEffect, &ReadOnly<bool>,
     "Subscription cache of nats-server"},
    {{"proxy_protocol"}, "boolean", "false", kRestart, &Switch<&Options::proxy_protocol>,
     "Expect the PROXY protocol of every client",
     {650, "ProxyProtocol", &show::Of<&Options::proxy_protocol>}},
    {{"proxies"}, "map", "", kHot, &ReadProxies, "Keys of trusted proxies",
     {660, "Proxies", &show::TrustedProxies, ""}},

    {{"authorization"}, "map", "", kHot, &ReadTopAuthorization, "Who may connect"},
    {{"accounts"}, "map or array", "", kHot, &ReadAccounts, "Accounts with their users",
     {170, "Accounts", &show::Accounts, ""}},
    {{"allowed_algorithms"}, "string or array", "all", kHot, &ReadAlgorithms,
     "Algorithms of nkeys; must include ed25519, the only supported one",
     {354, "AllowedAlgorithms", &show::Of<&Options::allowed_algorithms>}},
    {{"no_auth_user"}, "string", "", kHot, &Read<&Config::no_auth_user>,
     "User assigned to clients without credentials",
     {180, "NoAuthUser", &show::NoAuthUser}},
    {{"system_account", "system"}, "string", "$SYS", kRestart, &ReadSystemAccount,
     "Account for the server's own events",
     {190, "SystemAccount", &show::Of<&Options::system_account>}},
    {{"no_system_account", "no_system", "no_sys_acc"}, "boolean", "false", kRestart,
     &Read<&Config::no_system_account>, "Do not create a system account"},
    {{"mappings", "maps"}, "map", "", kHot, &ReadTopMappings,
     "Subject mappings in the global account",
     {172, "Mappings", &show::GlobalMappings, "mappings"}},
    {{"operator", "operators", "root", "roots", "root_operator", "root_operators"},
     "string or array", "", kHot, &ReadOperators,
     "Operator JWTs, or files that contain them; a reload renews them, but adds and removes none",
     {512, "TrustedOperators", &show::Operators, "trusted operators", {}, false, &OperatorsRefusal}},
    {{"trusted", "trusted_keys"}, "string or array", "", kRestart, &ReadTrustedKeys,
     "Public keys of trusted operators, instead of their JWTs",
     {511, "TrustedKeys", &show::TrustedKeys}},
    {{"resolver", "account_resolver", "accounts_resolver"}, "string or map", "", kRestart,
     &ReadResolver, "Source of the account JWTs in operator mode; a reload can only change a URL",
     {513, "AccountResolver", &show::Resolver, "", {}, false, &ResolverRefusal}},
    {{"resolver_tls"}, "map", "", kHot, &ReadResolverTls, "TLS for connections to a URL resolver",
     {514, "AccountResolverTLSConfig", &show::ResolverTls, ""}},
    {{"resolver_preload"}, "map of strings", "", kHot, &ReadResolverPreload,
     "Account JWTs by their public keys"},
    {{"resolver_pinned_accounts"}, "string or array", "", kHot, &ReadPinnedAccounts,
     "Only users of these accounts and of the system account may connect, in operator mode",
     {516, "ResolverPinnedAccounts", &show::PinnedAccounts, "resolver_pinned_accounts"}},
    {{"default_sentinel"}, "string", "", kHot, &Read<&Config::default_sentinel>,
     "Bearer JWT for clients that send none",
     {185, "DefaultSentinel", &show::DefaultSentinel}},

    {{"tls"}, "map", "", kHot, &ReadTopTls, "TLS for clients",
     {560, "TLSConfig", &show::ClientTls, ""}},
    {{"allow_non_tls"}, "boolean", "false", kRestart, &Read<&Config::allow_non_tls>,
     "Also accept clients without TLS",
     {620, "AllowNonTLS", &show::Of<&Options::allow_non_tls>}},
    {{"ocsp"}, "boolean or map", "", kHot, &ReadOcsp,
     "Send clients a stapled OCSP response: mode, url, allowed_clockskew",
     {640, "OCSPConfig", &show::OcspText, "OCSP"}},
    {{"ocsp_cache"}, "boolean or map", "true", kHot, &ReadOcspCache,
     "Keep the responses for ocsp_peer in memory: type, preserve_revoked",
     {645, "OCSPCacheConfig", &show::OcspCacheText, "OCSP peer cache"}},

    {{"http"}, "host:port or port", "off", kRestart, &ReadHttp,
     "Address of the monitoring port",
     {300, "HTTPHost", &show::Of<&Options::http_host>}},
    {{"http_port", "monitor_port"}, "integer", "0", kRestart, &ReadHttpPort,
     "Monitoring port; -1: any free one",
     {310, "HTTPPort", &show::Of<&Options::http_port>}},
    {{"https"}, "host:port or port", "off", kRestart, &ReadHttps,
     "Address of the monitoring port with TLS"},
    {{"https_port"}, "integer", "0", kRestart, &ReadHttpsPort, "Monitoring port with TLS",
     {320, "HTTPSPort", &show::Of<&Options::https_port>}},
    {{"http_base_path"}, "string", "", kRestart, &Option<&Options::http_base_path>,
     "Prefix of all paths of the monitoring port",
     {330, "HTTPBasePath", &show::Of<&Options::http_base_path>}},

    {{"debug"}, "boolean", "false", kHot, &Switch<&Options::debug>, "Log debug lines",
     {60, "Debug", &show::Of<&Options::debug>}},
    {{"trace"}, "boolean", "false", kHot, &Switch<&Options::trace>, "Log every operation",
     {50, "Trace", &show::Of<&Options::trace>}},
    {{"trace_verbose"}, "boolean", "false", kHot, &ReadTraceKind<&Options::trace_verbose>,
     "Same as trace",
     {70, "TraceVerbose", &show::Of<&Options::trace_verbose>}},
    {{"trace_headers"}, "boolean", "false", kHot, &ReadTraceKind<&Options::trace_headers>,
     "Log every operation, but only the headers of messages",
     {80, "TraceHeaders", &show::Of<&Options::trace_headers>}},
    {{"logtime"}, "boolean", "true", kHot, &Switch<&Options::log_timestamps>,
     "Start log lines with the time",
     {100, "Logtime", &show::Of<&Options::log_timestamps>}},
    {{"logtime_utc"}, "boolean", "false", kHot, &Switch<&Options::log_utc>, "Log the time in UTC",
     {110, "LogtimeUTC", &show::Of<&Options::log_utc>}},
    {{"log_file", "logfile"}, "string", "", kHot, &Option<&Options::log_file>,
     "Log file; default: standard error",
     {410, "LogFile", &show::Of<&Options::log_file>}},
    {{"log_size_limit", "logfile_size_limit"}, "size", "0", kRestart,
     &Option<&Options::log_size_limit_bytes>, "Size at which the log file is rotated",
     {420, "LogSizeLimit", &show::Of<&Options::log_size_limit_bytes>}},
    {{"log_max_num", "logfile_max_num"}, "integer", "0", kRestart,
     &Option<&Options::log_files_max>,
     "Number of log files kept, including the current one; 0: all",
     {430, "LogMaxFiles", &show::Of<&Options::log_files_max>}},
    {{"syslog"}, "boolean", "false", kHot, &Switch<&Options::syslog>, "Log to syslog",
     {440, "Syslog", &show::Of<&Options::syslog>}},
    {{"remote_syslog"}, "string", "", kHot, &Option<&Options::remote_syslog>,
     "Address of a remote syslog daemon: udp://localhost:514",
     {450, "RemoteSyslog", &show::Of<&Options::remote_syslog>}},
    {{"pid_file", "pidfile"}, "string", "", kHot, &Option<&Options::pid_file>,
     "File for the process id",
     {390, "PidFile", &show::Of<&Options::pid_file>}},
    {{"ports_file_dir"}, "string", "", kHot, &Option<&Options::ports_file_dir>,
     "Directory for the file that lists the ports",
     {400, "PortsFileDir", &show::Of<&Options::ports_file_dir>}},
    {{"prof_port"}, "integer", "0", kUnsupported, &ReadProfPort, "Profiling port"},
    {{"prof_block_rate"}, "integer", "0", kNoEffect, &ReadOnly<int64_t>,
     "Block profiling of the Go runtime"},
    {{"connect_error_reports"}, "integer", "3600", kHot,
     &Option<&Options::connect_error_reports>,
     "Log only every Nth failed attempt to connect to a route",
     {520, "ConnectErrorReports", &show::Of<&Options::connect_error_reports>}},
    {{"reconnect_error_reports"}, "integer", "1", kHot,
     &Option<&Options::reconnect_error_reports>,
     "Log only every Nth failed attempt to reconnect to a route",
     {530, "ReconnectErrorReports", &show::Of<&Options::reconnect_error_reports>}},

    {{"cluster"}, "map", "", kHot, &ReadCluster, "Routes to other servers",
     {280, "Cluster", &show::ClusterRest, "cluster"}},
    {{"leafnodes", "leaf"}, "map", "", kHot, &ReadLeafNodes, "Links to leaf nodes and hubs"},
    {{"gateway"}, "map", "", kRestart, &ReadGateway,
     "Links to other clusters; a reload applies most keys of the block",
     {.order = kGatewayOrder - 1, .option = "Gateway", .text = &show::GatewaysEnabled,
      .refusal = &GatewayBlockRefusal}},
    {{"websocket", "ws"}, "map", "", kRestart, &ReadWebsocket, "WebSocket clients",
     {.order = 670, .option = "Websocket", .text = &show::WebsocketText,
      .refusal = &WebsocketRefusal}},
    {{"mqtt"}, "map", "", kRestart, &ReadMqtt, "MQTT clients; a reload applies some keys of the block",
     {.order = 680, .option = "MQTT", .text = &show::MqttText, .refusal = &MqttRefusal}},
    {{"jetstream"}, "boolean, string or map", "false", kRestart, &ReadJetStream,
     "Enable JetStream; a reload applies some keys of the block"},
    {{"store_dir", "storedir"}, "string", "", kRestart, &ReadStoreDir,
     "Storage directory of JetStream"},
    {{"default_js_domain"}, "map of strings", "", kRestart, &ReadDefaultJsDomain,
     "For accounts without JetStream here: the domain that gets their JetStream requests",
     {690, "JsAccDefaultDomain", &show::Of<&Options::default_js_domains>}},

    {{"log_format"}, "text or json", "text", kHot, &ReadLogFormat,
     "Format of log lines (Martlet only)",
     {kLast, "LogFormat", &show::Of<&Options::log_format>}},
    {{"console"}, "boolean", "true", kHot, &Switch<&Options::console>,
     "Serve /console on the monitoring port (Martlet only)",
     {kLast, "Console", &show::Of<&Options::console>}},
    {{"upgrade_keeps_tls"}, "boolean", "true", kHot, &Switch<&Options::upgrade_keeps_tls>,
     "Keep TLS 1.3 connections open across an upgrade in place (Martlet only)",
     {kLast, "UpgradeKeepsTls", &show::Of<&Options::upgrade_keeps_tls>}},
    {{"unix_socket"}, "path or map", "", kRestart, &ReadUnixSocket,
     "Unix domain socket for local clients (Martlet only)"},
    {{"shards"}, "integer, 0 to 64", "0", kRestart, &ReadShards,
     "Threads that serve clients; 0: by the CPUs and their quota; at most 64 with jetstream.shards "
     "(Martlet only)",
     {kLast, "Shards", &show::Of<&Options::shards>}},
    {{"io_backend"}, "auto, io_uring or epoll", "auto", kRestart, &ReadIoBackend,
     "Kernel interface (Martlet only)",
     {kLast, "IoBackend", &show::Of<&Options::io_backend>}},
    {{"profile"}, "balanced, latency or throughput", "balanced", kRestart, &ReadProfile,
     "Performance profile (Martlet only)",
     {kLast, "Profile", &show::Of<&Options::profile>}},
    {{"max_pending_total"}, "size", "a quarter of the memory", kRestart,
     &Option<&Options::max_pending_total_bytes>,
     "Memory for the unsent bytes of all connections (Martlet only)",
     {kLast, "MaxPendingTotal", &show::Of<&Options::max_pending_total_bytes>}},
    {{"shard_cpus"}, "list of CPUs", "", kRestart,
     &ReadTuning<base::TuningKey::kShardCpus>,
     "One CPU for each shard, such as 2-5,8 (Martlet only)",
     {kLast, "ShardCpus", &ShowTuning<base::TuningKey::kShardCpus>}},
    {{"control_cpus"}, "list of CPUs", "those without a shard", kRestart,
     &ReadTuning<base::TuningKey::kControlCpus>,
     "CPUs of all other threads (Martlet only)",
     {kLast, "ControlCpus", &ShowTuning<base::TuningKey::kControlCpus>}},
    {{"numa_memory"}, "local or any", "local", kRestart,
     &ReadTuning<base::TuningKey::kNumaMemory>,
     "NUMA node of a shard's memory (Martlet only)",
     {kLast, "NumaMemory", &ShowTuning<base::TuningKey::kNumaMemory>}},
    {{"busy_poll"}, "duration, up to 1ms", "0", kRestart,
     &ReadTuning<base::TuningKey::kBusyPoll>,
     "How long a wait polls the network card (Martlet only)",
     {kLast, "BusyPoll", &ShowTuning<base::TuningKey::kBusyPoll>}},
    {{"steer_connections"}, "auto or off", "auto", kRestart,
     &ReadTuning<base::TuningKey::kSteerConnections>,
     "Serve clients where their packets arrive (Martlet only)",
     {kLast, "SteerConnections", &ShowTuning<base::TuningKey::kSteerConnections>}},
    {{"realtime_priority"}, "integer, 0 to 49", "0", kRestart,
     &ReadTuning<base::TuningKey::kRealtimePriority>,
     "SCHED_FIFO priority of shards (Martlet only)",
     {kLast, "RealtimePriority", &ShowTuning<base::TuningKey::kRealtimePriority>}},
    {{"huge_pages"}, "off, try or reserved", "off", kRestart,
     &ReadTuning<base::TuningKey::kHugePages>,
     "Huge pages for buffers and index (Martlet only)",
     {kLast, "HugePages", &ShowTuning<base::TuningKey::kHugePages>}},
    {{"lock_memory"}, "boolean", "false", kRestart,
     &ReadTuning<base::TuningKey::kLockMemory>,
     "Keep all memory from being swapped or reclaimed (Martlet only)",
     {kLast, "LockMemory", &ShowTuning<base::TuningKey::kLockMemory>}},
    {{"tuning_required"}, "boolean", "false", kRestart,
     &ReadTuning<base::TuningKey::kTuningRequired>,
     "Do not start if the host refuses a tuning option (Martlet only)",
     {kLast, "TuningRequired", &ShowTuning<base::TuningKey::kTuningRequired>}},
};
// clang-format on

}  // namespace

std::span<const Key<Config>> ServerKeys() { return kServerKeys; }

}  // namespace martlet::config
