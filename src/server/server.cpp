#include "server/server.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <latch>
#include <unistd.h>
#include <utility>

#include <martlet/version.h>

#include "auth/nkey.h"
#include "base/alarm.h"
#include "base/clock.h"
#include "base/cpus.h"
#include "base/exceptions.h"
#include "base/guest.h"
#include "base/heap_trim.h"
#include "base/memory_limit.h"
#include "base/net_address.h"
#include "config/adjustments.h"
#include "config/tuning_keys.h"
#include "config/validate.h"
#include "control/account/resolver_start.h"
#include "handover/rollback.h"
#include "host/quick_checks.h"
#include "ops/log_options.h"
#include "ops/pid_file.h"
#include "ops/ports_file.h"
#include "ops/signals.h"
#include "session/listener_table.h"
#include "store/file_disk.h"
#include "transport/pem_files.h"

namespace martlet::server {
namespace {

using session::ListenerId;

constexpr std::chrono::seconds kCleanUpTime{60};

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

Options WithShards(unsigned shards, Options options) {
  options.shards = static_cast<int>(shards);
  return options;
}

// The streams keep their shards, whatever the default is by now.
Start WithStreamShardsOf(const Successor& successor, Start start) {
  const unsigned shards = successor.process.shards - successor.process.open_shards;
  if (shards > 0) start.options.jetstream.shards = shards;
  return start;
}

}  // namespace

// Everything that lives as long as the shards run, in the order in which it must die.
struct Server::Running {
  /// Of the shards, the first `open` take connections.
  Running(unsigned shards, unsigned open, const session::ServerSettings& server_settings,
          shard::Tuning tuning, base::Log& log)
      : index(shards),
        interconnect(shards, delivery::RingBytes(shards, server_settings.options),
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
        all_tried(shards),
        all_opened(shards),
        streams_loaded(shards - open),
        imported(shards),
        resumed(shards),
        ended(shards + 1) {
    shared.wakers.resize(interconnect.members());
    shared.stats.resize(shards);
    shared.output_bytes_max = OutputBytesMax(server_settings.options);
    interconnect.memory().SetLimit(base::MemoryLimit());
  }

  /// Why a member has fallen back to epoll; empty: none has.
  std::string FallbackReason() const {
    const auto found = std::ranges::find_if(fallback, [](const auto& why) { return !why.empty(); });
    return found == fallback.end() ? "" : *found;
  }

  subject::SubjectIndex index;
  delivery::Interconnect interconnect;
  shard::Placement placement;
  const session::ServerSettings settings;
  shard::Shared shared;
  std::unique_ptr<control::ControlShard> control;

  // The threads meet before they serve: to choose one backend, when their loops are made, and when
  // it is known whether all of them could be. By member, the control shard last.
  std::vector<absl::Status> opened;
  std::vector<std::string> fallback;  // why a loop is not what was hoped for
  std::string description;            // of the first shard's loop
  std::latch all_tried;
  std::latch backend_chosen{1};
  std::latch all_opened;
  std::function<void(base::UniqueFd&)> descriptor_claim;  // of the store
  std::latch decided{1};
  bool run = false;           // read after `decided`
  std::latch streams_loaded;  // nobody is served before
  // After an upgrade.
  control::Upgrader* upgrader = nullptr;
  std::vector<handover::Reader> states;              // by shard
  std::vector<shard::ShardHandover::Imported> kept;  // the same
  std::latch imported;
  std::latch committed{1};
  std::latch resumed;  // a shard's first message may need what another restores after the commit
  std::latch ended;    // no loop goes while another thread could still wake it
  std::vector<std::thread> threads;
};

Server::Server(Start start, std::string argv0, control::Embedder* embedder)
    : Server(std::move(start), std::move(argv0), embedder, nullptr) {}

Server::Server(Start start, std::string argv0, Successor& successor)
    : Server(WithStreamShardsOf(successor, std::move(start)), std::move(argv0), nullptr,
             &successor) {}

Server::Server(Start start, std::string argv0, control::Embedder* embedder, Successor* successor)
    : preload_(std::exchange(start.options.resolver.preload, {})),
      start_(std::move(start)),
      options_(start_.options),
      // The connections keep their shards, even if the CPUs or the default have changed.
      tuner_(successor == nullptr
                 ? tuning::Tuner(options_)
                 : tuning::Tuner(WithShards(successor->process.open_shards, options_))),
      argv0_(std::move(argv0)),
      embedder_(embedder),
      successor_(successor) {}

Server::~Server() = default;

int Server::Fail(std::string_view text) {
  if (successor_ != nullptr) handover::RollBack(text);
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
  for (const absl::Status& status : {signals.status(), OpenLog()}) {
    if (!status.ok()) return Fail(std::string(status.message()));
  }
  if (!embedded) base::RaiseFileLimit();
  if (embedded && !start_.warnings.empty()) log_->Write(base::LogLevel::kWarning, start_.warnings);

  Resources resources;
  SetIdentity(resources.cluster);
  if (successor_ == nullptr) LogBanner();
  const std::string wrong = successor_ == nullptr ? Acquire(resources) : Inherit(resources);
  if (!wrong.empty()) return Fail(wrong);
  session::SetAddress(options_, ports_[ListenerId::kClients], info_);

  session::Listeners listeners = {.ports = ports_};
  if (const absl::Status read = ReadCertificates(listeners); !read.ok()) {
    return Fail(std::string(read.message()));
  }
  const tuning::Plan& plan = tuner_.plan();
  Running running(static_cast<unsigned>(plan.seats.size()), plan.shards,
                  session::ServerSettings(options_, info_, listeners), plan.profile, *log_);
  absl::Status started = MakeControl(running, resources, *std::move(signals));
  if (started.ok()) base::ContainFaults([&] { started = StartShards(running); });
  if (!started.ok()) return Fail(std::string(started.message()));

  if (embedded) {
    embedder_->OnStarted({ports_[ListenerId::kClients], ports_[ListenerId::kWebsocket],
                          cluster_port_, monitor_port_, ports_[ListenerId::kLeaves],
                          ports_[ListenerId::kMqtt], gateway_port_});
  }
  bool served = false;
  base::ContainFaults([&] { served = running.control->Run(); });
  running.ended.count_down();
  for (std::thread& thread : running.threads) thread.join();
  // The rest removes files, and waits for the threads of the log, the resolver and the store.
  if (!embedded) base::SetAlarm(kCleanUpTime, "the shutdown has not finished: a disk may hang");
  if (!ports_file_.empty()) (void)ops::RemovePortsFile(ports_file_);
  LOG_INFO(*log_, "Server Exiting..");
  return served ? 0 : 1;
}

absl::Status Server::ReadCertificates(session::Listeners& listeners) {
  const auto read = [&](config::RecordedFiles& files) {
    const transport::KeptPemFiles kept(files);
    return session::ReadCertificates(options_, listeners, /*fetches=*/successor_ == nullptr);
  };
  // Without a configuration file no reload follows, which would bring renewed certificates.
  if (successor_ != nullptr && successor_->failure().empty() &&
      start_.invocation.config_file.empty()) {
    config::RecordedFiles present;
    const absl::Status status = read(present);
    if (status.ok()) {
      start_.files = std::move(present);
      return status;
    }
    LOG_ERROR(*log_, "Keeping the previous certificates: %s",
              std::string(status.message()).c_str());
  }
  return read(start_.files);
}

absl::Status Server::OpenLog() {
  absl::StatusOr<std::unique_ptr<base::Log>> log =
      base::Log::Open(ops::LogOptionsOf(options_, argv0_));
  const absl::Status opened = log.status();
  // The previous binary would fail the same way, and the reload tries again.
  if (!opened.ok() && successor_ != nullptr) log = base::Log::Open({});
  if (!log.ok()) return log.status();
  log_ = *std::move(log);
  if (!opened.ok()) log_->Write(base::LogLevel::kError, std::string(opened.message()));
  return absl::OkStatus();
}

void Server::SetIdentity(control::ClusterStart& cluster) {
  identity_ = successor_ != nullptr ? successor_->process.identity : auth::NewServerIdentity();
  info_.server_id = identity_.id;
  info_.server_name = options_.server_name.empty() ? identity_.id : options_.server_name;
  info_.xkey = identity_.xkey;
  info_.headers = options_.headers;
  info_.max_payload = options_.max_payload_bytes;
  info_.jetstream = options_.jetstream.enabled;
  info_.domain = options_.jetstream.domain;
  if (options_.cluster.port == 0 && options_.gateway.port == 0) return;
  if (options_.gateway.port != 0) {
    cluster.name = options_.gateway.name;
  } else if (successor_ != nullptr) {
    cluster.dynamic = successor_->process.is_name_dynamic;
    cluster.name = successor_->process.cluster_name;
  } else {
    cluster.dynamic = options_.cluster.name.empty();
    cluster.name = cluster.dynamic ? auth::NewNuid() : options_.cluster.name;
  }
  info_.cluster = cluster.name;
}

absl::Status Server::MakeControl(Running& running, Resources& resources, base::UniqueFd signals) {
  shard::Shared& shared = running.shared;
  shared.identity = identity_;
  if (successor_ != nullptr) {
    shared.first_start_ns = successor_->process.first_start_ns;
    shared.placement.set_next_client_id(successor_->process.next_client_id);
    shared.index.BeginLoad(successor_->process.filters);
    shared.interconnect.accounts().Import(successor_->record());
  }
  shared.catalog.Configure(options_);
  absl::StatusOr<control::AccountSources> sources = [&] {
    const transport::KeptPemFiles kept(start_.files);  // of a URL resolver
    return successor_ != nullptr
               ? control::ResumeAccounts(options_, successor_->record(), shared.catalog, *log_)
               : control::LoadAccounts(options_, std::move(preload_), shared.catalog, *log_);
  }();
  preload_.clear();
  if (!sources.ok()) return sources.status();
  shared.first_accounts = shared.catalog.TakeChanges(base::UnixNanoseconds() / 1'000'000'000);

  store::FileDisk* const disk = resources.disk.get();
  const cluster::StreamsAtStart& streams = resources.cluster.streams;
  const unsigned open = shared.placement.open_shards();
  if (disk != nullptr && options_.cluster.port != 0) {
    shared.streams_wait =
        !streams.ownership.may_load() || (!streams.some && streams.store.cluster == 0);
    shared.store_record = streams.store;
    shared.store_ownership = streams.ownership;
    shared.frame_lanes =
        std::vector<shard::FrameLanes>(size_t{open} * (running.interconnect.shards() - open));
  }
  if (disk != nullptr) {
    const unsigned shards = running.interconnect.shards() - open;
    base::KeepFreedPagesLonger();
    shared.streams = std::make_unique<jetstream::Directory>(shards);
    shared.open_disk = [disk, shards](store::FileIo& io) { return disk->Share(shards, io); };
    running.descriptor_claim = [disk](base::UniqueFd& fd) { disk->Reclaim(fd); };
  }
  running.control = std::make_unique<control::ControlShard>(
      shared, control::Reloader(start_.invocation, argv0_, start_.digest, environment_),
      std::move(signals), std::move(resources.pid_file), std::move(resources.sockets),
      std::move(resources.cluster),
      embedder_ != nullptr ? control::ServiceManager() : ServiceManagerOf(environment_),
      [this](const std::string& directory) { MovePortsFile(directory); });
  running.control->SetEmbedder(embedder_);
  running.control->SetAccountSources(*std::move(sources));
  if (!start_.program.path.empty()) {
    running.upgrader =
        &running.control->AllowUpgrades(std::move(start_.program), std::move(start_.files),
                                        disk == nullptr ? -1 : disk->lock_descriptor());
  }
  return absl::OkStatus();
}

// The shards import side by side, and serve from the commit on.
void Server::TakeOver(Running& running) {
  handover::Reader& record = successor_->record();
  handover::Reader control = record;
  record.Group();
  for (size_t id = 0; id < running.threads.size(); ++id) running.states.push_back(record.Group());
  running.kept.resize(running.threads.size());
  running.decided.count_down();
  running.upgrader->Import(control, successor_->failure());
  running.imported.wait();
  for (unsigned id = 0; id < running.kept.size(); ++id)
    running.upgrader->OnShardImported(id, std::exchange(running.kept[id], {}));
  running.index.EndLoad();
  Successor::Commit();
  running.committed.count_down();
  successor_->Release();
  LogBanner();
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
  if (config::UsesOcspPeer(options_)) {
    LOG_INFO(*log_, "OCSP peer cache online, type [%s]",
             options_.ocsp_cache.enabled ? "local" : "none");
  }
  if (config::IsPayloadDiscouraged(options_)) {
    log_->Write(base::LogLevel::kWarning, config::kDiscouragedPayload);
  }
  for (const auto& lines : {start_.ignored, config::Adjustments(options_)}) {
    for (const std::string& line : lines) log_->Write(base::LogLevel::kWarning, line);
  }
}

const std::string& Server::monitor_host() const {
  return options_.http_host.empty() ? options_.host : options_.http_host;
}

absl::Status Server::OpenLoops(Running& running) {
  const unsigned count = running.interconnect.shards();
  for (unsigned id = 0; id < count; ++id) {
    const int error =
        base::StartThread(running.threads, [this, &running, id] { RunShard(running, id); });
    if (error == 0) continue;
    running.opened[id] = absl::ResourceExhaustedError(base::ThreadRefusal(error));
    running.all_tried.count_down();
    running.all_opened.count_down();
  }
  running.all_tried.wait();
  const IoBackend backend =
      running.FallbackReason().empty() ? options_.io_backend : IoBackend::kEpoll;
  running.opened[count] = running.control->Open(
      {.backend = backend, .submission_entries = 64, .completion_entries = 1024},
      &running.fallback[count]);
  running.backend_chosen.count_down();
  running.all_opened.wait();
  const auto failed = std::find_if_not(running.opened.begin(), running.opened.end(),
                                       [](const absl::Status& status) { return status.ok(); });
  return failed == running.opened.end() ? absl::OkStatus() : *failed;
}

void Server::LogShards(const Running& running) const {
  const tuning::Plan& plan = tuner_.plan();
  LOG_INFO(*log_, "Shards: %u on %zu CPUs; I/O: %s", plan.shards, plan.cpus,
           running.description.c_str());
  if (const unsigned count = config::StreamShards(options_); count > 1)
    LOG_INFO(*log_, "Stream shards: %u", count);
  LOG_INFO(*log_, "Profile: %s", plan.profile.Describe(options_.profile).c_str());
  if (const unsigned fresh = tuning::MakePlan(options_, tuner_.machine()).shards;
      fresh != plan.shards) {
    LOG_INFO(*log_, "An upgrade keeps the number of shards; a restart would change it to %u",
             fresh);
  }
}

absl::Status Server::StartShards(Running& running) {
  absl::Status status = OpenLoops(running);
  if (status.ok()) {
    running.shared.wakers[running.interconnect.control()] = running.control->loop().waker();
    running.control->loop().SetDescriptorClaim(running.descriptor_claim);
    if (const std::string reason = running.FallbackReason(); !reason.empty())
      LOG_WARN(*log_, "io_uring is not available, serving with epoll: %s", reason.c_str());
    LogShards(running);
    status = tuner_.Finish(running.shared);
    // After a rollback, to insist on tuning_required would end a server that was running.
    if (successor_ != nullptr && !successor_->failure().empty()) status = absl::OkStatus();
    host::FileTree files;
    const std::string findings =
        successor_ != nullptr ? ""
                              : host::StartWarning(WithShards(tuner_.plan().shards, options_),
                                                   tuner_.machine().cpus, ::getpid(), files);
    if (!findings.empty()) log_->Write(base::LogLevel::kWarning, findings);
  }
  running.run = status.ok();
  if (running.run && successor_ != nullptr) {
    TakeOver(running);
    return absl::OkStatus();
  }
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
  io::LoopOptions loop_options = tuner_.EnterShard(id);
  shard::Shard shard(id, tuner_.plan().seats[id], running.shared);
  running.opened[id] = shard.Open(loop_options, &running.fallback[id]);
  running.all_tried.count_down();
  running.backend_chosen.wait();
  // The shards share the listening sockets, which block for io_uring and must not for epoll.
  if (running.opened[id].ok() && shard.loop().is_uring() && !running.FallbackReason().empty()) {
    loop_options.backend = IoBackend::kEpoll;
    std::string none;
    running.opened[id] = shard.Open(loop_options, &none);
  }
  if (running.opened[id].ok()) {
    shard.loop().SetDescriptorClaim(running.descriptor_claim);
    running.shared.wakers[id] = shard.loop().waker();
    running.shared.stats[id] = &shard.context().stats;
    tuner_.OnLoopOpened(id, shard.loop());
    if (id == 0) running.description = shard.loop().Describe();
  }
  running.all_opened.count_down();
  running.decided.wait();
  if (!running.run) return;
  if (successor_ != nullptr) {
    handover::Failure failure = {.handler = Successor::GiveUp};
    handover::Reader state = running.states[id].With(failure);
    running.kept[id] = shard.handover().Import(state);
    running.imported.count_down();
    running.committed.wait();
    shard.handover().FinishImport();
    running.resumed.arrive_and_wait();
    if (failure.items_lost > 0)
      LOG_WARN(*log_, "Upgrade: shard %u has %s", id, failure.DescribeLosses().c_str());
    shard.Run();
  } else if (open) {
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
  if (ports_[ListenerId::kMqtt] != 0) {
    ports.mqtt = ops::ListenerUrls("mqtt", options_.mqtt.host, ports_[ListenerId::kMqtt],
                                   base::InterfaceAddresses());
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
