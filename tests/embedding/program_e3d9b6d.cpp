// A program written against include/martlet of release e3d9b6d. It names every function, field and
// enumerator. Never adapt it: if it stops compiling or working, so do the programs of users.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>

#include <martlet/options.h>
#include <martlet/server.h>
#include <martlet/version.h>

namespace {

using namespace martlet;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using Texts = std::vector<std::string>;

constexpr seconds kTimeout(30);

void Expect(bool holds, const std::string& what) {
  if (holds) return;
  std::fprintf(stderr, "failed: %s\n", what.c_str());
  std::_Exit(1);
}

void ExpectOk(const Error& error) { Expect(!error, error.message); }

template <class Block>
void ExpectDefault(const std::string& name, const Block& block) {
  Expect(block == Block(), "the defaults of " + name);
}

template <class... Enum>
constexpr bool CountFromZero(Enum... values) {
  int next = 0;
  return ((static_cast<int>(values) == next++) && ...);
}

static_assert(CountFromZero(IoBackend::kAuto, IoBackend::kUring, IoBackend::kEpoll));
static_assert(CountFromZero(Profile::kBalanced, Profile::kLatency, Profile::kThroughput));
static_assert(CountFromZero(LogFormat::kText, LogFormat::kJson));
static_assert(CountFromZero(StaplingOptions::Mode::kAuto, StaplingOptions::Mode::kAlways,
                            StaplingOptions::Mode::kMust, StaplingOptions::Mode::kNever));
static_assert(CountFromZero(NumaMemory::kLocal, NumaMemory::kAny));
static_assert(CountFromZero(SteerConnections::kAuto, SteerConnections::kOff));
static_assert(CountFromZero(HugePages::kOff, HugePages::kTry, HugePages::kReserved));
static_assert(CountFromZero(Error::Code::kNone, Error::Code::kConfiguration, Error::Code::kSystem,
                            Error::Code::kState, Error::Code::kTimeout, Error::Code::kFault));
static_assert(CountFromZero(LogSeverity::kTrace, LogSeverity::kDebug, LogSeverity::kInfo,
                            LogSeverity::kWarning, LogSeverity::kError, LogSeverity::kFatal));
static_assert(CountFromZero(Server::State::kNew, Server::State::kStarting, Server::State::kReady,
                            Server::State::kStopping, Server::State::kStopped,
                            Server::State::kFailed));
static_assert(kProtocol >= 1 && kApiLevel >= 5 && !std::string_view(kVersion).empty());

// Designated initializers also depend on the order of the fields.
void CheckDefaults() {
  ExpectDefault("Pair", TlsOptions::Pair{.cert_file = "", .key_file = ""});
  ExpectDefault("SubjectRules", SubjectRules{.given = false, .allow = Texts(), .deny = Texts()});
  ExpectDefault("TlsOptions", TlsOptions{.enabled = false,
                                         .certificates = std::vector<TlsOptions::Pair>(),
                                         .ca_file = std::string(),
                                         .verify = false,
                                         .min_version = std::string(),
                                         .cipher_suites = Texts(),
                                         .curve_preferences = Texts(),
                                         .pinned_certs = Texts(),
                                         .timeout = seconds(2),
                                         .handshake_first = false,
                                         .first_fallback = nanoseconds(),
                                         .connections_per_second = 0,
                                         .insecure = false});
  ExpectDefault("StaplingOptions",
                StaplingOptions{.mode = StaplingOptions::Mode::kAuto, .responder = std::string()});
  ExpectDefault("ClusterOptions", ClusterOptions{.name = std::string(),
                                                 .host = "0.0.0.0",
                                                 .port = 0,
                                                 .routes = Texts(),
                                                 .advertise = std::string(),
                                                 .no_advertise = false,
                                                 .connect_retries = 0,
                                                 .connect_backoff = false,
                                                 .user = std::string(),
                                                 .password = std::string(),
                                                 .auth_timeout = seconds(2),
                                                 .import = SubjectRules(),
                                                 .exports = SubjectRules(),
                                                 .pool_size = 3,
                                                 .pinned_accounts = Texts(),
                                                 .compression = "accept",
                                                 .rtt_thresholds = std::vector<nanoseconds>(),
                                                 .ping_interval = nanoseconds(),
                                                 .ping_max = 0,
                                                 .write_deadline = nanoseconds(),
                                                 .close_at_write_deadline = false,
                                                 .accept_after_mesh = nanoseconds(),
                                                 .tls = TlsOptions()});
  ExpectDefault("ReplyRules", ReplyRules{.messages_max = 1, .expires = minutes(2)});
  ExpectDefault("PermissionRules", PermissionRules{.publish = SubjectRules(),
                                                   .subscribe = SubjectRules(),
                                                   .replies = std::optional<ReplyRules>()});
  ExpectDefault("AccountJetStreamOptions", AccountJetStreamOptions{.max_memory_bytes = -1,
                                                                   .max_store_bytes = -1,
                                                                   .max_streams = -1,
                                                                   .max_consumers = -1,
                                                                   .max_ack_pending = -1,
                                                                   .max_memory_stream_bytes = -1,
                                                                   .max_store_stream_bytes = -1,
                                                                   .max_bytes_required = false});
  ExpectDefault("JetStreamOptions", JetStreamOptions{.enabled = false,
                                                     .store_dir = std::string(),
                                                     .max_memory_bytes = -1,
                                                     .max_store_bytes = -1,
                                                     .domain = std::string(),
                                                     .strict = true,
                                                     .sync_interval = nanoseconds(),
                                                     .max_duplicate_window = nanoseconds(),
                                                     .max_ack_pending = 0,
                                                     .max_request_batch = 0,
                                                     .max_consumers = 0});
  ExpectDefault("AccountOptions",
                AccountOptions{.name = std::string(),
                               .max_connections = -1,
                               .max_subscriptions = -1,
                               .max_payload_bytes = -1,
                               .jetstream = std::optional<AccountJetStreamOptions>()});
  ExpectDefault("UserOptions", UserOptions{.name = std::string(),
                                           .password = std::string(),
                                           .nkey = std::string(),
                                           .connection_types = Texts(),
                                           .permissions = PermissionRules(),
                                           .account = std::string(),
                                           .proxy_required = false});
  ExpectDefault("AccessOptions", AccessOptions{.user = std::string(),
                                               .password = std::string(),
                                               .token = std::string(),
                                               .users = std::vector<UserOptions>(),
                                               .accounts = std::vector<AccountOptions>(),
                                               .no_auth_user = std::string(),
                                               .global_is_open = false,
                                               .certificate_types = Texts(),
                                               .proxy_required = false,
                                               .trusted_proxies = Texts()});
  ExpectDefault("WebsocketOptions",
                WebsocketOptions{.host = "0.0.0.0",
                                 .port = 0,
                                 .advertise = std::string(),
                                 .same_origin = false,
                                 .allowed_origins = Texts(),
                                 .compression = false,
                                 .headers = std::map<std::string, std::string>(),
                                 .handshake_timeout = nanoseconds(),
                                 .ping_interval = nanoseconds(),
                                 .user = std::string(),
                                 .password = std::string(),
                                 .token = std::string(),
                                 .auth_timeout = nanoseconds(),
                                 .no_auth_user = std::string(),
                                 .user_cookie = std::string(),
                                 .password_cookie = std::string(),
                                 .token_cookie = std::string(),
                                 .tls = TlsOptions()});
  ExpectDefault("TuningOptions", TuningOptions{.shard_cpus = std::vector<int>(),
                                               .control_cpus = std::vector<int>(),
                                               .numa_memory = NumaMemory::kLocal,
                                               .busy_poll = nanoseconds(),
                                               .steer_connections = SteerConnections::kAuto,
                                               .realtime_priority = 0,
                                               .huge_pages = HugePages::kOff,
                                               .lock_memory = false,
                                               .tuning_required = false});
}

Options DefaultOptions() {
  return {.host = "0.0.0.0",
          .port = 4222,
          .server_name = std::string(),
          .client_advertise = std::string(),
          .server_tags = Texts(),
          .server_metadata = std::map<std::string, std::string>(),
          .max_connections = 65536,
          .max_subscriptions = 0,
          .max_subscription_tokens = 0,
          .max_control_line_bytes = 4096,
          .max_payload_bytes = 1 << 20,
          .max_pending_bytes = int64_t{64} << 20,
          .headers = true,
          .stall_fast_producers = true,
          .auth_timeout = seconds(2),
          .ping_interval = minutes(2),
          .ping_max = 2,
          .write_deadline = seconds(10),
          .retry_writes = false,
          .lame_duck_duration = minutes(2),
          .lame_duck_grace_period = seconds(10),
          .access = AccessOptions(),
          .tls = TlsOptions(),
          .allow_non_tls = false,
          .stapling = StaplingOptions(),
          .proxy_protocol = false,
          .websocket = WebsocketOptions(),
          .log_file = std::string(),
          .log_size_limit_bytes = 0,
          .log_files_max = 0,
          .remote_syslog = std::string(),
          .syslog = false,
          .debug = false,
          .trace = false,
          .trace_verbose = false,
          .trace_headers = false,
          .max_traced_msg_len = 0,
          .log_timestamps = true,
          .log_utc = false,
          .log_format = LogFormat::kText,
          .cluster = ClusterOptions(),
          .system_account = "$SYS",
          .connect_error_reports = 3600,
          .reconnect_error_reports = 1,
          .jetstream = JetStreamOptions(),
          .http_host = std::string(),
          .http_port = 0,
          .https_port = 0,
          .http_base_path = std::string(),
          .max_closed_clients = 10000,
          .pid_file = std::string(),
          .ports_file_dir = std::string(),
          .shards = 0,
          .io_backend = IoBackend::kAuto,
          .profile = Profile::kBalanced,
          .max_pending_total_bytes = 0,
          .tuning = TuningOptions()};
}

// Logs in and reads until the server has sent `expected`.
void Talk(Server& server, const std::string& password, const std::string& commands,
          const std::string& expected) {
  int fd = -1;
  ExpectOk(server.Connect(fd));
  const timeval timeout = {.tv_sec = kTimeout.count(), .tv_usec = 0};
  ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  const std::string text =
      R"(CONNECT {"user":"u","pass":")" + password + "\"}\r\nSUB inbox 1\r\n" + commands;
  ::send(fd, text.data(), text.size(), MSG_NOSIGNAL);
  std::string received;
  char byte = 0;
  while (!received.ends_with(expected) && ::read(fd, &byte, 1) == 1) received += byte;
  ::close(fd);
  Expect(received.ends_with(expected), expected + " in " + received);
}

void RunWithOptions(const std::string& directory) {
  Options options = DefaultOptions();
  options.host = options.websocket.host = "127.0.0.1";
  options.port = options.websocket.port = options.http_port = -1;
  options.shards = 1;
  options.auth_timeout = kTimeout;
  options.jetstream = {true, directory};
  options.access.accounts = {{"A", -1, -1, -1, AccountJetStreamOptions()}};
  options.access.users = {{"u", "first", "", {}, {{true, {}, {"secret"}}, {}, {}}, "A", false}};
  bool logged = false;
  {
    Server server(Embedding{.log =
                                [&](LogSeverity severity, std::string_view text) {
                                  logged |=
                                      severity == LogSeverity::kInfo && text == "Server is ready";
                                },
                            .listen = true});
    Expect(server.state() == Server::State::kNew, "a new server");
    ExpectOk(server.Start(options));
    ExpectOk(server.WaitUntilReady(kTimeout));
    Expect(server.state() == Server::State::kReady, "a ready server");
    Expect(server.Start(options).code == Error::Code::kState, "a second start");
    const BoundPorts ports = server.ports();
    Expect(ports.client > 0 && ports.websocket > 0 && ports.monitor > 0 && ports.cluster == 0,
           "the ports");
    Talk(server, "first", "", kReferenceVersion);
    Talk(server, "first", "PUB secret 0\r\n\r\n", "Permissions Violation");
    Talk(server, "first", "PUB $JS.API.STREAM.CREATE.S inbox 12\r\n{\"name\":\"S\"}\r\n",
         "did_create");
    options.access.users[0].password = "second";
    ExpectOk(server.Reload(options));
    Talk(server, "first", "", "Authorization Violation");
    Talk(server, "second", "PUB S inbox 0\r\n\r\n", "\"seq\":1");
    ExpectOk(server.Stop(kTimeout));
    Expect(server.state() == Server::State::kStopped, "a stopped server");
  }
  Expect(logged, "the log callback");
}

void RunWithFile(const std::string& directory) {
  const std::string path = directory + "/server.conf";
  Expect(Server().StartFromFile(path).code == Error::Code::kConfiguration, "a missing file");
  const auto write = [&](const char* password) {
    std::ofstream(path) << "shards: 1\njetstream { store_dir: '" << directory << "' }\n"
                        << "accounts { A { jetstream: enabled, users: [{user: u, password: "
                        << password << "}] } }\n";
  };
  write("first");
  Server server({nullptr, false});
  ExpectOk(server.StartFromFile(path));
  ExpectOk(server.WaitUntilReady(kTimeout));
  write("second");
  ExpectOk(server.Reload());
  Talk(server, "second", "PUB S inbox 0\r\n\r\n", "\"seq\":2");
}

}  // namespace

int main() {
  std::string directory = std::filesystem::temp_directory_path() / "martlet-test-XXXXXX";
  Expect(::mkdtemp(directory.data()) != nullptr, "a temporary directory");
  CheckDefaults();
  RunWithOptions(directory);
  RunWithFile(directory);
  std::filesystem::remove_all(directory);
  std::puts("3 passed, 0 failed, 0 skipped");
  return 0;
}
