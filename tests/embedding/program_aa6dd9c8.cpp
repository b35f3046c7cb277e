// A program written against include/martlet of release 0.2.0, with the structs that it has added or
// extended. Never adapt it: if it stops compiling or working, so do the programs of users.
#include <chrono>
#include <cstdio>
#include <string>

#include <martlet/options.h>
#include <martlet/server.h>

#include "field_checks.h"

namespace {

using namespace field_checks;
using namespace martlet;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using Texts = std::vector<std::string>;

void CheckNewStructs() {
  ExpectFields(Field<bool>(&OcspPeerOptions::verify),
               Field<nanoseconds>(&OcspPeerOptions::allowed_clock_skew, seconds(30)),
               Field<nanoseconds>(&OcspPeerOptions::timeout, seconds(2)),
               Field<nanoseconds>(&OcspPeerOptions::default_lifetime, hours(1)),
               Field<bool>(&OcspPeerOptions::warn_only),
               Field<bool>(&OcspPeerOptions::unknown_is_good),
               Field<bool>(&OcspPeerOptions::allow_when_unreachable));
  ExpectFields(Field<bool>(&OcspCacheOptions::enabled, true),
               Field<bool>(&OcspCacheOptions::preserve_revoked));
  ExpectFields(Field<std::string>(&RemoteGatewayOptions::name),
               Field<Texts>(&RemoteGatewayOptions::urls),
               Field<TlsOptions>(&RemoteGatewayOptions::tls));
  ExpectFields(
      Field<std::string>(&GatewayOptions::name),
      Field<std::string>(&GatewayOptions::host, "0.0.0.0"), Field<int>(&GatewayOptions::port),
      Field<std::string>(&GatewayOptions::advertise), Field<std::string>(&GatewayOptions::user),
      Field<std::string>(&GatewayOptions::password),
      Field<nanoseconds>(&GatewayOptions::auth_timeout, seconds(2)),
      Field<int64_t>(&GatewayOptions::connect_retries),
      Field<bool>(&GatewayOptions::connect_backoff), Field<bool>(&GatewayOptions::reject_unknown),
      Field<nanoseconds>(&GatewayOptions::ping_interval), Field<int>(&GatewayOptions::ping_max),
      Field<nanoseconds>(&GatewayOptions::write_deadline),
      Field<bool>(&GatewayOptions::close_at_write_deadline),
      Field<TlsOptions>(&GatewayOptions::tls),
      Field<std::vector<RemoteGatewayOptions>>(&GatewayOptions::remotes));
  ExpectFields(
      Field<std::string>(&MqttOptions::host, "0.0.0.0"), Field<int>(&MqttOptions::port),
      Field<TlsOptions>(&MqttOptions::tls), Field<std::string>(&MqttOptions::user),
      Field<std::string>(&MqttOptions::password), Field<std::string>(&MqttOptions::token),
      Field<std::string>(&MqttOptions::no_auth_user),
      Field<nanoseconds>(&MqttOptions::auth_timeout), Field<nanoseconds>(&MqttOptions::ack_wait),
      Field<int>(&MqttOptions::max_ack_pending), Field<std::string>(&MqttOptions::js_domain),
      Field<int>(&MqttOptions::stream_replicas), Field<bool>(&MqttOptions::consumer_memory_storage),
      Field<nanoseconds>(&MqttOptions::consumer_inactive_threshold),
      Field<nanoseconds>(&MqttOptions::js_api_timeout),
      Field<bool>(&MqttOptions::reject_qos2_publish),
      Field<bool>(&MqttOptions::downgrade_qos2_subscribe),
      Field<nanoseconds>(&MqttOptions::max_session_expiry),
      Field<nanoseconds>(&MqttOptions::max_keep_alive));
}

void CheckExtendedStructs() {
  ExpectFields(
      Field<bool>(&TlsOptions::enabled),
      Field<std::vector<TlsOptions::Pair>>(&TlsOptions::certificates),
      Field<std::string>(&TlsOptions::ca_file), Field<bool>(&TlsOptions::verify),
      Field<std::string>(&TlsOptions::min_version), Field<Texts>(&TlsOptions::cipher_suites),
      Field<Texts>(&TlsOptions::curve_preferences), Field<Texts>(&TlsOptions::pinned_certs),
      Field<nanoseconds>(&TlsOptions::timeout, seconds(2)),
      Field<bool>(&TlsOptions::handshake_first), Field<nanoseconds>(&TlsOptions::first_fallback),
      Field<int64_t>(&TlsOptions::connections_per_second), Field<bool>(&TlsOptions::insecure),
      Field<bool>(&TlsOptions::verify_optional), Field<bool>(&TlsOptions::maps_to_user),
      Field<bool>(&TlsOptions::checks_known_urls), Field<OcspPeerOptions>(&TlsOptions::ocsp_peer));
  ExpectFields(Field<int>(&BoundPorts::client), Field<int>(&BoundPorts::websocket),
               Field<int>(&BoundPorts::cluster), Field<int>(&BoundPorts::monitor),
               Field<int>(&BoundPorts::leafnodes), Field<int>(&BoundPorts::mqtt),
               Field<int>(&BoundPorts::gateway));
}

void CheckOptions() {
  ExpectFields(
      Field<std::string>(&Options::host, "0.0.0.0"), Field<int>(&Options::port, 4222),
      Field<std::string>(&Options::server_name), Field<std::string>(&Options::client_advertise),
      Field<Texts>(&Options::server_tags),
      Field<std::map<std::string, std::string>>(&Options::server_metadata),
      Field<int64_t>(&Options::max_connections, 65536), Field<int64_t>(&Options::max_subscriptions),
      Field<uint32_t>(&Options::max_subscription_tokens),
      Field<int32_t>(&Options::max_control_line_bytes, 4096),
      Field<int64_t>(&Options::max_payload_bytes, 1 << 20),
      Field<int64_t>(&Options::max_pending_bytes, int64_t{64} << 20),
      Field<bool>(&Options::headers, true), Field<bool>(&Options::stall_fast_producers, true),
      Field<nanoseconds>(&Options::auth_timeout, seconds(2)),
      Field<nanoseconds>(&Options::ping_interval, minutes(2)), Field<int>(&Options::ping_max, 2),
      Field<nanoseconds>(&Options::write_deadline, seconds(10)),
      Field<bool>(&Options::retry_writes),
      Field<nanoseconds>(&Options::lame_duck_duration, minutes(2)),
      Field<nanoseconds>(&Options::lame_duck_grace_period, seconds(10)),
      Field<AccessOptions>(&Options::access), Field<TlsOptions>(&Options::tls),
      Field<bool>(&Options::allow_non_tls), Field<StaplingOptions>(&Options::stapling),
      Field<bool>(&Options::proxy_protocol), Field<WebsocketOptions>(&Options::websocket),
      Field<std::string>(&Options::log_file), Field<int64_t>(&Options::log_size_limit_bytes),
      Field<int64_t>(&Options::log_files_max), Field<std::string>(&Options::remote_syslog),
      Field<bool>(&Options::syslog), Field<bool>(&Options::debug), Field<bool>(&Options::trace),
      Field<bool>(&Options::trace_verbose), Field<bool>(&Options::trace_headers),
      Field<int>(&Options::max_traced_msg_len), Field<bool>(&Options::log_timestamps, true),
      Field<bool>(&Options::log_utc), Field<LogFormat>(&Options::log_format, LogFormat::kText),
      Field<ClusterOptions>(&Options::cluster),
      Field<std::string>(&Options::system_account, "$SYS"),
      Field<int>(&Options::connect_error_reports, 3600),
      Field<int>(&Options::reconnect_error_reports, 1),
      Field<JetStreamOptions>(&Options::jetstream), Field<std::string>(&Options::http_host),
      Field<int>(&Options::http_port), Field<int>(&Options::https_port),
      Field<std::string>(&Options::http_base_path),
      Field<uint32_t>(&Options::max_closed_clients, 10000), Field<std::string>(&Options::pid_file),
      Field<std::string>(&Options::ports_file_dir), Field<int>(&Options::shards),
      Field<IoBackend>(&Options::io_backend, IoBackend::kAuto),
      Field<Profile>(&Options::profile, Profile::kBalanced),
      Field<int64_t>(&Options::max_pending_total_bytes), Field<TuningOptions>(&Options::tuning),
      Field<int32_t>(&Options::max_connect_line_bytes), Field<Texts>(&Options::allowed_algorithms),
      Field<bool>(&Options::console, true), Field<UnixSocketOptions>(&Options::unix_socket),
      Field<ResolverOptions>(&Options::resolver), Field<LeafOptions>(&Options::leafnodes),
      Field<std::map<std::string, std::string>>(&Options::default_js_domains),
      Field<bool>(&Options::upgrade_keeps_tls, true), Field<MqttOptions>(&Options::mqtt),
      Field<GatewayOptions>(&Options::gateway), Field<OcspCacheOptions>(&Options::ocsp_cache));
}

}  // namespace

int main() {
  CheckNewStructs();
  CheckExtendedStructs();
  CheckOptions();
  std::puts("3 passed, 0 failed, 0 skipped");
  return 0;
}
