// A program written against include/martlet of release f2f6d95, which had no library. Never adapt
// it. It leaves out what e3d9b6d changed: Options::system_account, and the positions in Options
// after stall_fast_producers. program_6ab6e6f.cpp has the types and defaults, which are the same.
#include <chrono>
#include <cstdio>

#include <martlet/options.h>

#include "field_checks.h"

namespace {

using namespace field_checks;
using namespace martlet;
using std::chrono::minutes;
using std::chrono::seconds;

void InitializeByPosition() {
  const Options options = {
      "127.0.0.1", 1, "name", "advertised", {"tag"}, {{"key", "value"}}, 2, 3, 4,
      5,           6, 7,      true,         false};
  Expect(options.server_name == "name" && options.max_pending_bytes == 7 && options.headers &&
             !options.stall_fast_producers,
         "the positions in Options");
  const ClusterOptions cluster = {"name",
                                  "127.0.0.1",
                                  1,
                                  {"route"},
                                  "advertised",
                                  true,
                                  2,
                                  true,
                                  "user",
                                  "password",
                                  seconds(3),
                                  {true, {"a"}, {"b"}},
                                  {true, {"c"}, {"d"}},
                                  4,
                                  {"A"},
                                  "off",
                                  {seconds(5)},
                                  seconds(6),
                                  7,
                                  seconds(8),
                                  true,
                                  seconds(9)};
  Expect(cluster.password == "password" && cluster.exports.deny.at(0) == "d" &&
             cluster.accept_after_mesh == seconds(9),
         "the positions in ClusterOptions");
}

void InitializeByName() {
  const Options options = {.host = "0.0.0.0",
                           .port = 4222,
                           .server_name = {},
                           .client_advertise = {},
                           .server_tags = {},
                           .server_metadata = {},
                           .max_connections = 65536,
                           .max_subscriptions = 0,
                           .max_subscription_tokens = 0,
                           .max_control_line_bytes = 4096,
                           .max_payload_bytes = 1 << 20,
                           .max_pending_bytes = int64_t{64} << 20,
                           .headers = true,
                           .stall_fast_producers = true,
                           .ping_interval = minutes(2),
                           .ping_max = 2,
                           .write_deadline = seconds(10),
                           .retry_writes = false,
                           .lame_duck_duration = minutes(2),
                           .lame_duck_grace_period = seconds(10),
                           .log_file = {},
                           .log_size_limit_bytes = 0,
                           .log_files_max = 0,
                           .remote_syslog = {},
                           .syslog = false,
                           .debug = false,
                           .trace = false,
                           .trace_verbose = false,
                           .trace_headers = false,
                           .max_traced_msg_len = 0,
                           .log_timestamps = true,
                           .log_utc = false,
                           .log_format = LogFormat::kText,
                           .cluster = {.name = "name", .import = {.given = true}},
                           .connect_error_reports = 3600,
                           .reconnect_error_reports = 1,
                           .http_host = {},
                           .http_port = 0,
                           .http_base_path = {},
                           .max_closed_clients = 10000,
                           .pid_file = {},
                           .ports_file_dir = {},
                           .shards = 0,
                           .io_backend = IoBackend::kAuto,
                           .profile = Profile::kBalanced};
  Expect(options.cluster.import.given && options.cluster.pool_size == 3, "a nested initializer");
}

}  // namespace

int main() {
  InitializeByPosition();
  InitializeByName();
  std::puts("2 passed, 0 failed, 0 skipped");
  return 0;
}
