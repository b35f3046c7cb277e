#include "config/show.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>
#include <set>

#include "base/go_text.h"
#include "base/url.h"
#include "config/keys.h"

namespace martlet::config::show {

namespace {

std::string DigestOfText(const std::string& secret) {
  Map one;
  one.Set("", Value(secret, {}));
  return Digest(one).substr(0, 15);
}

std::string RulesText(const SubjectRules& rules) {
  return rules.given ? "allow " + Text(rules.allow) + " deny " + Text(rules.deny) : "all";
}

std::string RulesText(const PermissionRules& rules) {
  std::string text =
      "publish " + RulesText(rules.publish) + " subscribe " + RulesText(rules.subscribe);
  if (rules.replies) {
    text += " replies " + Text(rules.replies->messages_max) + " " + Text(rules.replies->expires);
  }
  return text;
}

std::string Users(const Options& options, bool nkeys) {
  std::string names;
  std::string all;
  for (const UserOptions& user : options.access.users) {
    if (user.nkey.empty() == nkeys) continue;
    const std::string& name = nkeys ? user.nkey : user.name;
    names += name + " ";
    all += base::GoQuote(name) + base::GoQuote(user.password) + Text(user.connection_types) +
           RulesText(user.permissions) + base::GoQuote(user.account) + Text(user.proxy_required);
  }
  return all.empty() ? all : names + DigestOfText(all);
}

// Each text is quoted, so that no two settings give the same result.
std::string Quoted(const std::vector<std::string>& values) {
  std::string text = "[";
  for (const std::string& value : values) text += base::GoQuote(value);
  return text + "]";
}

std::string MappingsText(const std::vector<MappingOptions>& mappings) {
  std::string text;
  for (const MappingOptions& mapping : mappings) {
    text += base::GoQuote(mapping.source) + ":";
    for (const MappingOptions::Destination& to : mapping.destinations) {
      text += Quoted({to.subject, Text(to.weight), to.cluster});
    }
  }
  return text;
}

std::string ExportsText(const std::vector<ExportOptions>& exports) {
  std::string text;
  for (const ExportOptions& one : exports) {
    text += Quoted({one.subject, Text(one.is_service), Quoted(one.accounts),
                    Text(one.token_required), std::to_string(one.account_token_position),
                    Text(static_cast<int>(one.response)), Text(one.response_threshold),
                    one.latency_subject, Text(one.latency_sampling), Text(one.allow_trace)});
  }
  return text;
}

std::string ImportsText(const std::vector<ImportOptions>& imports) {
  std::string text;
  for (const ImportOptions& one : imports) {
    text += Quoted({one.account, one.subject, Text(one.is_service), one.to, Text(one.share),
                    Text(one.allow_trace)});
  }
  return text;
}

std::string OcspPeerText(const OcspPeerOptions& peer) {
  if (!peer.verify) return {};
  return " ocsp_peer={ca_timeout=" + Text(peer.timeout) +
         " allowed_clockskew=" + Text(peer.allowed_clock_skew) +
         " cache_ttl_when_next_update_unset=" + Text(peer.default_lifetime) +
         " warn_only=" + Text(peer.warn_only) + " unknown_is_good=" + Text(peer.unknown_is_good) +
         " allow_when_ca_unreachable=" + Text(peer.allow_when_unreachable) + "}";
}

bool HasCertificateUsers(const Options& options, std::string_view type) {
  const std::vector<std::string>& types = options.access.certificate_types;
  return std::find(types.begin(), types.end(), type) != types.end();
}

}  // namespace

std::string Text(const std::string& value) { return value; }
std::string Text(bool value) { return value ? "true" : "false"; }
std::string Text(int64_t value) { return std::to_string(value); }
std::string Text(int32_t value) { return std::to_string(value); }
std::string Text(uint32_t value) { return std::to_string(value); }
std::string Text(nanoseconds value) { return base::GoDuration(value); }
std::string Text(StoreCipher value) { return value == StoreCipher::kAes ? "aes" : "chacha"; }
std::string Text(JetStreamScope value) {
  return value == JetStreamScope::kSupercluster ? "supercluster" : "cluster";
}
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

std::string Text(const TlsOptions& tls) {
  if (!tls.enabled) return "disabled";
  std::string text = "enabled";
  for (const TlsOptions::Pair& pair : tls.certificates) {
    text += " " + pair.cert_file + "," + pair.key_file;
  }
  return text + " ca_file=" + tls.ca_file +
         " verify=" + (tls.verify_optional ? "optional" : Text(tls.verify)) +
         " min_version=" + tls.min_version + " cipher_suites=" + Text(tls.cipher_suites) +
         " curve_preferences=" + Text(tls.curve_preferences) +
         " pinned_certs=" + Text(tls.pinned_certs) +
         // Only if they are set, so that the text of an older release compares equal.
         (tls.maps_to_user ? " verify_and_map" : "") +
         (tls.checks_known_urls ? " verify_cert_and_check_known_urls" : "") +
         OcspPeerText(tls.ocsp_peer);
}

std::string Bytes(int64_t count) {
  constexpr std::array<const char*, 5> kUnits = {"B", "KB", "MB", "GB", "TB"};
  auto size = static_cast<double>(count);
  size_t unit = 0;
  for (; size >= 1024 && unit + 1 < kUnits.size(); ++unit) size /= 1024;
  std::array<char, 32> text;
  const int written =
      std::snprintf(text.data(), text.size(), "%.*f %s", unit == 0 ? 0 : 2, size, kUnits[unit]);
  return {text.data(), static_cast<size_t>(written)};
}

std::string NkeyUsers(const Options& options) { return Users(options, true); }
std::string PasswordUsers(const Options& options) { return Users(options, false); }
std::string AuthTimeout(const Options& options) {
  return Value(std::chrono::duration<double>(options.auth_timeout).count(), {}).text();
}
std::string ClusterHost(const Options& options) { return Text(options.cluster.host); }
std::string ClusterPort(const Options& options) { return Text(options.cluster.port); }
std::string ClusterAwaitsMesh(const Options& options) {
  return Text(options.cluster.accept_after_mesh);
}
std::string Urls(const std::vector<std::string>& urls) {
  std::vector<std::string> shown;
  for (const std::string& text : urls) {
    const std::optional<base::Url> url = base::ParseUrl(text);
    shown.push_back(url ? url->Redacted() : text);
    if (url && url->has_password) shown.back() += "#" + DigestOfText(url->password);
  }
  return Text(shown);
}
std::string ClusterRoutes(const Options& options) { return Urls(options.cluster.routes); }
// All the rest of it. Of the password it says only whether it is another one.
std::string ClusterRest(const Options& options) {
  const ClusterOptions& cluster = options.cluster;
  std::string thresholds;
  for (const nanoseconds threshold : cluster.rtt_thresholds) thresholds += " " + Text(threshold);
  return "name=" + cluster.name + " advertise=" + cluster.advertise +
         " no_advertise=" + Text(cluster.no_advertise) +
         " connect_retries=" + Text(cluster.connect_retries) +
         " connect_backoff=" + Text(cluster.connect_backoff) + " user=" + cluster.user +
         " password=" + Secret(cluster.password) + Secret(cluster.alternate_password) +
         " auth_timeout=" + Text(cluster.auth_timeout) + " import=" + RulesText(cluster.import) +
         " export=" + RulesText(cluster.exports) + " pool_size=" + Text(cluster.pool_size) +
         " accounts=" + Text(cluster.pinned_accounts) + " compression=" + cluster.compression +
         thresholds + " ping_interval=" + Text(cluster.ping_interval) +
         " ping_max=" + Text(cluster.ping_max) + " write_deadline=" + Text(cluster.write_deadline) +
         " write_timeout=" + (cluster.close_at_write_deadline ? "close" : "retry") +
         " tls=" + Text(cluster.tls) + " tls_timeout=" + Text(cluster.tls.timeout) +
         " tls_insecure=" + Text(cluster.tls.insecure) +
         " allow_unlisted=" + Text(cluster.allow_unlisted);
}

std::string AccessUser(const Options& options) { return options.access.user; }
std::string NoAuthUser(const Options& options) { return options.access.no_auth_user; }
std::string Secret(const std::string& value) { return value.empty() ? value : DigestOfText(value); }
std::string AccessPassword(const Options& options) { return Secret(options.access.password); }
std::string AccessToken(const Options& options) { return Secret(options.access.token); }
std::string JetStreamLimits(const Options& options) {
  const JetStreamOptions& own = options.jetstream;
  return "duplicate_window=" + Text(own.max_duplicate_window) +
         " max_ack_pending=" + Text(own.max_ack_pending) +
         " max_ha_assets=" + Text(own.max_ha_assets) +
         " max_request_batch=" + Text(own.max_request_batch) +
         " default_max_consumers=" + Text(own.max_consumers) +
         " batch={max_inflight_per_stream=" + Text(own.max_batches_per_stream) +
         " max_inflight_total=" + Text(own.max_batches_total) +
         " max_msgs=" + Text(own.max_batch_messages) + " timeout=" + Text(own.batch_timeout) + "}";
}
std::string AuthCallout(const Options& options) {
  const std::optional<AuthCalloutOptions>& callout = options.access.auth_callout;
  if (!callout) return {};
  return "issuer=" + callout->issuer + " account=" + callout->account +
         " auth_users=" + Quoted(callout->auth_users) + " xkey=" + callout->xkey +
         " allowed_accounts=" + Quoted(callout->allowed_accounts);
}
// A bearer token is a credential. The reference logs it.
std::string DefaultSentinel(const Options& options) {
  return Secret(options.access.default_sentinel);
}
std::string PinnedAccounts(const Options& options) { return Text(options.access.pinned_accounts); }
std::string ResolverTls(const Options& options) {
  const TlsOptions& tls = options.resolver.tls;
  return Text(tls) + (tls.insecure ? " insecure" : "");
}
std::string TrustedKeys(const Options& options) {
  std::set<std::string> keys;
  for (const TrustedOperator& one : options.access.operators) {
    if (!one.jwt.empty()) continue;
    // Only an embedding program can give more than the key.
    std::string text = one.key;
    if (!one.signing_keys.empty()) text += Text(one.signing_keys);
    if (one.strict_signing_keys) text += ",strict";
    if (one.expires != 0) text += "," + Text(one.expires);
    keys.insert(std::move(text));
  }
  return Text(std::vector<std::string>(keys.begin(), keys.end()));
}
std::string GlobalMappings(const Options& options) {
  return Secret(MappingsText(options.access.mappings));
}
std::string Accounts(const Options& options) {
  std::string text;
  const auto limit = [&text](const char* key, int64_t value) {
    if (value >= 0) text.append(" ").append(key).append("=").append(Text(value));
  };
  const auto digest = [&text](const char* key, const std::string& value) {
    if (!value.empty()) text.append(" ").append(key).append("=").append(DigestOfText(value));
  };
  for (const AccountOptions& account : options.access.accounts) {
    text += (text.empty() ? "" : ", ") + account.name;
    limit("max_connections", account.max_connections);
    limit("max_subscriptions", account.max_subscriptions);
    limit("max_payload", account.max_payload_bytes);
    limit("max_leafnodes", account.max_leafnodes);
    digest("exports", ExportsText(account.exports));
    digest("imports", ImportsText(account.imports));
    digest("mappings", MappingsText(account.mappings));
    if (!account.trace_destination.empty()) {
      text += " msg_trace=" + account.trace_destination + "," + Text(account.trace_sampling);
    }
    if (!account.jetstream) continue;
    const AccountJetStreamOptions& own = *account.jetstream;
    text += own.max_bytes_required ? " jetstream max_bytes_required" : " jetstream";
    limit("max_memory", own.max_memory_bytes);
    limit("max_store", own.max_store_bytes);
    limit("max_streams", own.max_streams);
    limit("max_consumers", own.max_consumers);
    limit("max_ack_pending", own.max_ack_pending);
    limit("memory_max_stream_bytes", own.max_memory_stream_bytes);
    limit("store_max_stream_bytes", own.max_store_stream_bytes);
  }
  return options.access.global_is_open ? text + ", anonymous clients allowed" : text;
}

std::string WebsocketTls(const Options& options) { return Text(options.websocket.tls); }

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
         websocket.password_cookie + "," + websocket.token_cookie + "," + websocket.jwt_cookie +
         " tls=" + Text(websocket.tls.enabled) + Text(websocket.tls.pinned_certs) +
         " verify_and_map=" + Text(HasCertificateUsers(options, "WEBSOCKET"));
}

// The keys that a reload cannot change, except js_api_timeout, which has a text of its own.
std::string MqttText(const Options& options) {
  const MqttOptions& mqtt = options.mqtt;
  if (mqtt.port == 0) return {};
  const std::string secrets = mqtt.password + "\n" + mqtt.token;
  return mqtt.host + ":" + Text(mqtt.port) + " user=" + mqtt.user +
         " secrets=" + (secrets.size() > 1 ? DigestOfText(secrets) : "") +
         " auth_timeout=" + Text(mqtt.auth_timeout) + " no_auth_user=" + mqtt.no_auth_user +
         " js_domain=" + mqtt.js_domain + " reject_qos2_publish=" + Text(mqtt.reject_qos2_publish) +
         " downgrade_qos2_subscribe=" + Text(mqtt.downgrade_qos2_subscribe) +
         " tls_timeout=" + Text(mqtt.tls.timeout) + " pinned_certs=" + Text(mqtt.tls.pinned_certs) +
         " verify_and_map=" + Text(HasCertificateUsers(options, "MQTT"));
}

std::string PinnedCerts(const Options& options) {
  const std::vector<std::string>& pins = options.tls.pinned_certs;
  return std::to_string(pins.size()) + " " + Text(pins);
}
std::string TlsMap(const Options& options) {
  return Text(HasCertificateUsers(options, "STANDARD"));
}
std::string ClientTls(const Options& options) { return Text(options.tls); }
std::string TlsRateLimit(const Options& options) {
  return Text(options.tls.connections_per_second);
}
std::string OcspCacheText(const Options& options) {
  const OcspCacheOptions& cache = options.ocsp_cache;
  return std::string(cache.enabled ? "local" : "none") +
         (cache.preserve_revoked ? " preserve_revoked" : "");
}
std::string OcspText(const Options& options) {
  constexpr const char* kModes[] = {"auto", "always", "must", "never"};
  return kModes[static_cast<size_t>(options.stapling.mode)] +
         (options.stapling.responder.empty() ? "" : " " + options.stapling.responder) +
         " allowed_clockskew=" + Text(options.stapling.allowed_clock_skew);
}
std::string TrustedProxies(const Options& options) { return Text(options.access.trusted_proxies); }
std::string TlsTimeout(const Options& options) {
  return Value(std::chrono::duration<double>(options.tls.timeout).count(), {}).text();
}
std::string TlsFirst(const Options& options) { return Text(options.tls.handshake_first); }
std::string TlsFallback(const Options& options) { return Text(options.tls.first_fallback); }

}  // namespace martlet::config::show
