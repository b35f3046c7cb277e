#include "config/plan.h"

#include <algorithm>

#include "base/go_text.h"
#include "base/url.h"
#include "config/keys.h"
#include "config/tuning_keys.h"

namespace martlet::config {
namespace {

std::string DigestOfText(const std::string& secret) {
  Map one;
  one.Set("", Value(secret, {}));
  return Digest(one).substr(0, 15);
}

std::string Text(const std::string& value) { return value; }
std::string Text(bool value) { return value ? "true" : "false"; }
std::string Text(int64_t value) { return std::to_string(value); }
std::string Text(int32_t value) { return std::to_string(value); }
std::string Text(uint32_t value) { return std::to_string(value); }
std::string Text(nanoseconds value) { return base::GoDuration(value); }
std::string Text(IoBackend value) {
  return value == IoBackend::kUring ? "io_uring" : value == IoBackend::kEpoll ? "epoll" : "auto";
}
std::string Text(Profile value) {
  return value == Profile::kLatency      ? "latency"
         : value == Profile::kThroughput ? "throughput"
                                         : "balanced";
}
std::string Text(LogFormat value) { return value == LogFormat::kJson ? "json" : "text"; }
std::string Text(const std::vector<std::string>& values) {
  std::string out = "[";
  for (const std::string& value : values) out += (out.size() > 1 ? " " : "") + value;
  return out + "]";
}
std::string Text(const std::map<std::string, std::string>& values) {
  std::string out = "map[";
  for (const auto& [name, value] : values) {
    out.append(out.size() > 4 ? " " : "").append(name).append(":").append(value);
  }
  return out + "]";
}

template <auto kMember>
std::string Of(const Options& options) {
  return Text(options.*kMember);
}
// The reference has the opposite of it.
template <bool Options::*kMember>
std::string NotOf(const Options& options) {
  return Text(!(options.*kMember));
}

std::string AuthTimeout(const Options& options) {
  return Value(std::chrono::duration<double>(options.auth_timeout).count(), {}).text();
}
std::string ClusterHost(const Options& options) { return Text(options.cluster.host); }
std::string ClusterPort(const Options& options) { return Text(options.cluster.port); }
std::string ClusterAwaitsMesh(const Options& options) {
  return Text(options.cluster.accept_after_mesh);
}
std::string ClusterRoutes(const Options& options) {
  std::vector<std::string> routes;
  for (const std::string& route : options.cluster.routes) {
    const std::optional<base::Url> url = base::ParseUrl(route);
    routes.push_back(url ? url->Redacted() : route);
  }
  return Text(routes);
}
std::string Text(const SubjectRules& rules) {
  return rules.given ? "allow " + Text(rules.allow) + " deny " + Text(rules.deny) : "all";
}
std::string TlsText(const TlsOptions& tls) {
  if (!tls.enabled) return "disabled";
  std::string text = "enabled";
  for (const TlsOptions::Pair& pair : tls.certificates) {
    text += " " + pair.cert_file + "," + pair.key_file;
  }
  return text + " ca_file=" + tls.ca_file + " verify=" + Text(tls.verify) +
         " min_version=" + tls.min_version + " cipher_suites=" + Text(tls.cipher_suites) +
         " curve_preferences=" + Text(tls.curve_preferences) +
         " pinned_certs=" + Text(tls.pinned_certs);
}
// All the rest of it. Of the password it says only whether it is another one.
std::string ClusterRest(const Options& options) {
  const ClusterOptions& cluster = options.cluster;
  std::string thresholds;
  for (const nanoseconds threshold : cluster.rtt_thresholds) thresholds += " " + Text(threshold);
  return "name=" + cluster.name + " advertise=" + cluster.advertise +
         " no_advertise=" + Text(cluster.no_advertise) +
         " connect_retries=" + Text(cluster.connect_retries) +
         " connect_backoff=" + Text(cluster.connect_backoff) + " user=" + cluster.user +
         " password=" + (cluster.password.empty() ? "" : DigestOfText(cluster.password)) +
         " auth_timeout=" + Text(cluster.auth_timeout) + " import=" + Text(cluster.import) +
         " export=" + Text(cluster.exports) + " pool_size=" + Text(cluster.pool_size) +
         " accounts=" + Text(cluster.pinned_accounts) + " compression=" + cluster.compression +
         thresholds + " ping_interval=" + Text(cluster.ping_interval) +
         " ping_max=" + Text(cluster.ping_max) + " write_deadline=" + Text(cluster.write_deadline) +
         " write_timeout=" + (cluster.close_at_write_deadline ? "close" : "retry") +
         " tls=" + TlsText(cluster.tls) + " " + Text(cluster.tls.timeout) +
         Text(cluster.tls.insecure);
}

std::string AccessUser(const Options& options) { return options.access.user; }
std::string NoAuthUser(const Options& options) { return options.access.no_auth_user; }
// Of secrets it says only whether they are others.
std::string AccessPassword(const Options& options) {
  const std::string& password = options.access.password;
  return password.empty() ? password : DigestOfText(password);
}
std::string AccessToken(const Options& options) {
  const std::string& token = options.access.token;
  return token.empty() ? token : DigestOfText(token);
}
std::string Text(const PermissionRules& rules) {
  std::string text = "publish " + Text(rules.publish) + " subscribe " + Text(rules.subscribe);
  if (rules.replies) {
    text += " replies " + Text(rules.replies->messages_max) + " " + Text(rules.replies->expires);
  }
  return text;
}
template <bool kNkeys>
std::string Users(const Options& options) {
  std::string names;
  std::string all;
  for (const UserOptions& user : options.access.users) {
    if (user.nkey.empty() == kNkeys) continue;
    const std::string& name = kNkeys ? user.nkey : user.name;
    names += name + " ";
    all += base::GoQuote(name) + base::GoQuote(user.password) + Text(user.connection_types) +
           Text(user.permissions) + base::GoQuote(user.account) + Text(user.proxy_required);
  }
  return all.empty() ? all : names + DigestOfText(all);
}
std::string JetStreamText(const Options& options) {
  const JetStreamOptions& own = options.jetstream;
  if (!own.enabled) return "off";
  return own.store_dir + " max_mem=" + Text(own.max_memory_bytes) +
         " max_file=" + Text(own.max_store_bytes) + " domain=" + own.domain +
         " strict=" + Text(own.strict) + " sync_interval=" + Text(own.sync_interval) +
         " limits=" + Text(own.max_duplicate_window) + "," + Text(own.max_ack_pending) + "," +
         Text(own.max_request_batch) + "," + Text(own.max_consumers);
}
std::string Accounts(const Options& options) {
  std::string text;
  for (const AccountOptions& account : options.access.accounts) {
    text += (text.empty() ? "" : " ") + account.name;
    const int64_t limits[] = {account.max_connections, account.max_subscriptions,
                              account.max_payload_bytes};
    for (const int64_t limit : limits) text += ":" + Text(limit);
    if (account.jetstream) text += ":jetstream";
  }
  return text;
}

bool HasCertificateUsers(const Options& options, std::string_view type) {
  const std::vector<std::string>& types = options.access.certificate_types;
  return std::find(types.begin(), types.end(), type) != types.end();
}

// It says what has changed only for what tells no secret.
std::string WebsocketText(const Options& options) {
  const WebsocketOptions& websocket = options.websocket;
  if (websocket.port == 0) return {};
  std::string headers;
  for (const auto& [name, value] : websocket.headers) {
    headers.append(name).append(":").append(value).append(" ");
  }
  const std::string secrets = websocket.password + "\n" + websocket.token;
  return websocket.host + ":" + Text(websocket.port) + " advertise=" + websocket.advertise +
         " same_origin=" + Text(websocket.same_origin) +
         " allowed_origins=" + Text(websocket.allowed_origins) +
         " compression=" + Text(websocket.compression) + " headers=" + headers +
         " handshake_timeout=" + Text(websocket.handshake_timeout) +
         " ping_interval=" + Text(websocket.ping_interval) + " user=" + websocket.user +
         " secrets=" + (secrets.size() > 1 ? DigestOfText(secrets) : "") +
         " auth_timeout=" + Text(websocket.auth_timeout) +
         " no_auth_user=" + websocket.no_auth_user + " cookies=" + websocket.user_cookie + "," +
         websocket.password_cookie + "," + websocket.token_cookie +
         " tls=" + Text(websocket.tls.enabled) + Text(websocket.tls.pinned_certs) +
         " verify_and_map=" + Text(HasCertificateUsers(options, "WEBSOCKET"));
}

std::string PinnedCerts(const Options& options) {
  const std::vector<std::string>& pins = options.tls.pinned_certs;
  return std::to_string(pins.size()) + " " + Text(pins);
}
std::string TlsMap(const Options& options) {
  return Text(HasCertificateUsers(options, "STANDARD"));
}
std::string ClientTls(const Options& options) { return TlsText(options.tls); }
std::string TlsRateLimit(const Options& options) {
  return Text(options.tls.connections_per_second);
}
std::string OcspText(const Options& options) {
  constexpr const char* kModes[] = {"auto", "always", "must", "never"};
  return kModes[static_cast<size_t>(options.stapling.mode)] +
         (options.stapling.responder.empty() ? "" : " " + options.stapling.responder);
}
std::string TrustedProxies(const Options& options) { return Text(options.access.trusted_proxies); }
std::string TlsTimeout(const Options& options) {
  return Value(std::chrono::duration<double>(options.tls.timeout).count(), {}).text();
}
std::string TlsFirst(const Options& options) { return Text(options.tls.handshake_first); }
std::string TlsFallback(const Options& options) { return Text(options.tls.first_fallback); }

struct Row {
  std::string_view key;
  std::string_view option;
  Reload reload;
  std::string (*text)(const Options&);
  // Behind "Reloaded: "; with "%" for the new value, or "not " in the place of true. Null: key =
  // value. Empty: there is none.
  const char* line = nullptr;
};

// In the order of the members of the reference's Options, which is that of its log lines.
constexpr Row kRows[] = {
    {"server_name", "ServerName", kRestart, &Of<&Options::server_name>},
    {"host", "Host", kRestart, &Of<&Options::host>},
    {"port", "Port", kRestart, &Of<&Options::port>},
    {"client_advertise", "ClientAdvertise", kHot, &Of<&Options::client_advertise>},
    {"trace", "Trace", kHot, &Of<&Options::trace>},
    {"debug", "Debug", kHot, &Of<&Options::debug>},
    {"trace_verbose", "TraceVerbose", kHot, &Of<&Options::trace_verbose>},
    {"trace_headers", "TraceHeaders", kHot, &Of<&Options::trace_headers>},
    {"no_header_support", "NoHeaderSupport", kRestart, &NotOf<&Options::headers>},
    {"logtime", "Logtime", kHot, &Of<&Options::log_timestamps>},
    {"logtime_utc", "LogtimeUTC", kHot, &Of<&Options::log_utc>},
    {"max_connections", "MaxConn", kHot, &Of<&Options::max_connections>},
    {"max_subscriptions", "MaxSubs", kRestart, &Of<&Options::max_subscriptions>},
    {"max_sub_tokens", "MaxSubTokens", kRestart, &Of<&Options::max_subscription_tokens>},
    {"authorization.nkeys", "Nkeys", kHot, &Users<true>, "authorization nkey users"},
    {"authorization.users", "Users", kHot, &Users<false>, ""},  // each reload says so
    {"accounts", "Accounts", kHot, &Accounts, ""},              // each reload says so
    {"no_auth_user", "NoAuthUser", kHot, &NoAuthUser},
    {"system_account", "SystemAccount", kRestart, &Of<&Options::system_account>},
    {"authorization.user", "Username", kHot, &AccessUser, "authorization username"},
    {"authorization.password", "Password", kHot, &AccessPassword, "authorization password"},
    {"authorization.token", "Authorization", kHot, &AccessToken, "authorization token"},
    {"ping_interval", "PingInterval", kHot, &Of<&Options::ping_interval>},
    {"ping_max", "MaxPingsOut", kHot, &Of<&Options::ping_max>},
    {"cluster.host", "cluster host", kRestart, &ClusterHost},
    {"cluster.port", "cluster port", kRestart, &ClusterPort},
    {"cluster.accept_after_mesh", "AcceptAfterMesh", kRestart, &ClusterAwaitsMesh},
    {"cluster", "Cluster", kHot, &ClusterRest, "cluster"},
    {"cluster.routes", "Routes", kHot, &ClusterRoutes, "cluster routes"},
    {"http", "HTTPHost", kRestart, &Of<&Options::http_host>},
    {"http_port", "HTTPPort", kRestart, &Of<&Options::http_port>},
    {"https_port", "HTTPSPort", kRestart, &Of<&Options::https_port>},
    {"http_base_path", "HTTPBasePath", kRestart, &Of<&Options::http_base_path>},
    {"authorization.timeout", "AuthTimeout", kHot, &AuthTimeout, "authorization timeout = %"},
    {"max_control_line", "MaxControlLine", kHot, &Of<&Options::max_control_line_bytes>},
    {"max_payload", "MaxPayload", kHot, &Of<&Options::max_payload_bytes>},
    {"max_pending", "MaxPending", kRestart, &Of<&Options::max_pending_bytes>},
    {"no_fast_producer_stall", "NoFastProducerStall", kHot, &NotOf<&Options::stall_fast_producers>,
     "fast producers will %be stalled"},
    {"pid_file", "PidFile", kHot, &Of<&Options::pid_file>},
    {"ports_file_dir", "PortsFileDir", kHot, &Of<&Options::ports_file_dir>},
    {"log_file", "LogFile", kHot, &Of<&Options::log_file>},
    {"log_size_limit", "LogSizeLimit", kRestart, &Of<&Options::log_size_limit_bytes>},
    {"log_max_num", "LogMaxFiles", kRestart, &Of<&Options::log_files_max>},
    {"syslog", "Syslog", kHot, &Of<&Options::syslog>},
    {"remote_syslog", "RemoteSyslog", kHot, &Of<&Options::remote_syslog>},
    {"write_deadline", "WriteDeadline", kHot, &Of<&Options::write_deadline>},
    {"write_timeout", "WriteTimeout", kRestart, &Of<&Options::retry_writes>},
    {"max_closed_clients", "MaxClosedClients", kRestart, &Of<&Options::max_closed_clients>},
    {"lame_duck_duration", "LameDuckDuration", kRestart, &Of<&Options::lame_duck_duration>},
    {"lame_duck_grace_period", "LameDuckGracePeriod", kRestart,
     &Of<&Options::lame_duck_grace_period>},
    {"max_traced_msg_len", "MaxTracedMsgLen", kHot, &Of<&Options::max_traced_msg_len>},
    {"connect_error_reports", "ConnectErrorReports", kHot, &Of<&Options::connect_error_reports>},
    {"reconnect_error_reports", "ReconnectErrorReports", kHot,
     &Of<&Options::reconnect_error_reports>},
    {"server_tags", "Tags", kHot, &Of<&Options::server_tags>, "tags"},
    {"server_metadata", "Metadata", kHot, &Of<&Options::server_metadata>, "metadata"},
    {"tls", "TLSConfig", kHot, &ClientTls, ""},  // each reload says so
    {"tls.timeout", "TLSTimeout", kHot, &TlsTimeout, "tls timeout = %"},
    {"tls.handshake_first", "TLSHandshakeFirst", kHot, &TlsFirst, "Client TLS handshake first: %"},
    {"tls.first_fallback", "TLSHandshakeFirstFallback", kHot, &TlsFallback,
     "Client TLS handshake first fallback delay: %"},
    {"tls.pinned_certs", "TLSPinnedCerts", kHot, &PinnedCerts, "% pinned_certs"},
    {"tls.verify_and_map", "TLSMap", kRestart, &TlsMap},
    {"allow_non_tls", "AllowNonTLS", kRestart, &Of<&Options::allow_non_tls>},
    {"tls.connection_rate_limit", "TLSRateLimit", kRestart, &TlsRateLimit},
    {"ocsp", "OCSPConfig", kHot, &OcspText, "OCSP"},
    {"proxy_protocol", "ProxyProtocol", kRestart, &Of<&Options::proxy_protocol>},
    {"proxies", "Proxies", kHot, &TrustedProxies, ""},  // said by the control shard
    {"websocket", "Websocket", kRestart, &WebsocketText},
    {"jetstream", "JetStream", kRestart, &JetStreamText},
    // Ours.
    {"log_format", "LogFormat", kHot, &Of<&Options::log_format>},
    {"shards", "Shards", kRestart, &Of<&Options::shards>},
    {"io_backend", "IoBackend", kRestart, &Of<&Options::io_backend>},
    {"profile", "Profile", kRestart, &Of<&Options::profile>},
    {"max_pending_total", "MaxPendingTotal", kRestart, &Of<&Options::max_pending_total_bytes>},
    {"shard_cpus", "ShardCpus", kRestart, &ShowTuning<base::TuningKey::kShardCpus>},
    {"control_cpus", "ControlCpus", kRestart, &ShowTuning<base::TuningKey::kControlCpus>},
    {"numa_memory", "NumaMemory", kRestart, &ShowTuning<base::TuningKey::kNumaMemory>},
    {"busy_poll", "BusyPoll", kRestart, &ShowTuning<base::TuningKey::kBusyPoll>},
    {"steer_connections", "SteerConnections", kRestart,
     &ShowTuning<base::TuningKey::kSteerConnections>},
    {"realtime_priority", "RealtimePriority", kRestart,
     &ShowTuning<base::TuningKey::kRealtimePriority>},
    {"huge_pages", "HugePages", kRestart, &ShowTuning<base::TuningKey::kHugePages>},
    {"lock_memory", "LockMemory", kRestart, &ShowTuning<base::TuningKey::kLockMemory>},
    {"tuning_required", "TuningRequired", kRestart, &ShowTuning<base::TuningKey::kTuningRequired>},
};

std::string LineOf(const Row& row, const std::string& after) {
  if (row.reload == kRestart) return {};
  // The reference forgets a letter here, and tools grep for what it prints.
  if (row.key == "client_advertise") return "Reload: client_advertise = " + after;
  if (row.line == nullptr) return "Reloaded: " + std::string(row.key) + " = " + after;
  std::string line = row.line;
  if (line.empty()) return {};
  if (const size_t at = line.find('%'); at != line.npos) {
    line.replace(at, 1,
                 row.text == &NotOf<&Options::stall_fast_producers>
                     ? (after == "true" ? "not " : "")
                     : after.substr(0, after.find(' ')));
  }
  return "Reloaded: " + line;
}

}  // namespace

std::string Plan::Refusal() const {
  for (const Change& change : changes) {
    if (change.reload == kHot) continue;
    return "config reload not supported for " + std::string(change.option) +
           ": old=" + change.before + ", new=" + change.after;
  }
  return {};
}

Described Describe(const Options& options) {
  Described described;
  for (const Row& row : kRows) described.emplace(row.key, row.text(options));
  return described;
}

Plan Compare(const Described& running, const Options& wanted) {
  Plan plan;
  for (const Row& row : kRows) {
    const auto before = running.find(row.key);
    if (before == running.end()) continue;
    std::string after = row.text(wanted);
    if (before->second == after) continue;
    std::string line = LineOf(row, after);
    plan.changes.push_back(
        {row.key, row.option, row.reload, before->second, std::move(after), std::move(line)});
  }
  return plan;
}

namespace {

// What a key of the top level has, under any of its names, as a digest; empty: it is not there.
std::string DigestOf(const Key<Config>& key, const Map& values) {
  std::string digest;
  for (const Map::Entry& entry : values.entries()) {
    const std::string lower = LowerCase(entry.key);
    if (std::find(key.names.begin(), key.names.end(), lower) == key.names.end()) continue;
    Map one;
    one.Set("", entry.value);
    digest = Digest(one);
  }
  return digest;
}

bool HasRow(std::string_view key) {
  return std::any_of(std::begin(kRows), std::end(kRows),
                     [key](const Row& row) { return row.key == key; });
}

}  // namespace

Plan CompareFiles(const ReadResult& running, const ReadResult& wanted) {
  Plan plan = Compare(running.config.options, wanted.config.options);
  for (const Key<Config>& key : ServerKeys()) {
    // Those that are only other names of settings above: listen is host and port.
    if (HasRow(key.names[0]) || key.names[0] == "listen") continue;
    const std::string before = DigestOf(key, running.values);
    const std::string after = DigestOf(key, wanted.values);
    if (before == after) continue;
    const auto shown = [](const std::string& digest) {
      return digest.empty() ? std::string("not given") : digest.substr(0, 15);
    };
    plan.changes.push_back(
        {key.names[0], key.names[0], key.reload, shown(before), shown(after), {}});
  }
  return plan;
}

Plan Compare(const Options& running, const Options& wanted) {
  return Compare(Describe(running), wanted);
}

}  // namespace martlet::config
