// A program written against include/martlet of release 6ab6e6f. It has the position, type and
// default of every field, and the enumerators that program_e3d9b6d.cpp lacks. Never adapt it: if it
// stops compiling or working, so do the programs of users.
#include <chrono>
#include <cstdio>
#include <string>
#include <sys/socket.h>
#include <unistd.h>

#include <martlet/options.h>
#include <martlet/server.h>

#include "field_checks.h"

namespace {

using namespace field_checks;
using namespace martlet;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using Texts = std::vector<std::string>;

constexpr seconds kTimeout(30);

using Response = ExportOptions::Response;
using Kind = ResolverOptions::Kind;
static_assert(StoreCipher::kChaCha == StoreCipher{0} && StoreCipher::kAes == StoreCipher{1});
static_assert(Response::kSingleton == Response{0} && Response::kStream == Response{1} &&
              Response::kChunked == Response{2});
static_assert(Kind::kNone == Kind{0} && Kind::kMemory == Kind{1} && Kind::kUrl == Kind{2} &&
              Kind::kFull == Kind{3} && Kind::kCache == Kind{4});

// A field without a value is zero, false or empty, or has the defaults of its struct.
void CheckFields() {
  ExpectFields(Field<bool>(&SubjectRules::given), Field<Texts>(&SubjectRules::allow),
               Field<Texts>(&SubjectRules::deny));
  ExpectFields(Field<std::string>(&TlsOptions::Pair::cert_file),
               Field<std::string>(&TlsOptions::Pair::key_file));
  ExpectFields(
      Field<bool>(&TlsOptions::enabled),
      Field<std::vector<TlsOptions::Pair>>(&TlsOptions::certificates),
      Field<std::string>(&TlsOptions::ca_file), Field<bool>(&TlsOptions::verify),
      Field<std::string>(&TlsOptions::min_version), Field<Texts>(&TlsOptions::cipher_suites),
      Field<Texts>(&TlsOptions::curve_preferences), Field<Texts>(&TlsOptions::pinned_certs),
      Field<nanoseconds>(&TlsOptions::timeout, seconds(2)),
      Field<bool>(&TlsOptions::handshake_first), Field<nanoseconds>(&TlsOptions::first_fallback),
      Field<int64_t>(&TlsOptions::connections_per_second), Field<bool>(&TlsOptions::insecure),
      Field<bool>(&TlsOptions::verify_optional));
  ExpectFields(Field<StaplingOptions::Mode>(&StaplingOptions::mode, StaplingOptions::Mode::kAuto),
               Field<std::string>(&StaplingOptions::responder),
               Field<nanoseconds>(&StaplingOptions::allowed_clock_skew, seconds(30)));
  ExpectFields(
      Field<std::string>(&ClusterOptions::name),
      Field<std::string>(&ClusterOptions::host, "0.0.0.0"), Field<int>(&ClusterOptions::port),
      Field<Texts>(&ClusterOptions::routes), Field<std::string>(&ClusterOptions::advertise),
      Field<bool>(&ClusterOptions::no_advertise), Field<int64_t>(&ClusterOptions::connect_retries),
      Field<bool>(&ClusterOptions::connect_backoff), Field<std::string>(&ClusterOptions::user),
      Field<std::string>(&ClusterOptions::password),
      Field<nanoseconds>(&ClusterOptions::auth_timeout, seconds(2)),
      Field<SubjectRules>(&ClusterOptions::import), Field<SubjectRules>(&ClusterOptions::exports),
      Field<int64_t>(&ClusterOptions::pool_size, 3), Field<Texts>(&ClusterOptions::pinned_accounts),
      Field<std::string>(&ClusterOptions::compression, "accept"),
      Field<std::vector<nanoseconds>>(&ClusterOptions::rtt_thresholds),
      Field<nanoseconds>(&ClusterOptions::ping_interval), Field<int>(&ClusterOptions::ping_max),
      Field<nanoseconds>(&ClusterOptions::write_deadline),
      Field<bool>(&ClusterOptions::close_at_write_deadline),
      Field<nanoseconds>(&ClusterOptions::accept_after_mesh),
      Field<TlsOptions>(&ClusterOptions::tls));
  ExpectFields(Field<int64_t>(&ReplyRules::messages_max, 1),
               Field<nanoseconds>(&ReplyRules::expires, minutes(2)));
  ExpectFields(Field<SubjectRules>(&PermissionRules::publish),
               Field<SubjectRules>(&PermissionRules::subscribe),
               Field<std::optional<ReplyRules>>(&PermissionRules::replies));
  ExpectFields(Field<int64_t>(&AccountJetStreamOptions::max_memory_bytes, -1),
               Field<int64_t>(&AccountJetStreamOptions::max_store_bytes, -1),
               Field<int64_t>(&AccountJetStreamOptions::max_streams, -1),
               Field<int64_t>(&AccountJetStreamOptions::max_consumers, -1),
               Field<int64_t>(&AccountJetStreamOptions::max_ack_pending, -1),
               Field<int64_t>(&AccountJetStreamOptions::max_memory_stream_bytes, -1),
               Field<int64_t>(&AccountJetStreamOptions::max_store_stream_bytes, -1),
               Field<bool>(&AccountJetStreamOptions::max_bytes_required));
  ExpectFields(
      Field<bool>(&JetStreamOptions::enabled), Field<std::string>(&JetStreamOptions::store_dir),
      Field<int64_t>(&JetStreamOptions::max_memory_bytes, -1),
      Field<int64_t>(&JetStreamOptions::max_store_bytes, -1),
      Field<std::string>(&JetStreamOptions::domain), Field<bool>(&JetStreamOptions::strict, true),
      Field<nanoseconds>(&JetStreamOptions::sync_interval),
      Field<nanoseconds>(&JetStreamOptions::max_duplicate_window),
      Field<int64_t>(&JetStreamOptions::max_ack_pending),
      Field<int64_t>(&JetStreamOptions::max_request_batch),
      Field<int64_t>(&JetStreamOptions::max_consumers), Field<bool>(&JetStreamOptions::ack_fc_v2),
      Field<int64_t>(&JetStreamOptions::max_batches_per_stream),
      Field<int64_t>(&JetStreamOptions::max_batches_total),
      Field<int64_t>(&JetStreamOptions::max_batch_messages),
      Field<nanoseconds>(&JetStreamOptions::batch_timeout),
      Field<unsigned>(&JetStreamOptions::shards, 1),
      Field<std::string>(&JetStreamOptions::unique_tag),
      Field<int64_t>(&JetStreamOptions::max_ha_assets),
      Field<bool>(&JetStreamOptions::replica_reads), Field<std::string>(&JetStreamOptions::key),
      Field<std::string>(&JetStreamOptions::previous_key),
      Field<StoreCipher>(&JetStreamOptions::cipher, StoreCipher::kChaCha));
  ExpectFields(
      Field<std::string>(&ExportOptions::subject), Field<bool>(&ExportOptions::is_service),
      Field<Texts>(&ExportOptions::accounts), Field<bool>(&ExportOptions::token_required),
      Field<uint64_t>(&ExportOptions::account_token_position),
      Field<ExportOptions::Response>(&ExportOptions::response, ExportOptions::Response::kSingleton),
      Field<nanoseconds>(&ExportOptions::response_threshold),
      Field<std::string>(&ExportOptions::latency_subject),
      Field<int64_t>(&ExportOptions::latency_sampling), Field<bool>(&ExportOptions::allow_trace));
  ExpectFields(Field<std::string>(&ImportOptions::account),
               Field<std::string>(&ImportOptions::subject), Field<bool>(&ImportOptions::is_service),
               Field<std::string>(&ImportOptions::to), Field<bool>(&ImportOptions::share),
               Field<bool>(&ImportOptions::allow_trace));
  ExpectFields(Field<std::string>(&MappingOptions::Destination::subject),
               Field<int>(&MappingOptions::Destination::weight, 100),
               Field<std::string>(&MappingOptions::Destination::cluster));
  ExpectFields(Field<std::string>(&MappingOptions::source),
               Field<std::vector<MappingOptions::Destination>>(&MappingOptions::destinations));
  ExpectFields(
      Field<std::string>(&AccountOptions::name),
      Field<int64_t>(&AccountOptions::max_connections, -1),
      Field<int64_t>(&AccountOptions::max_subscriptions, -1),
      Field<int64_t>(&AccountOptions::max_payload_bytes, -1),
      Field<std::optional<AccountJetStreamOptions>>(&AccountOptions::jetstream),
      Field<std::vector<ExportOptions>>(&AccountOptions::exports),
      Field<std::vector<ImportOptions>>(&AccountOptions::imports),
      Field<std::vector<MappingOptions>>(&AccountOptions::mappings),
      Field<std::string>(&AccountOptions::trace_destination),
      Field<int64_t>(&AccountOptions::trace_sampling, 100),
      Field<std::map<std::string, AccountJetStreamOptions>>(&AccountOptions::jetstream_tiers),
      Field<int64_t>(&AccountOptions::max_leafnodes, -1));
  ExpectFields(Field<std::string>(&UserOptions::name), Field<std::string>(&UserOptions::password),
               Field<std::string>(&UserOptions::nkey), Field<Texts>(&UserOptions::connection_types),
               Field<PermissionRules>(&UserOptions::permissions),
               Field<std::string>(&UserOptions::account),
               Field<bool>(&UserOptions::proxy_required));
  ExpectFields(Field<std::string>(&AuthCalloutOptions::issuer),
               Field<std::string>(&AuthCalloutOptions::account),
               Field<Texts>(&AuthCalloutOptions::auth_users),
               Field<std::string>(&AuthCalloutOptions::xkey),
               Field<Texts>(&AuthCalloutOptions::allowed_accounts));
  ExpectFields(
      Field<std::string>(&TrustedOperator::key), Field<std::string>(&TrustedOperator::name),
      Field<std::string>(&TrustedOperator::jwt), Field<Texts>(&TrustedOperator::signing_keys),
      Field<bool>(&TrustedOperator::strict_signing_keys),
      Field<int64_t>(&TrustedOperator::expires));
  ExpectFields(
      Field<ResolverOptions::Kind>(&ResolverOptions::kind, ResolverOptions::Kind::kNone),
      Field<std::string>(&ResolverOptions::url), Field<TlsOptions>(&ResolverOptions::tls),
      Field<std::string>(&ResolverOptions::directory), Field<int64_t>(&ResolverOptions::limit),
      Field<bool>(&ResolverOptions::allow_delete), Field<bool>(&ResolverOptions::hard_delete),
      Field<nanoseconds>(&ResolverOptions::interval), Field<nanoseconds>(&ResolverOptions::ttl),
      Field<nanoseconds>(&ResolverOptions::timeout),
      Field<std::map<std::string, std::string>>(&ResolverOptions::preload));
  ExpectFields(
      Field<std::string>(&AccessOptions::user), Field<std::string>(&AccessOptions::password),
      Field<std::string>(&AccessOptions::token),
      Field<std::vector<UserOptions>>(&AccessOptions::users),
      Field<std::vector<AccountOptions>>(&AccessOptions::accounts),
      Field<std::string>(&AccessOptions::no_auth_user), Field<bool>(&AccessOptions::global_is_open),
      Field<Texts>(&AccessOptions::certificate_types), Field<bool>(&AccessOptions::proxy_required),
      Field<Texts>(&AccessOptions::trusted_proxies),
      Field<std::vector<MappingOptions>>(&AccessOptions::mappings),
      Field<std::optional<AuthCalloutOptions>>(&AccessOptions::auth_callout),
      Field<std::vector<TrustedOperator>>(&AccessOptions::operators),
      Field<Texts>(&AccessOptions::pinned_accounts),
      Field<std::string>(&AccessOptions::default_sentinel));
  ExpectFields(
      Field<std::string>(&WebsocketOptions::host, "0.0.0.0"), Field<int>(&WebsocketOptions::port),
      Field<std::string>(&WebsocketOptions::advertise), Field<bool>(&WebsocketOptions::same_origin),
      Field<Texts>(&WebsocketOptions::allowed_origins), Field<bool>(&WebsocketOptions::compression),
      Field<std::map<std::string, std::string>>(&WebsocketOptions::headers),
      Field<nanoseconds>(&WebsocketOptions::handshake_timeout),
      Field<nanoseconds>(&WebsocketOptions::ping_interval),
      Field<std::string>(&WebsocketOptions::user), Field<std::string>(&WebsocketOptions::password),
      Field<std::string>(&WebsocketOptions::token),
      Field<nanoseconds>(&WebsocketOptions::auth_timeout),
      Field<std::string>(&WebsocketOptions::no_auth_user),
      Field<std::string>(&WebsocketOptions::user_cookie),
      Field<std::string>(&WebsocketOptions::password_cookie),
      Field<std::string>(&WebsocketOptions::token_cookie),
      Field<TlsOptions>(&WebsocketOptions::tls), Field<std::string>(&WebsocketOptions::jwt_cookie));
  ExpectFields(Field<std::string>(&UnixSocketOptions::path),
               Field<uint32_t>(&UnixSocketOptions::mode, 0600));
  ExpectFields(
      Field<std::string>(&LeafProxyOptions::url), Field<std::string>(&LeafProxyOptions::user),
      Field<std::string>(&LeafProxyOptions::password),
      Field<nanoseconds>(&LeafProxyOptions::timeout), Field<TlsOptions>(&LeafProxyOptions::tls));
  ExpectFields(
      Field<Texts>(&LeafRemoteOptions::urls), Field<std::string>(&LeafRemoteOptions::account),
      Field<std::string>(&LeafRemoteOptions::credentials_file),
      Field<std::string>(&LeafRemoteOptions::nkey_seed), Field<TlsOptions>(&LeafRemoteOptions::tls),
      Field<bool>(&LeafRemoteOptions::hub), Field<Texts>(&LeafRemoteOptions::deny_imports),
      Field<Texts>(&LeafRemoteOptions::deny_exports), Field<bool>(&LeafRemoteOptions::no_randomize),
      Field<bool>(&LeafRemoteOptions::ignore_discovered), Field<bool>(&LeafRemoteOptions::disabled),
      Field<bool>(&LeafRemoteOptions::isolate), Field<bool>(&LeafRemoteOptions::request_isolation),
      Field<bool>(&LeafRemoteOptions::ws_compression),
      Field<bool>(&LeafRemoteOptions::ws_no_masking),
      Field<std::string>(&LeafRemoteOptions::compression, "s2_auto"),
      Field<std::vector<nanoseconds>>(&LeafRemoteOptions::rtt_thresholds),
      Field<nanoseconds>(&LeafRemoteOptions::first_info_timeout, seconds(1)),
      Field<nanoseconds>(&LeafRemoteOptions::dial_timeout),
      Field<LeafProxyOptions>(&LeafRemoteOptions::proxy),
      Field<bool>(&LeafRemoteOptions::migrate_leaders),
      Field<nanoseconds>(&LeafRemoteOptions::migrate_delay));
  ExpectFields(Field<std::string>(&LeafOptions::host, "0.0.0.0"), Field<int>(&LeafOptions::port),
               Field<std::string>(&LeafOptions::advertise), Field<bool>(&LeafOptions::no_advertise),
               Field<std::vector<UserOptions>>(&LeafOptions::users),
               Field<std::string>(&LeafOptions::account), Field<bool>(&LeafOptions::proxy_required),
               Field<nanoseconds>(&LeafOptions::auth_timeout), Field<TlsOptions>(&LeafOptions::tls),
               Field<bool>(&LeafOptions::map_certificates),
               Field<std::string>(&LeafOptions::min_version),
               Field<std::string>(&LeafOptions::compression, "s2_auto"),
               Field<std::vector<nanoseconds>>(&LeafOptions::rtt_thresholds),
               Field<bool>(&LeafOptions::isolate), Field<nanoseconds>(&LeafOptions::ping_interval),
               Field<int>(&LeafOptions::ping_max), Field<nanoseconds>(&LeafOptions::write_deadline),
               Field<bool>(&LeafOptions::close_at_write_deadline),
               Field<nanoseconds>(&LeafOptions::reconnect, seconds(1)),
               Field<nanoseconds>(&LeafOptions::dial_timeout, seconds(1)),
               Field<std::vector<LeafRemoteOptions>>(&LeafOptions::remotes));
  ExpectFields(Field<std::vector<int>>(&TuningOptions::shard_cpus),
               Field<std::vector<int>>(&TuningOptions::control_cpus),
               Field<NumaMemory>(&TuningOptions::numa_memory, NumaMemory::kLocal),
               Field<nanoseconds>(&TuningOptions::busy_poll),
               Field<SteerConnections>(&TuningOptions::steer_connections, SteerConnections::kAuto),
               Field<int>(&TuningOptions::realtime_priority),
               Field<HugePages>(&TuningOptions::huge_pages, HugePages::kOff),
               Field<bool>(&TuningOptions::lock_memory),
               Field<bool>(&TuningOptions::tuning_required));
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
      Field<std::map<std::string, std::string>>(&Options::default_js_domains));
  ExpectFields(Field<Error::Code>(&Error::code, Error::Code::kNone),
               Field<std::string>(&Error::message));
  ExpectFields(Field<int>(&BoundPorts::client), Field<int>(&BoundPorts::websocket),
               Field<int>(&BoundPorts::cluster), Field<int>(&BoundPorts::monitor),
               Field<int>(&BoundPorts::leafnodes));
  ExpectFields(Field<std::function<void(LogSeverity, std::string_view)>>(&Embedding::log),
               Field<bool>(&Embedding::listen, true));
}

void ExpectOk(const Error& error) { Expect(!error, error.message); }

void ReadUntil(int fd, const std::string& expected) {
  std::string received;
  char byte = 0;
  while (!received.ends_with(expected) && ::read(fd, &byte, 1) == 1) received += byte;
  Expect(received.ends_with(expected), expected + " in " + received);
}

// Returns the connection when the server has processed the commands.
int LogIn(Server& server, const std::string& user, const std::string& commands) {
  int fd = -1;
  ExpectOk(server.Connect(fd));
  const timeval timeout = {.tv_sec = kTimeout.count(), .tv_usec = 0};
  ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  const std::string text =
      R"(CONNECT {"pass":"p","user":")" + user + "\"}\r\n" + commands + "PING\r\n";
  ::send(fd, text.data(), text.size(), MSG_NOSIGNAL);
  ReadUntil(fd, "PONG\r\n");
  return fd;
}

// A message is mapped, exported and imported.
void RunWithSharedSubjects() {
  const AccountOptions by_position = {
      "A", -1, -1, -1, {}, {{"mapped", false, {"B"}}}, {}, {{"sent", {{"mapped", 100, ""}}}}};
  const AccountOptions by_name = {
      .name = "B", .imports = {{.account = "A", .subject = "mapped", .to = "imported"}}};
  Server server;
  ExpectOk(
      server.Start({.host = "127.0.0.1",
                    .port = -1,
                    .auth_timeout = kTimeout,
                    .access = {.users = {{"a", "p", "", {}, {}, "A"}, {"b", "p", "", {}, {}, "B"}},
                               .accounts = {by_position, by_name}},
                    .shards = 1,
                    .leafnodes = {"127.0.0.1", -1}}));
  ExpectOk(server.WaitUntilReady(kTimeout));
  Expect(server.ports().leafnodes > 0, "the port for leaf nodes");
  const int subscriber = LogIn(server, "b", "SUB imported 1\r\n");
  ::close(LogIn(server, "a", "PUB sent 2\r\nhi\r\n"));
  ReadUntil(subscriber, "MSG imported 1 2\r\nhi\r\n");
  ::close(subscriber);
  ExpectOk(server.Stop(kTimeout));
}

}  // namespace

int main() {
  CheckFields();
  RunWithSharedSubjects();
  std::puts("2 passed, 0 failed, 0 skipped");
  return 0;
}
