#include "ops/flags.h"

#include <algorithm>
#include <limits>

#include "base/ascii.h"
#include "base/tuning_text.h"

namespace martlet::ops {
namespace {

constexpr std::string_view kGroupTitles[] = {
    "Server Options",        "Logging Options", "JetStream Options",
    "Authorization Options", "TLS Options",     "Cluster Options",
    "Profiling Options",     "Martlet Options", "Common Options"};

template <std::string Options::*field>
Complaint SetString(Parsed& parsed, std::string_view value) {
  parsed.options.*field = value;
  return nullptr;
}

template <bool Options::*field>
void SetSwitch(Parsed& parsed, bool value) {
  parsed.options.*field = value;
}

template <int Options::*field>
Complaint SetClamped(Parsed& parsed, int64_t value) {
  // Wrong values are found where they are used; what an int cannot hold is as wrong as its
  // extremes.
  using Limits = std::numeric_limits<int>;
  parsed.options.*field =
      static_cast<int>(std::clamp<int64_t>(value, Limits::min(), Limits::max()));
  return nullptr;
}

Complaint SetShards(Parsed& parsed, int64_t value) {
  if (value < 0 || value > 1024) return "must be 0 to 1024";
  parsed.options.shards = static_cast<int>(value);
  return nullptr;
}

Complaint SetIoBackend(Parsed& parsed, std::string_view value) {
  if (value == "auto") {
    parsed.options.io_backend = IoBackend::kAuto;
  } else if (value == "io_uring") {
    parsed.options.io_backend = IoBackend::kUring;
  } else if (value == "epoll") {
    parsed.options.io_backend = IoBackend::kEpoll;
  } else {
    return "must be auto, io_uring or epoll";
  }
  return nullptr;
}

Complaint SetLogSizeLimit(Parsed& parsed, int64_t value) {
  parsed.options.log_size_limit_bytes = value;
  return nullptr;
}

Complaint SetMaxPendingTotal(Parsed& parsed, int64_t value) {
  parsed.options.max_pending_total_bytes = value;
  return nullptr;
}

template <base::TuningKey kKey>
Complaint SetTuningFlag(Parsed& parsed, std::string_view value) {
  return base::SetTuning(kKey, value, parsed.options.tuning);
}

Complaint SetLogFormat(Parsed& parsed, std::string_view value) {
  if (value == "text") {
    parsed.options.log_format = LogFormat::kText;
  } else if (value == "json") {
    parsed.options.log_format = LogFormat::kJson;
  } else {
    return "must be text or json";
  }
  return nullptr;
}

template <std::string TlsOptions::Pair::*kFile>
Complaint SetTlsFile(Parsed& parsed, std::string_view value) {
  std::vector<TlsOptions::Pair>& certificates = parsed.options.tls.certificates;
  if (certificates.empty()) certificates.emplace_back();
  certificates.front().*kFile = value;
  parsed.implies_tls |= !value.empty();
  return nullptr;
}

template <std::string AccessOptions::*field>
Complaint SetAccess(Parsed& parsed, std::string_view value) {
  if (value.empty()) return nullptr;
  parsed.options.access.*field = value;
  (field == &AccessOptions::token ? parsed.has_token_flag : parsed.has_user_flag) = true;
  return nullptr;
}

Complaint SetTlsVerify(Parsed& parsed, std::string_view value) {
  const bool optional = base::EqualNoCase(value, "optional");
  const std::optional<bool> required = ParseFlagBool(value);
  if (!optional && !required) return "parse error\n    expected true, false or optional";
  TlsOptions& tls = parsed.options.tls;
  tls.verify = required.value_or(false);
  tls.verify_optional = optional;
  parsed.implies_tls |= tls.verify || optional;
  return nullptr;
}

Complaint SetClusterUrl(Parsed& parsed, std::string_view value) {
  parsed.cluster_url = value;
  return nullptr;
}

// The reference's flag of this name takes a port, ours a word, so that either is understood.
Complaint SetProfile(Parsed& parsed, std::string_view value) {
  if (value == "balanced") {
    parsed.options.profile = Profile::kBalanced;
  } else if (value == "latency") {
    parsed.options.profile = Profile::kLatency;
  } else if (value == "throughput") {
    parsed.options.profile = Profile::kThroughput;
  } else {
    int64_t port = 0;
    if (Complaint complaint = ParseFlagInt(value, port)) return complaint;
    if (port != 0) parsed.unsupported = true;
  }
  return nullptr;
}

// One shape for all rows reads better than the tightest one for each:
// clang-format off
constexpr Flag kFlags[] = {
    {{"a", "addr", "net"}, Group::kServer, "-a, --addr, --net <host>",
     "Bind to host address (default: 0.0.0.0)", &SetString<&Options::host>},
    {{"p", "port"}, Group::kServer, "-p, --port <port>",
     "Use port for clients (default: 4222)", &SetClamped<&Options::port>},
    {{"n", "name", "server_name"}, Group::kServer, "-n, --name\n    --server_name <server_name>",
     "Server name (default: auto)", &SetString<&Options::server_name>},
    {{"P", "pid"}, Group::kServer, "-P, --pid <file>",
     "File to store PID", &SetString<&Options::pid_file>},
    {{"m", "http_port"}, Group::kServer, "-m, --http_port <port>",
     "Use port for http monitoring", &SetClamped<&Options::http_port>},
    {{"ms", "https_port"}, Group::kServer, "-ms,--https_port <port>",
     "Use port for https monitoring", &SetClamped<&Options::https_port>},
    {{"c", "config"}, Group::kServer, "-c, --config <file>",
     "Configuration file",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.config_file = value;
       return nullptr;
     }},
    {{"t"}, Group::kServer, "-t",
     "Test configuration and exit",
     [](Parsed& parsed, bool value) { parsed.check_config = value; }},
    {{"test_reload"}, Group::kServer, "    --test_reload <file>",
     "With -t, test a reload to this file (exit status 3: it needs a restart)",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.test_reload = value;
       return nullptr;
     }},
    {{"sl", "signal"}, Group::kServer, "-sl,--signal <signal>[=<pid>]",
     "Send signal to a server process (ldm, stop, quit, term, reopen, reload)\n"
     "reload_wait also waits for the reload, and fails if that fails\n"
     "upgrade replaces the server with the installed binary; upgrade_check is a dry run\n"
     "<pid> can be either a PID (e.g. 1) or the path to a PID file (e.g. /var/run/nats-server.pid)",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.signal = value;
       return nullptr;
     }},
    {{"client_advertise"}, Group::kServer, "    --client_advertise <string>",
     "Client URL to advertise to other servers", &SetString<&Options::client_advertise>},
    {{"ports_file_dir"}, Group::kServer, "    --ports_file_dir <dir>",
     "Creates a ports file in the specified directory (<executable_name>_<pid>.ports).",
     &SetString<&Options::ports_file_dir>},

    {{"l", "log"}, Group::kLogging, "-l, --log <file>",
     "File to redirect log output", &SetString<&Options::log_file>},
    {{"T", "logtime"}, Group::kLogging, "-T, --logtime",
     "Timestamp log entries (default: true)", &SetSwitch<&Options::log_timestamps>},
    {{"logtime_utc"}, Group::kLogging, "    --logtime_utc",
     "Timestamps in UTC instead of local timezone (default: false)", &SetSwitch<&Options::log_utc>},
    {{"s", "syslog"}, Group::kLogging, "-s, --syslog",
     "Log to syslog", &SetSwitch<&Options::syslog>},
    {{"r", "remote_syslog"}, Group::kLogging, "-r, --remote_syslog <addr>",
     "Syslog server addr (udp://localhost:514)", &SetString<&Options::remote_syslog>},
    {{"D", "debug"}, Group::kLogging, "-D, --debug",
     "Enable debugging output", &SetSwitch<&Options::debug>},
    {{"V", "trace"}, Group::kLogging, "-V, --trace",
     "Trace the raw protocol", &SetSwitch<&Options::trace>},
    {{"VV"}, Group::kLogging, "-VV",
     "Same as -V",
     [](Parsed& parsed, bool value) { parsed.verbose_trace = value; }},
    {{"DV"}, Group::kLogging, "-DV",
     "Debug and trace", [](Parsed& parsed, bool value) { parsed.debug_and_trace = value; }},
    {{"DVV"}, Group::kLogging, "-DVV",
     "Same as -DV",
     [](Parsed& parsed, bool value) { parsed.debug_and_verbose_trace = value; }},
    {{"log_size_limit"}, Group::kLogging, "    --log_size_limit <limit>",
     "Rotate the log file at this size in bytes (default: never)", &SetLogSizeLimit},
    {{"max_traced_msg_len"}, Group::kLogging, "    --max_traced_msg_len <len>",
     "Maximum printable length for traced messages (default: unlimited)",
     &SetClamped<&Options::max_traced_msg_len>},

    {{"js", "jetstream"}, Group::kJetStream, "-js, --jetstream",
     "Enable JetStream functionality",
     [](Parsed& parsed, bool value) { parsed.options.jetstream.enabled = value; }},
    {{"sd", "store_dir"}, Group::kJetStream, "-sd, --store_dir <dir>",
     "Set the storage directory",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.options.jetstream.store_dir = value;
       return nullptr;
     }},

    {{"user"}, Group::kAuthorization, "    --user <user>",
     "User required for connections", &SetAccess<&AccessOptions::user>},
    {{"pass"}, Group::kAuthorization, "    --pass <password>",
     "Password required for connections", &SetAccess<&AccessOptions::password>},
    {{"auth"}, Group::kAuthorization, "    --auth <token>",
     "Authorization token required for connections", &SetAccess<&AccessOptions::token>},

    {{"tls"}, Group::kTls, "    --tls",
     "Enable TLS, do not verify clients (default: false)",
     [](Parsed& parsed, bool value) { parsed.tls = value; }},
    {{"tlscert"}, Group::kTls, "    --tlscert <file>",
     "Server certificate file", &SetTlsFile<&TlsOptions::Pair::cert_file>},
    {{"tlskey"}, Group::kTls, "    --tlskey <file>",
     "Private key for server certificate", &SetTlsFile<&TlsOptions::Pair::key_file>},
    {{"tlsverify"}, Group::kTls, "    --tlsverify[=optional]",
     "Enable TLS, verify client certificates (optional: only if one is sent)", &SetTlsVerify, true},
    {{"tlscacert"}, Group::kTls, "    --tlscacert <file>",
     "Client certificate CA for verification",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.options.tls.ca_file = value;
       parsed.implies_tls |= !value.empty();
       return nullptr;
     }},

    {{"routes"}, Group::kCluster, "    --routes <rurl-1, rurl-2>",
     "Routes to solicit and connect",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.routes = value;
       return nullptr;
     }},
    {{"cluster"}, Group::kCluster, "    --cluster <cluster-url>",
     "URL on which to listen for routes", &SetClusterUrl},
    {{"cluster_name"}, Group::kCluster, "    --cluster_name <string>",
     "Cluster Name, if not set one will be dynamically generated",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.options.cluster.name = value;
       return nullptr;
     }},
    {{"no_advertise"}, Group::kCluster, "    --no_advertise",
     "Do not advertise known cluster information to clients",
     [](Parsed& parsed, bool value) { parsed.options.cluster.no_advertise = value; }},
    {{"cluster_advertise"}, Group::kCluster, "    --cluster_advertise <string>",
     "Cluster URL to advertise to other servers",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.options.cluster.advertise = value;
       return nullptr;
     }},
    {{"connect_retries"}, Group::kCluster, "    --connect_retries <number>",
     "For implicit routes, number of connect retries",
     [](Parsed& parsed, int64_t value) -> Complaint {
       parsed.options.cluster.connect_retries = value;
       return nullptr;
     }},
    {{"cluster_listen"}, Group::kCluster, "    --cluster_listen <url>",
     "Same as --cluster", &SetClusterUrl},

    {{"profile"}, Group::kProfiling, "    --profile <port>",
     "Profiling HTTP port (not supported yet)", &SetProfile},

    {{"profile"}, Group::kEngine, "    --profile <name>",
     "Performance profile: balanced, latency or throughput (default: balanced)", &SetProfile},
    {{"shards"}, Group::kEngine, "    --shards <number>",
     "Threads that serve clients, at most 64 (default: by the CPUs)", &SetShards},
    {{"io_backend"}, Group::kEngine, "    --io_backend <name>",
     "Kernel interface: auto, io_uring or epoll (default: auto)", &SetIoBackend},
    {{"log_format"}, Group::kEngine, "    --log_format <name>",
     "Format of log lines: text or json (default: text)", &SetLogFormat},
    {{"unix_socket"}, Group::kEngine, "    --unix_socket <path>",
     "Also accept clients on this Unix domain socket",
     [](Parsed& parsed, std::string_view value) -> Complaint {
       parsed.options.unix_socket.path = value;
       return nullptr;
     }},
    {{"max_pending_total"}, Group::kEngine, "    --max_pending_total <bytes>",
     "Limit of unsent bytes of all connections (default: a quarter of the memory)",
     &SetMaxPendingTotal},
    {{"shard_cpus"}, Group::kEngine, "    --shard_cpus <list>",
     "One CPU for each shard, such as 2-5,8",
     &SetTuningFlag<base::TuningKey::kShardCpus>},
    {{"control_cpus"}, Group::kEngine, "    --control_cpus <list>",
     "CPUs of all other threads (default: those without a shard)",
     &SetTuningFlag<base::TuningKey::kControlCpus>},
    {{"numa_memory"}, Group::kEngine, "    --numa_memory <name>",
     "NUMA node of a shard's memory: local or any (default: local)",
     &SetTuningFlag<base::TuningKey::kNumaMemory>},
    {{"busy_poll"}, Group::kEngine, "    --busy_poll <duration>",
     "Busy-poll the network card before sleeping, up to 1ms (default: 0)",
     &SetTuningFlag<base::TuningKey::kBusyPoll>},
    {{"steer_connections"}, Group::kEngine, "    --steer_connections <name>",
     "Serve each client on the CPU that receives its packets: auto or off (default: auto)",
     &SetTuningFlag<base::TuningKey::kSteerConnections>},
    {{"realtime_priority"}, Group::kEngine, "    --realtime_priority <number>",
     "SCHED_FIFO priority of shards, 0 to 49 (default: 0)",
     &SetTuningFlag<base::TuningKey::kRealtimePriority>},
    {{"huge_pages"}, Group::kEngine, "    --huge_pages <name>",
     "Huge pages for buffers and index: off, try or reserved (default: off)",
     &SetTuningFlag<base::TuningKey::kHugePages>},
    {{"lock_memory"}, Group::kEngine, "    --lock_memory",
     "Keep all memory from being swapped or reclaimed",
     [](Parsed& parsed, bool value) { parsed.options.tuning.lock_memory = value; }},
    {{"tuning_required"}, Group::kEngine, "    --tuning_required",
     "Do not start if the host refuses a tuning option",
     [](Parsed& parsed, bool value) { parsed.options.tuning.tuning_required = value; }},

    {{"h", "help"}, Group::kCommon, "-h, --help",
     "Show this message", [](Parsed& parsed, bool value) { parsed.help = value; }},
    {{"v", "version"}, Group::kCommon, "-v, --version",
     "Show version", [](Parsed& parsed, bool value) { parsed.version = value; }},
    {{"help_tls"}, Group::kCommon, "    --help_tls",
     "TLS help", [](Parsed& parsed, bool value) { parsed.help_tls = value; }},
};
// clang-format on

struct Set {
  Parsed& parsed;
  std::string_view text;

  Complaint operator()(SetBool set) const {
    const std::optional<bool> value = ParseFlagBool(text);
    if (!value) return "parse error";
    set(parsed, *value);
    return nullptr;
  }
  Complaint operator()(SetInt set) const {
    int64_t value = 0;
    if (Complaint complaint = ParseFlagInt(text, value)) return complaint;
    return set(parsed, value);
  }
  Complaint operator()(SetText set) const { return set(parsed, text); }
};

}  // namespace

std::string_view TitleOf(Group group) { return kGroupTitles[static_cast<size_t>(group)]; }

std::span<const Flag> Flags() { return kFlags; }

const Flag* FindFlag(std::string_view name) {
  if (name.empty()) return nullptr;  // else it would match the unused places of `names`
  for (const Flag& flag : kFlags) {
    if (std::find(flag.names.begin(), flag.names.end(), name) != flag.names.end()) return &flag;
  }
  return nullptr;
}

Complaint SetFlag(const Flag& flag, std::string_view text, Parsed& parsed) {
  return std::visit(Set{parsed, text}, flag.set);
}

}  // namespace martlet::ops
