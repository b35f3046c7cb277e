#include "server/server.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <functional>
#include <latch>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <martlet/version.h>

#include "auth/nkey.h"
#include "base/clock.h"
#include "base/cpus.h"
#include "base/go_text.h"
#include "base/guest.h"
#include "base/memory_limit.h"
#include "base/net_address.h"
#include "config/adjustments.h"
#include "config/show.h"
#include "config/validate.h"
#include "control/resolver_start.h"
#include "host/quick_checks.h"
#include "ops/log_options.h"
#include "ops/pid_file.h"
#include "ops/ports_file.h"
#include "ops/signals.h"
#include "session/listener_table.h"
#include "shard/open_store.h"
#include "store/file_disk.h"

namespace martlet::server {
namespace {

using session::ListenerId;

// A large ring absorbs bursts; with many shards there are many rings. Any record must fit: its
// texts come from one control line, its payload is short or travels apart.
size_t RingBytes(unsigned shards, const Options& options) {
  const size_t usual = size_t{shards <= 8 ? 1024U : 256U} << 10;
  const auto line = static_cast<size_t>(options.max_control_line_bytes);
  return std::bit_ceil(std::max(usual, 4 * (line + delivery::MessageRecord::kInlineBytesMax)));
}

// What all connections may have waiting. One alone may have max_pending.
uint64_t OutputBytesMax(const Options& options) {
  if (options.max_pending_total_bytes != 0) {
    return static_cast<uint64_t>(options.max_pending_total_bytes);
  }
  return std::max(base::MemoryLimit() / 4, static_cast<uint64_t>(options.max_pending_bytes));
}

control::ServiceManager ServiceManagerOf(config::Environment& environment) {
  return {.notify_socket = environment.Variable("NOTIFY_SOCKET").value_or(""),
          .watchdog_period = environment.Variable("WATCHDOG_USEC").value_or(""),
          .watchdog_pid = environment.Variable("WATCHDOG_PID").value_or("")};
}

absl::Status StartThread(std::vector<std::thread>& threads, std::function<void()> run) {
  try {
    threads.emplace_back(base::AsGuest(std::move(run)));
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(
        "cannot start a thread: " + base::GoErrno(error.code().value()) +
        ": see ulimit -u and -v, and the container's limits of pids and memory");
  }
  return absl::OkStatus();
}

}  // namespace

// Everything that lives as long as the shards run, in the order in which it must die.
struct Server::Running {
  /// Of the shards, the first `open` take connections.
  Running(unsigned shards, unsigned open, const session::ServerSettings& server_settings,
          shard::Tuning tuning, base::Log& log)
      : index(shards),
        interconnect(shards, RingBytes(shards, server_settings.options),
                     server_settings.options.tuning.huge_pages),
        placement(shards, open),
        settings(
            server_settings.options, server_settings.info, server_settings.listeners,
            session::ClientUrls(server_settings.options,
                                server_settings.listeners.ports[session::ListenerId::kClients])),
        shared{index,
               interconnect,
               placement,
               log,
               settings,
               std::move(tuning),
               base::MonotonicNanoseconds(),
               {},
               {}},
        opened(shards + 1),
        fallback(shards + 1),
        all_opened(shards),
        streams_loaded(shards - open),
        ended(shards + 1) {
    shared.wakers.resize(interconnect.members());
    shared.stats.resize(shards);
    shared.output_bytes_max = OutputBytesMax(server_settings.options);
    interconnect.memory().SetLimit(base::MemoryLimit());
  }

  subject::SubjectIndex index;
  delivery::Interconnect interconnect;
  shard::Placement placement;
  const session::ServerSettings settings;
  shard::Shared shared;
  std::unique_ptr<control::ControlShard> control;

  // The threads meet twice before they serve: when their loops are made, and when it is known
  // whether all of them could be. By member, the control shard last.
  std::vector<absl::Status> opened;
  std::vector<std::string> fallback;  // why a loop is not what was hoped for
  std::string description;            // of the first shard's loop
  std::latch all_opened;
  std::latch decided{1};
  bool run = false;           // read after `decided`
  std::latch streams_loaded;  // nobody is served before
  std::latch ended;           // no loop goes while another thread could still wake it
  std::vector<std::thread> threads;
};

Server::Server(Start start, std::string argv0, control::Embedder* embedder)
    : preload_(std::exchange(start.options.resolver.preload, {})),
      start_(std::move(start)),
      options_(start_.options),
      tuner_(options_),
      argv0_(std::move(argv0)),
      embedder_(embedder) {}

Server::~Server() = default;

int Server::Fail(std::string_view text) {
  if (embedder_ != nullptr) embedder_->OnFailure(text);
  if (log_ != nullptr) {
    log_->Write(base::LogLevel::kFatal, text);
    log_->Flush();
  } else if (embedder_ == nullptr) {
    std::fprintf(stderr, "nats-server: %s\n", std::string(text).c_str());
  }
  return 1;
}

int Server::Run() {
  const tuning::Tuner::OnControlCpus on_control_cpus(tuner_);  // before any thread is started
  const bool embedded = embedder_ != nullptr;
  absl::StatusOr<base::UniqueFd> signals =
      embedded ? embedder_->WatchRequests() : ops::BlockAndWatchSignals();
  absl::StatusOr<std::unique_ptr<base::Log>> log =
      base::Log::Open(ops::LogOptionsOf(options_, argv0_));
  for (const absl::Status& status : {signals.status(), log.status()}) {
    if (!status.ok()) return Fail(std::string(status.message()));
  }
  log_ = *std::move(log);
  if (!embedded) base::RaiseFileLimit();
  if (embedded && !start_.warnings.empty()) log_->Write(base::LogLevel::kWarning, start_.warnings);

  identity_ = auth::NewServerIdentity();
  info_.server_id = identity_.id;
  info_.server_name = options_.server_name.empty() ? identity_.id : options_.server_name;
  info_.xkey = identity_.xkey;
  info_.headers = options_.headers;
  info_.max_payload = options_.max_payload_bytes;
  info_.jetstream = options_.jetstream.enabled;
  info_.domain = options_.jetstream.domain;
  control::ClusterStart cluster;
  if (options_.cluster.port != 0) {
    cluster.dynamic = options_.cluster.name.empty();
    cluster.name = cluster.dynamic ? auth::NewNuid() : options_.cluster.name;
    info_.cluster = cluster.name;
  }
  LogBanner();
  std::unique_ptr<store::FileDisk> disk;
  if (options_.jetstream.enabled) {
    const JetStreamOptions jetstream = shard::Complete(options_.jetstream);
    absl::StatusOr<std::unique_ptr<store::FileDisk>> opened = shard::OpenStore(jetstream, *log_);
    if (!opened.ok()) {
      return Fail("Can't start JetStream: " + std::string(opened.status().message()));
    }
    disk = *std::move(opened);
    auto streams =
        shard::ReadStreamsAtStart(*disk, jetstream.store_dir, options_.cluster.port != 0);
    if (!streams.ok()) {
      return Fail("Can't start JetStream: " + std::string(streams.status().message()));
    }
    cluster.streams = *std::move(streams);
    LogJetStream(jetstream);
  }
  ops::PidFile pid_file;
  if (!options_.pid_file.empty()) {
    absl::StatusOr<ops::PidFile> written = ops::PidFile::Write(options_.pid_file, ::getpid());
    if (!written.ok()) {
      return Fail("Could not write pidfile: " + std::string(written.status().message()));
    }
    pid_file = *std::move(written);
  }

  // Whoever asks the monitor for readiness may do so before clients can come.
  control::Sockets sockets;
  if (options_.http_port != 0 || options_.https_port != 0) {
    const bool secure = options_.https_port != 0;
    if (const std::string wrong = config::CheckMonitor(options_); !wrong.empty()) {
      return Fail("Can't start monitoring: " + wrong);
    }
    absl::StatusOr<Bound> bound =
        Listen(monitor_host(), secure ? options_.https_port : options_.http_port,
               secure ? "Starting https monitor on " : "Starting http monitor on ");
    if (!bound.ok()) {
      return Fail("Can't start monitoring: can't listen to the monitor port: " +
                  std::string(bound.status().message()));
    }
    sockets.monitor = std::move(bound->fd);
    monitor_port_ = bound->port;
  }
  if (const std::string wrong = BindListeners(sockets); !wrong.empty()) return Fail(wrong);
  session::SetAddress(options_, ports_[ListenerId::kClients], info_);
  if (options_.cluster.port != 0) {
    absl::StatusOr<Bound> bound = Listen(options_.cluster.host, options_.cluster.port, {});
    if (!bound.ok()) {
      return Fail(
          "Error listening on router port: " + std::to_string(std::max(options_.cluster.port, 0)) +
          " - " + std::string(bound.status().message()));
    }
    cluster.fd = std::move(bound->fd);
    cluster.port = static_cast<uint16_t>(bound->port);
    cluster_port_ = bound->port;
  }

  session::Listeners listeners = {.ports = ports_};
  if (const absl::Status read = session::ReadCertificates(options_, listeners); !read.ok()) {
    return Fail(std::string(read.message()));
  }
  const tuning::Plan& plan = tuner_.plan();
  Running running(static_cast<unsigned>(plan.seats.size()), plan.shards,
                  session::ServerSettings(options_, info_, listeners), plan.profile, *log_);
  running.shared.identity = identity_;
  running.shared.catalog.Configure(options_);
  absl::StatusOr<control::AccountSources> sources =
      control::LoadAccounts(options_, std::move(preload_), running.shared.catalog, *log_);
  if (!sources.ok()) return Fail(std::string(sources.status().message()));
  running.shared.first_accounts =
      running.shared.catalog.TakeChanges(base::UnixNanoseconds() / 1'000'000'000);
  if (disk != nullptr && options_.cluster.port != 0) {
    running.shared.streams_wait = !cluster.streams.some && cluster.streams.store.cluster == 0;
    running.shared.store_record = cluster.streams.store;
    running.shared.frame_lanes = std::vector<shard::FrameLanes>(plan.shards);
  }
  if (disk != nullptr) {
    const unsigned shards = running.interconnect.shards() - plan.shards;
    running.shared.streams = std::make_unique<jetstream::Directory>(shards);
    running.shared.open_disk = [&disk, shards](store::FileIo& io) {
      return disk->Share(shards, io);
    };
  }
  running.control = std::make_unique<control::ControlShard>(
      running.shared, control::Reloader(start_.invocation, argv0_, start_.digest, environment_),
      *std::move(signals), std::move(pid_file), std::move(sockets), std::move(cluster),
      embedded ? control::ServiceManager() : ServiceManagerOf(environment_),
      [this](const std::string& directory) { MovePortsFile(directory); });
  running.control->SetEmbedder(embedder_);
  running.control->SetAccountSources(*std::move(sources));
  absl::Status started;
  base::ContainFaults([&] { started = StartShards(running); });
  if (!started.ok()) return Fail(std::string(started.message()));

  if (embedded) {
    embedder_->OnStarted({ports_[ListenerId::kClients], ports_[ListenerId::kWebsocket],
                          cluster_port_, monitor_port_, ports_[ListenerId::kLeaves]});
  }
  bool served = false;
  base::ContainFaults([&] { served = running.control->Run(); });
  running.ended.count_down();
  for (std::thread& thread : running.threads) thread.join();
  if (!ports_file_.empty()) (void)ops::RemovePortsFile(ports_file_);
  LOG_INFO(*log_, "Server Exiting..");
  return served ? 0 : 1;
}

void Server::LogBanner() const {
  LOG_INFO(*log_, "Starting nats-server");
  LOG_INFO(*log_, "  Version:  %s", kReferenceVersion);
  LOG_INFO(*log_, "  Git:      [not set]");
  LOG_INFO(*log_, "  Martlet:  %s", kVersion);
  LOG_DEBUG(*log_, "  Go build: %s", info_.go.c_str());
  if (!info_.cluster.empty()) LOG_INFO(*log_, "  Cluster:  %s", info_.cluster.c_str());
  LOG_INFO(*log_, "  Name:     %s", info_.server_name.c_str());
  LOG_INFO(*log_, "  ID:       %s", info_.server_id.c_str());
  if (config::HasPlaintextPasswords(options_.access)) {
    log_->Write(base::LogLevel::kWarning, config::kPlaintextPasswords);
  }
  if (!start_.digest.empty()) {
    LOG_INFO(*log_, "Using configuration file: %s (%s)", start_.invocation.config_file.c_str(),
             start_.digest.c_str());
  }
  control::LogOperators(options_, *log_);
  if (config::IsPayloadDiscouraged(options_)) {
    log_->Write(base::LogLevel::kWarning, config::kDiscouragedPayload);
  }
  for (const auto& lines : {start_.ignored, config::Adjustments(options_)}) {
    for (const std::string& line : lines) log_->Write(base::LogLevel::kWarning, line);
  }
}

void Server::LogJetStream(const JetStreamOptions& options) const {
  using config::show::Bytes;
  LOG_INFO(*log_, "Starting JetStream");
  LOG_INFO(*log_, "---------------- JETSTREAM ----------------");
  if (options.strict) LOG_INFO(*log_, "  Strict:          true");
  LOG_INFO(*log_, "  Max Memory:      %s", Bytes(options.max_memory_bytes).c_str());
  LOG_INFO(*log_, "  Max Storage:     %s", Bytes(options.max_store_bytes).c_str());
  LOG_INFO(*log_, "  Store Directory: \"%s/martlet\"", options.store_dir.c_str());
  if (!options.domain.empty()) LOG_INFO(*log_, "  Domain:          %s", options.domain.c_str());
  LOG_INFO(*log_, "  API Level:       %d", jetstream::kApiLevel);
  LOG_INFO(*log_, "-------------------------------------------");
  if (options_.jetstream.store_dir.empty()) {
    LOG_WARN(*log_, "Temporary storage directory used, data could be lost on system reboot");
  }
}

const std::string& Server::monitor_host() const {
  return options_.http_host.empty() ? options_.host : options_.http_host;
}

// They listen later, when there is somebody to accept.
std::string Server::BindListeners(control::Sockets& sockets) {
  for (const session::ListenerRow& row : session::ListenerTable()) {
    if (row.id == ListenerId::kClients && embedder_ != nullptr && !embedder_->listens()) continue;
    const std::optional<session::ListenerAddress> address = row.address(options_);
    if (!address) continue;
    absl::StatusOr<Bound> bound = Bind(*address);
    if (!bound.ok()) return row.failure(*address, std::string(bound.status().message()));
    sockets.listeners[row.id] = {std::move(bound->fd), std::move(bound->file)};
    ports_[row.id] = bound->port;
  }
  return {};
}

absl::StatusOr<Bound> Server::Listen(const std::string& host, int port, std::string_view line) {
  absl::StatusOr<Bound> bound = Bind(host, port);
  if (!bound.ok()) return bound;
  if (::listen(bound->fd.get(), base::kListenBacklog) != 0) {
    const std::string why = ": listen: " + base::GoErrno(errno);
    return absl::UnavailableError(
        session::ListenerAddress{.host = host, .port = port}.ErrorPrefix() + why);
  }
  if (!line.empty()) {
    log_->Write(base::LogLevel::kInfo, std::string(line) + base::JoinHostPort(host, bound->port));
  }
  return bound;
}

absl::Status Server::StartShards(Running& running) {
  const unsigned count = running.interconnect.shards();
  for (unsigned id = 0; id < count; ++id) {
    const absl::Status started =
        StartThread(running.threads, [this, &running, id] { RunShard(running, id); });
    if (started.ok()) continue;
    running.opened[id] = started;
    running.all_opened.count_down();
  }
  running.opened[count] = running.control->Open(
      {.backend = options_.io_backend, .submission_entries = 64, .completion_entries = 1024},
      &running.fallback[count]);
  running.all_opened.wait();
  const auto failed = std::find_if_not(running.opened.begin(), running.opened.end(),
                                       [](const absl::Status& status) { return status.ok(); });
  absl::Status status = failed == running.opened.end() ? absl::OkStatus() : *failed;
  if (status.ok()) {
    running.shared.wakers[count] = running.control->loop().waker();
    for (const std::string& reason : running.fallback) {
      if (reason.empty()) continue;
      LOG_WARN(*log_, "io_uring is not available, serving with epoll: %s", reason.c_str());
      break;
    }
    LOG_INFO(*log_, "Shards: %u on %zu CPUs; I/O: %s", running.placement.open_shards(),
             tuner_.plan().cpus, running.description.c_str());
    LOG_INFO(*log_, "Profile: %s", running.shared.tuning.Describe(options_.profile).c_str());
    status = tuner_.Finish(running.shared);
    host::FileTree files;
    const std::string findings =
        host::StartWarning(options_, tuner_.allowed_cpus(), ::getpid(), files);
    if (!findings.empty()) log_->Write(base::LogLevel::kWarning, findings);
  }
  running.run = status.ok();
  running.decided.count_down();
  if (running.run) {
    running.streams_loaded.wait();
    return absl::OkStatus();
  }
  for (std::thread& thread : running.threads) thread.join();
  return status;
}

void Server::RunShard(Running& running, unsigned id) {
  const bool open = id < running.placement.open_shards();
  base::NameThisThread(open ? ("shard-" + std::to_string(id)).c_str() : "jetstream");
  const io::LoopOptions loop_options = tuner_.EnterShard(id);
  shard::Shard shard(id, tuner_.plan().seats[id], running.shared);
  running.opened[id] = shard.Open(loop_options, &running.fallback[id]);
  if (running.opened[id].ok()) {
    running.shared.wakers[id] = shard.loop().waker();
    running.shared.stats[id] = &shard.context().stats;
    tuner_.OnLoopOpened(id, shard.loop());
    if (id == 0) running.description = shard.loop().Describe();
  }
  running.all_opened.count_down();
  running.decided.wait();
  if (!running.run) return;
  if (open) {
    running.streams_loaded.wait();
    base::ContainFaults([&] { shard.Run(); });
  } else {
    base::ContainFaults([&] { shard.Run([&] { running.streams_loaded.count_down(); }); });
  }
  running.ended.arrive_and_wait();
}

bool Server::WritePortsFile(const std::string& directory) {
  if (directory.empty()) return true;
  ports_file_ = ops::PortsFilePath(directory, argv0_, ::getpid());
  ops::Ports ports;
  if (ports_[ListenerId::kClients] != 0) {
    ports.nats = ops::ListenerUrls("nats", options_.host, ports_[ListenerId::kClients],
                                   base::InterfaceAddresses());
  }
  if (monitor_port_ != 0) {
    ports.monitoring = ops::ListenerUrls(options_.https_port != 0 ? "https" : "http",
                                         monitor_host(), monitor_port_, base::InterfaceAddresses());
  }
  if (cluster_port_ != 0) {
    ports.cluster =
        ops::ListenerUrls("nats", options_.cluster.host, cluster_port_, base::InterfaceAddresses());
  }
  if (ports_[ListenerId::kWebsocket] != 0) {
    ports.websocket = ops::ListenerUrls("ws", options_.websocket.host,
                                        ports_[ListenerId::kWebsocket], base::InterfaceAddresses());
  }
  const absl::Status written = ops::WritePortsFile(ports_file_, ports);
  if (written.ok()) return true;
  LOG_ERROR(*log_, "Error writing ports file (%s): %s", ports_file_.c_str(),
            std::string(written.message()).c_str());
  return false;
}

void Server::MovePortsFile(const std::string& directory) {
  if (!ports_file_.empty()) (void)ops::RemovePortsFile(std::exchange(ports_file_, {}));
  WritePortsFile(directory);
}

}  // namespace martlet::server
