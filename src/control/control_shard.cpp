#include "control/control_shard.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "base/net_address.h"
#include "ops/lame_duck.h"
#include "ops/signals.h"
#include "session/account_lookup.h"
#include "session/system/system_events.h"

namespace martlet::control {

using delivery::RecordKind;

namespace {

// Whatever the unit's TimeoutStopSec is, systemd waits for lame duck mode and the shutdown after
// it.
std::string LameDuckState(std::chrono::nanoseconds duration) {
  const auto timeout =
      std::chrono::ceil<std::chrono::microseconds>(duration) + std::chrono::seconds(90);
  return "STOPPING=1\nSTATUS=Lame duck mode: clients are being moved away\nEXTEND_TIMEOUT_USEC=" +
         std::to_string(timeout.count());
}

}  // namespace

ControlShard::ControlShard(shard::Shared& shared, Reloader reloader, base::UniqueFd signal_fd,
                           ops::PidFile pid_file, Sockets sockets, ClusterStart cluster,
                           const ServiceManager& manager,
                           std::function<void(const std::string&)> move_ports_file)
    : shared_(shared),
      reloader_(std::move(reloader)),
      notifier_(manager.notify_socket),
      move_ports_file_(std::move(move_ports_file)),
      outbox_(shared.interconnect, shared.interconnect.control()),
      running_(shared.start_ns),
      timers_(running_.now_ms()),
      signal_fd_(std::move(signal_fd)),
      reload_effects_(shared, outbox_, std::move(pid_file), move_ports_file_),
      sockets_(std::move(sockets)),
      cluster_start_(std::move(cluster)),
      awaits_mesh_(AwaitsMesh(shared.settings.options)),
      rollout_(shared.settings, cluster_start_.name, shared.interconnect.shards(),
               [this](const session::ServerSettings& next, bool tell_clients) {
                 SendToAll(shard::SettingsRecord{RecordKind::kSettings, &next, tell_clients});
               }),
      watchdog_(timers_, shared.placement.open_shards(), [this] { RequestPulses(); }),
      lame_duck_(timers_, shared.start_ns + shared.interconnect.control(),
                 {.grace_over = [this] { return OnGraceOver(); },
                  .close_one =
                      [this](unsigned shard) {
                        outbox_.SendPlain(shard, shard::NoticeRecord{RecordKind::kCloseOne, 0});
                      },
                  .finished = [this] { BeginStop(); }}) {
  const auto period =
      ops::WatchdogPeriod(manager.watchdog_period, manager.watchdog_pid, ::getpid());
  if (notifier_.active()) watchdog_ms_ = static_cast<uint64_t>(period.count());
  if (sockets_.published_state) published_.Inherit(std::move(sockets_.published_state));
}

Upgrader& ControlShard::AllowUpgrades(handover::Program program, config::RecordedFiles files,
                                      int store_lock) {
  upgrader_ = std::make_unique<Upgrader>(*this, std::move(program), std::move(files), store_lock);
  return *upgrader_;
}

absl::Status ControlShard::Open(io::LoopOptions options, std::string* fallback_reason) {
  options.receives = static_cast<bool>(sockets_.monitor);
  // Requests to the monitor are short and few.
  options.receive_buffers = 4;
  options.receive_buffer_bytes = size_t{16} << 10;
  absl::StatusOr<std::unique_ptr<io::Loop>> loop = io::Loop::Create(options, fallback_reason);
  if (!loop.ok()) return loop.status();
  Open(*std::move(loop));
  return absl::OkStatus();
}

void ControlShard::Open(std::unique_ptr<io::Loop> loop) {
  loop_ = std::move(loop);
  passwords_ = std::make_unique<PasswordChecker>(*loop_, outbox_);
  layer_tasks_ = std::make_unique<LayerTasks>(*loop_, outbox_, shared_.log);
  inquiries_ = std::make_unique<Inquiries>(shared_, *loop_, timers_, outbox_);
  inquiries_->ShowConfig(settings(), reloader_.digest());
  inquiries_->ShowInvocation(reloader_.invocation());
  system_desk_ = std::make_unique<SystemDesk>(
      *inquiries_, timers_, outbox_, [this] { Reload(); }, upgrader_);
  resolver_ = std::make_unique<AccountResolver>(
      std::move(account_sources_), shared_, *loop_, timers_, outbox_, accounts_,
      [this](std::string_view member, std::string_view value) {
        return system_desk_->Envelope(member, value);
      });
  resolver_->lookups().WatchStreams([this](const std::string& account) {
    return shared_.streams != nullptr && shared_.streams->HasStreamsOf(account);
  });
  inquiries_->ShowUnresolved(resolver_->lookups().unresolved());
  leaves_ = std::make_unique<LeafPort>(shared_, *loop_, timers_, outbox_);
  inquiries_->ShowRemotes([this] { return leaves_->States(); });
  stapler_ = std::make_unique<Stapler>(*loop_, timers_, shared_.log, [this] { BeginStop(); });
  if (sockets_.monitor) {
    history_ = std::make_unique<HistoryRecorder>(*inquiries_, shared_, *loop_, timers_);
    monitor_ = std::make_unique<MonitorPort>(*inquiries_, shared_.log, *loop_, timers_,
                                             std::move(sockets_.monitor));
  }
}

bool ControlShard::Run() {
  const bool takes_over = upgrader_ != nullptr && upgrader_->has_imported();
  accounts_.Flush();
  resolver_->Open(takes_over);
  if (awaits_mesh_ && !takes_over) {
    AwaitMesh();
  } else {
    LetClientsIn();
  }
  stapler_->Watch(settings(), /*have_staples=*/!takes_over);
  PublishAndWake();
  loop_->PollReadable(signals_, signal_fd_.get());
  if (monitor_ != nullptr) monitor_->Open();
  if (cluster_start_.fd) MakeCluster();
  if (cluster_ != nullptr) OpenCluster();
  if (sockets_.gateway) MakeGateways();
  if (gateways_ != nullptr) gateways_->Open();
  leaves_->Configure(options());
  PublishState();
  watchdog_.Start(watchdog_ms_);
  if (takes_over) upgrader_->OnTakenOver();
  for (;;) {
    Turn();
    if (ended()) return !failed_;
    Wait();
  }
}

session::ListenerAddress ControlShard::BoundAddress(const session::ListenerRow& row) const {
  session::ListenerAddress address = row.address(options()).value_or(session::ListenerAddress());
  address.port = settings().listeners.ports[row.id];
  return address;
}

// Another server may have taken a port since it was bound. False: the reason is in the log.
bool ControlShard::Listen(const session::ListenerRow& row) {
  const base::UniqueFd& fd = sockets_.listeners[row.id].fd;
  if (!fd || ::listen(fd.get(), base::kListenBacklog) == 0) return true;
  const std::string why = ": listen: " + base::GoErrno(errno);
  const session::ListenerAddress address = BoundAddress(row);
  shared_.log.Write(base::LogLevel::kFatal, row.failure(address, address.ErrorPrefix() + why));
  return false;
}

void ControlShard::LogTls() const {
  const TlsOptions& tls = options().tls;
  if (!tls.enabled) return;
  LOG_INFO(shared_.log, "TLS %s for client connections",
           settings().info.tls_required ? "required" : "available");
  if (!tls.handshake_first || tls.first_fallback.count() > 0) return;
  LOG_WARN(shared_.log,
           "Clients that are not using \"TLS Handshake First\" option will fail to connect");
}

void ControlShard::LetClientsIn() {
  mesh_timer_.Disarm();
  if (stopping_ || lame_duck_.begun() || std::exchange(clients_let_in_, true)) return;
  const auto rows = session::ListenerTable();
  for (const session::ListenerRow& row : rows) {
    if (Listen(row)) continue;
    failed_ = true;
    return BeginStop();
  }
  move_ports_file_(options().ports_file_dir);  // there, when the log says so
  // The client port comes last, as in the reference.
  for (auto row = rows.rbegin(); row != rows.rend(); ++row) {
    if (!sockets_.listeners[row->id].fd) continue;
    row->announce(BoundAddress(*row), settings().Of(row->id), shared_.log);
  }
  LogTls();
  if (options().proxy_protocol) {
    LOG_INFO(shared_.log, "PROXY protocol enabled for client connections");
  }
  LOG_INFO(shared_.log, "Server is ready");
  for (const session::ListenerRow& row : rows) {
    const int fd = sockets_.listeners[row.id].fd.get();
    if (fd < 0) continue;
    for (unsigned shard = 0; shard < shared_.placement.open_shards(); ++shard) {
      outbox_.SendPlain(shard, shard::ListenRecord{.fd = fd, .listener = row.id});
    }
  }
  inquiries_->SetAccepting(true);
  if (embedder_ != nullptr) embedder_->OnReady();
  notifier_.Send(kServing);
}

// The stream shards are left out: they may stop reading for their disk while all other traffic
// flows.
void ControlShard::RequestPulses() {
  for (unsigned shard = 0; shard < shared_.placement.open_shards(); ++shard) {
    outbox_.SendPlain(shard, shard::NoticeRecord{RecordKind::kPulse, 0});
  }
}

bool ControlShard::ended() const {
  return shards_stopped_ == shared_.interconnect.shards() && passwords_->closed() &&
         layer_tasks_->closed() && stapler_->closed() && resolver_->closed() && leaves_->closed() &&
         (monitor_ == nullptr || monitor_->closed()) &&
         (cluster_ == nullptr || cluster_->closed()) &&
         (gateways_ == nullptr || gateways_->closed());
}

void ControlShard::Turn() {
  timers_.SetNow(running_.now_ms());
  outbox_.Drain(SIZE_MAX, [this](std::span<const char> record) { OnRecord(record); });
  loop_->RunCompletions();
  timers_.Advance(running_.now_ms());
  outbox_.FlushWaiting();
  PublishAndWake();
  if (monitor_ != nullptr) monitor_->Reap();
  if (cluster_ != nullptr) cluster_->Reap();
  if (gateways_ != nullptr) gateways_->Reap();
  leaves_->Reap();
}

void ControlShard::Wait() {
  const unsigned self = shared_.interconnect.control();
  running_.Advance(loop_->Now(), 0);
  int64_t timeout_ns = -1;
  if (timers_.NextTick() != UINT64_MAX) {
    const uint64_t now = running_.now_ns();
    const uint64_t next = timers_.NextTick() * 1'000'000;
    timeout_ns = next > now ? static_cast<int64_t>(next - now) : 0;
  }
  if (outbox_.blocked()) timeout_ns = 1'000'000;
  shared_.interconnect.MarkSleeping(self);
  if (shared_.interconnect.HasWork(self)) timeout_ns = 0;
  loop_->SubmitAndWait(timeout_ns);
  shared_.interconnect.MarkAwake(self);
  running_.Advance(loop_->Now(), timeout_ns < 0 ? UINT64_MAX : static_cast<uint64_t>(timeout_ns));
}

void ControlShard::OnSignals(const io::Completion& done) {
  if (embedder_ != nullptr) {
    OnRequests(embedder_->TakeRequests());
  } else {
    uint32_t value = 0;
    while (const int signal = ops::NextSignal(signal_fd_.get(), &value)) {
      if (signal != ops::UpgradeSignal()) {
        OnSignal(signal);
      } else if (const auto request = ops::UpgradeRequest::Of(value);
                 request && upgrader_ != nullptr) {
        upgrader_->OnRequest(*request);
      }
    }
  }
  if (!done.more) loop_->PollReadable(signals_, signal_fd_.get());
}

void ControlShard::OnRequests(Embedder::Requests requests) {
  if (stopping_) return;
  for (base::UniqueFd& client : requests.clients) {
    shard::AdoptRecord record = {.fd = client.Release(),
                                 .client_id = shared_.placement.NextClientId()};
    const unsigned target = shared_.placement.Admit(options().max_connections, &record.over_limit);
    record.over_limit = record.over_limit || !shared_.interconnect.memory().AdmitConnection();
    outbox_.SendPlain(target, record);
  }
  if (requests.reload) Reload();
  if (requests.stop) BeginStop();
}

void ControlShard::OnSignal(int signal) {
  LOG_INFO(shared_.log, "Trapped \"%s\" signal", std::string(ops::SignalName(signal)).c_str());
  switch (signal) {
    case SIGINT:
    case SIGQUIT:
      return BeginStop();
    case SIGTERM:
      // Lame duck mode is a graceful shutdown already.
      if (!lame_duck_.begun()) BeginStop();
      return;
    case SIGUSR1:
      return shared_.log.Reopen();
    case SIGUSR2:
      return BeginLameDuck();
    case SIGHUP:
      return Reload();
    default:
      return;
  }
}

void ControlShard::BeginLameDuck() {
  if (lame_duck_.begun() || stopping_ || (upgrader_ != nullptr && upgrader_->PassesOn(SIGUSR2)))
    return;
  lame_duck_.Begin(options().lame_duck_grace_period);
  LOG_INFO(shared_.log, "Entering lame duck mode, stop accepting new clients");
  system_desk_->OnLameDuck();
  leaves_->Stop();
  TellAll(RecordKind::kStopListening);
  inquiries_->SetAccepting(false);
  if (shared_.placement.connections() == 0) return BeginStop();
  if (cluster_ != nullptr) cluster_->EnterLameDuck();
  TellAll(RecordKind::kLameDuck);
  watchdog_.Stop();  // another pulse would restart systemd's timer, and the shutdown sends none
  notifier_.Send(LameDuckState(options().lame_duck_duration));
}

LameDuck::Schedule ControlShard::OnGraceOver() {
  LOG_INFO(shared_.log, "Closing existing clients");
  std::vector<int64_t> clients;
  int64_t total = 0;
  for (unsigned shard = 0; shard < shared_.interconnect.shards(); ++shard) {
    total += clients.emplace_back(shared_.placement.connections(shard));
  }
  return {std::move(clients), ops::PaceOfLameDuck(options().lame_duck_duration,
                                                  options().lame_duck_grace_period, total)};
}

void ControlShard::BeginStop() {
  if ((upgrader_ != nullptr && upgrader_->PassesOn(SIGINT)) || std::exchange(stopping_, true))
    return;
  leaves_->Stop();
  resolver_->Close();
  accounts_.Close();
  lame_duck_.Cancel();
  watchdog_.Stop();
  mesh_timer_.Disarm();
  LOG_INFO(shared_.log, "Initiating Shutdown...");
  notifier_.Send("STOPPING=1\nSTATUS=Shutting down");
  if (embedder_ != nullptr) embedder_->OnStopping();
  system_desk_->Close();
  // Whoever waits for messages of a stream hears of it before his connection closes.
  if (shared_.placement.open_shards() < shared_.interconnect.shards()) {
    for (unsigned shard = shared_.placement.open_shards(); shard < shared_.interconnect.shards();
         ++shard) {
      outbox_.SendPlain(shard, shard::NoticeRecord{RecordKind::kStop, 0});
    }
  } else {
    TellAll(RecordKind::kStop);
  }
  passwords_->Close();
  layer_tasks_->Close();
  stapler_->Close();
  inquiries_->Close();
  if (history_ != nullptr) history_->Close();
  if (monitor_ != nullptr) monitor_->Close();
}

// What clients have left to say to other servers is with the shards that have the routes now.
void ControlShard::OnClientsGone() {
  const unsigned open = shared_.placement.open_shards();
  if (++shards_without_clients_ == shared_.interconnect.shards() - open) {
    for (unsigned shard = 0; shard < open; ++shard) {
      outbox_.SendPlain(shard, shard::NoticeRecord{RecordKind::kStop, 0});
    }
  }
  if (shards_without_clients_ < shared_.interconnect.shards()) return;
  if (gateways_ != nullptr) gateways_->Stop();
  if (cluster_ != nullptr) cluster_->Stop();
  TellAll(RecordKind::kStopRoutes);
}

void ControlShard::AwaitMesh() {
  const auto patience = options().cluster.accept_after_mesh;
  LOG_INFO(shared_.log, "Waiting for the configured routes before accepting clients, at most %s",
           base::GoDuration(patience).c_str());
  notifier_.Send("STATUS=Waiting for the cluster");
  inquiries_->SetAccepting(false);
  timers_.Arm(mesh_timer_,
              static_cast<uint64_t>(std::max<int64_t>(1, patience / std::chrono::milliseconds(1))));
}

void ControlShard::OnMeshTimer() {
  LOG_WARN(shared_.log, "Not all configured routes are up after %s, accepting clients anyway",
           base::GoDuration(options().cluster.accept_after_mesh).c_str());
  LetClientsIn();
}

void ControlShard::OpenCluster() {
  LOG_INFO(shared_.log, "Cluster name is %s", cluster_start_.name.c_str());
  if (cluster_start_.dynamic) {
    LOG_WARN(shared_.log, "Cluster name was dynamically generated, consider setting one");
  }
  LOG_INFO(shared_.log, "Listening for route connections on %s",
           base::JoinHostPort(options().cluster.host, cluster_start_.port).c_str());
  if (options().cluster.tls.insecure) shared_.log.Write(base::LogLevel::kWarning, kInsecureRoutes);
  cluster_->Open();
  TellRemotes();  // routes that an upgrade has kept cause no event
}

void ControlShard::TellRemotes() {
  resolver_->OnRemotes(cluster_->mesh().remotes());
  system_desk_->OnRemotes(cluster_->mesh().remotes());
}

void ControlShard::MakeCluster() {
  cluster::Settings of_mesh = MeshSettings(cluster_start_.name, cluster_start_.dynamic);
  of_mesh.streams = cluster_start_.streams;
  cluster_ = std::make_unique<ClusterPort>(
      shared_, *loop_, timers_, outbox_, std::move(cluster_start_.fd), std::move(of_mesh),
      [this](const cluster::TellClients& told) { OnClientUrls(told); },
      [this](const std::string& name) { OnRename(name); }, [this] { LetClientsIn(); });
  inquiries_->ShowCluster(*cluster_);
}

cluster::Settings ControlShard::MeshSettings(const std::string& name, bool dynamic) const {
  cluster::Settings of_mesh = SettingsOf(settings(), name, dynamic, cluster_start_.port);
  if (sockets_.gateway_port == 0) return of_mesh;
  const cluster::Endpoint address = GatewayAddress(options().gateway, sockets_.gateway_port);
  of_mesh.gateway_url = base::JoinHostPort(address.ip, address.port);
  return of_mesh;
}

void ControlShard::MakeGateways() {
  gateways_ =
      std::make_unique<GatewayPort>(shared_, *loop_, timers_, outbox_, std::move(sockets_.gateway),
                                    sockets_.gateway_port, settings(), cluster_.get());
  inquiries_->ShowGateways(*gateways_);
}

void ControlShard::OnClientUrls(const cluster::TellClients& told) {
  rollout_.SetClientUrls(told.urls, told.websocket_urls);
  rollout_.SetLeafUrls(told.leaf_urls);
  if (!stopping_) rollout_.CatchUp();
}

void ControlShard::OnRename(const std::string& name) {
  rollout_.SetClusterName(name);
  if (!stopping_) rollout_.CatchUp();
}

void ControlShard::OnRecord(std::span<const char> record) {
  if (delivery::KindOf(record) == RecordKind::kHandover)
    return upgrader_->handover().OnRecord(delivery::DecodePlain<shard::HandoverRecord>(record));
  if (upgrader_ != nullptr) upgrader_->handover().CountRecord();
  switch (delivery::KindOf(record)) {
    case RecordKind::kListenerClosed:
      if (++listeners_closed_ < shared_.placement.open_shards()) return;
      // Nobody accepts on them any more: the addresses are free.
      for (ListenerSocket& socket : sockets_.listeners.values) socket.Close();
      LOG_DEBUG(shared_.log, "Client accept loop exiting..");
      return;
    case RecordKind::kClientsGone:
      return OnClientsGone();
    case RecordKind::kStopped:
      ++shards_stopped_;
      return;
    case RecordKind::kSettingsTaken:
      return OnSettingsTaken();
    case RecordKind::kAccountsTaken:
      return accounts_.OnTaken(delivery::DecodePlain<shard::NoticeRecord>(record).shard);
    case RecordKind::kLookUpAccount:
      return resolver_->OnLookup(delivery::DecodePlain<session::AccountLookupRecord>(record));
    case RecordKind::kResolver:
      return resolver_->OnRecord(delivery::DecodePlain<shard::ResolverRecord>(record));
    case RecordKind::kPulse:
      if (watchdog_.OnPulse()) notifier_.Send("WATCHDOG=1");
      return;
    case RecordKind::kSnapshot:
      return inquiries_->OnPiece(*delivery::DecodePlain<shard::SnapshotRecord>(record).piece);
    case RecordKind::kCheckPassword:
      return passwords_->Ask(delivery::DecodePlain<session::CheckPasswordRecord>(record));
    case RecordKind::kLayerTask:
      return layer_tasks_->Run(delivery::DecodePlain<shard::LayerTaskRecord>(record));
    case RecordKind::kSystemRequest:
      return system_desk_->OnRequest(delivery::DecodePlain<session::SystemRequestRecord>(record));
    case RecordKind::kClientsChanged:
      return system_desk_->OnClientsChanged(
          *delivery::DecodePlain<session::ClientsChangedRecord>(record).account);
    case RecordKind::kLeafEvent:
      return leaves_->OnEvent(delivery::DecodePlain<session::LeafEventRecord>(record));
    case RecordKind::kRouteEvent:
      cluster_->OnEvent(delivery::DecodePlain<shard::RouteEventRecord>(record));
      return TellRemotes();
    case RecordKind::kGatewayEvent:
      return gateways_->OnEvent(delivery::DecodePlain<shard::GatewayEventRecord>(record));
    default:
      CHECK(false);
  }
}

void ControlShard::PublishAndWake() {
  outbox_.Publish([this](unsigned member) { loop_->Wake(shared_.wakers[member]); });
}

}  // namespace martlet::control
