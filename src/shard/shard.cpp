#include "shard/shard.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <sys/socket.h>
#include <utility>

#include "base/check.h"
#include "base/clock.h"
#include "base/cpus.h"
#include "base/go_text.h"
#include "base/net_address.h"
#include "base/pause.h"
#include "shard/client_connection.h"
#include "shard/route_connection.h"

namespace martlet::shard {
namespace {

using delivery::Labour;
using delivery::RecordKind;

// More records than fit into a ring: draining takes everything that was there when it began.
constexpr size_t kDrainAll = size_t{1} << 16;
// So long a shard waits, at most, for another one to make room in a full ring.
constexpr int64_t kFullRingWaitNs = 100'000;
constexpr int64_t kStalledRingWaitNs = 2'000'000;
// How often the load is measured for the placement of connections.
constexpr uint64_t kMeasureNs = 50'000'000;
constexpr uint64_t kNanosecondsPerTick = 1'000'000;  // of the timer wheel
// Up to so many sends in a turn are system calls of our own: that spares their answers, which would
// be another turn. From there on one enter for all of them is cheaper (fan-out 1:100: by 3 %).
constexpr size_t kOwnSendsMax = 16;
constexpr int kLooksPerClock = 16;  // looks of a spin between two of the clock

// By itself the kernel lets a connection that is never empty grow to megabytes in flight. To
// another host that covers the round trip; on the same host it only makes each byte leave the
// processor's cache and come back (1:1, 16 KiB: a quarter of the CPU). What it does not take waits
// here.
void KeepSendBufferSmall(int fd) {
  constexpr int kBytes = 256 << 10;  // the kernel doubles it, for its own needs
  ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &kBytes, sizeof kBytes);
}

// The closed clients that the monitor wants are shared out: each shard keeps its own. Without a
// monitor nobody asks for them.
size_t ClosedMax(const Shared& shared) {
  const Options& options = shared.settings.options;
  const size_t shards = shared.interconnect.shards();
  const bool has_monitor = options.http_port != 0 || options.https_port != 0;
  return !has_monitor ? 0 : (options.max_closed_clients + shards - 1) / shards;
}

}  // namespace

Shard::Shard(unsigned id, Seat seat, Shared& shared)
    : id_(id),
      shared_(shared),
      context_(id, shared.index, shared.interconnect, shared.log, shared.settings,
               shared.start_ns / kNanosecondsPerTick, shared.start_ns + id),
      delivery_(context_),
      interest_(context_),
      barriers_(context_),
      departures_(context_),
      output_watch_(context_),
      clients_(context_),
      routes_(*this),
      listener_(*this, false),
      websocket_listener_(*this, true),
      snapshots_(context_, ClosedMax(shared)),
      system_requests_(context_),
      api_relay_(context_),
      trimmer_(*this),
      arrivals_(id, context_),
      spin_policy_(shared.tuning.spin),
      resources_(id, std::move(seat), shared.tuning.spin, context_.log) {
  context_.output_budget = delivery::OutputBudget(shared.output_bytes_max);
  context_.delivery = &delivery_;
  context_.interest = &interest_;
  context_.barriers = &barriers_;
  context_.departures = &departures_;
  context_.drain_inbound = [this] { DrainInbound(); };
  if (id >= shared.placement.open_shards()) shared.interconnect.AddStreamShard(id);
}

Shard::~Shard() { DCHECK(connections_.empty()); }

absl::Status Shard::Open(io::LoopOptions options, std::string* fallback_reason) {
  options.batching = tuning().batching;
  options.receive_cap_bytes = tuning().receive_cap_bytes;
  absl::StatusOr<std::unique_ptr<io::Loop>> loop = io::Loop::Create(options, fallback_reason);
  if (!loop.ok()) return loop.status();
  Open(*std::move(loop));
  if (loop_->grants().busy_poll_error == 0) busy_poll_ns_ = uint64_t{options.busy_poll_usec} * 1000;
  return absl::OkStatus();
}

void Shard::Run(const std::function<void()>& begun) {
  measured_since_ns_ = now_ns_ = loop_->Now();
  running_ = base::RunningTime(now_ns_);
  context_.index.reclaimer().Online(id_);
  arrivals_.Open(shared_.steering.get(), busy_poll_ns_ != 0);
  if (id_ == 0) system_requests_.Open();
  if (const unsigned open = shared_.placement.open_shards(); id_ >= open) {
    streams_ = std::make_unique<StreamPort>(context_, *loop_, drops_, shared_.open_disk,
                                            *shared_.streams, open);
    if (!shared_.streams_wait) streams_->Open();
  }
  if (begun) begun();
  for (;;) {
    Turn();
    // Whoever waits for his departure alone waits no longer: nobody needs the index any more.
    if (routes_stop_ && connections_.size() == gone_.size() && !is_listening() &&
        (streams_ == nullptr || streams_->Close())) {
      break;
    }
    Wait();
  }
  departures_.Abandon();
  system_requests_.Close();
  api_relay_.Close();
  streams_.reset();
  Reap();
  stop_timer_.Disarm();
  refusals_timer_.Disarm();
  drops_.Stop();
  trimmer_.Stop();
  Tell(RecordKind::kStopped);
  PublishAndWake();
  context_.index.reclaimer().Offline(id_);
}

void Shard::Turn() {
  context_.now_ns = now_ns_;
  const delivery::Work work = context_.work();
  turn_watch_.Begin(work);
  context_.shares.BeginTurn(work.steps());
  context_.timers.SetNow(running_.now_ms());
  if (stopping_) [[unlikely]]
    TellClientsGone();
  if (reads_rings()) DrainInbound();
  loop_->RunCompletions(tuning().budget);
  if (streams_ != nullptr) streams_->RunCompletions();
  FireTimers();
  ResumePaused();
  if (!context_.services_at_work.empty()) [[unlikely]]
    session::DoServiceWork(context_);
  if (!departures_.empty()) {
    Measured(Labour::kClosing, [this] { departures_.Continue(); });
  }
  if (interest_.busy()) {
    Measured(Labour::kRoutes, [this] { interest_.Continue(); });
  }
  PublishAndWake();
  ChooseReceiveCap();
  SettleTouched();
  TellSettingsTaken();
  PublishAndWake();  // closing sessions may have had something to pass on
  if (!gone_.empty()) Measured(Labour::kClosing, [this] { Reap(); });
  output_watch_.Look();
  trimmer_.Watch();
  if (trimmer_.is_due()) [[unlikely]]
    Measured(Labour::kMemory, [this] { trimmer_.Trim(); });
}

// The control shard has the threads.
void Shard::Offload(Connection& connection, std::shared_ptr<transport::Layer::Task> task) {
  offloaded_.emplace(++last_task_, &connection);
  context_.outbox.SendPlain(
      shared_.interconnect.control(),
      LayerTaskRecord{.shard = id_,
                      .number = last_task_,
                      .task = new std::shared_ptr<transport::Layer::Task>(std::move(task))});
}

void Shard::OnTaskDone(const LayerTaskRecord& record) {
  const std::unique_ptr<std::shared_ptr<transport::Layer::Task>> task(record.task);
  const auto found = offloaded_.extract(record.number);
  if (!found.empty()) found.mapped()->FinishTask(**task);
}

void Shard::FireTimers() {
  const uint64_t now_ms = running_.now_ms();
  const auto fire = [&] { context_.timers.Advance(now_ms); };
  context_.timers.NextTick() <= now_ms ? Measured(Labour::kTimers, fire) : fire();
}

/// At the end of a turn; the clock has just been read.
void Shard::WatchTurn() {
  if (streams_ != nullptr) return;  // no connection waits for it, and a disk takes its time
  const uint64_t turn_ns = now_ns_ - context_.now_ns;
  const bool seems_long = turn_ns >= TurnWatch::kLongNs;
  if (!seems_long && !turn_watch_.WantsLook(now_ns_)) [[likely]]
    return;
  const TurnWatch::Clocks clocks = Clocks();
  if (seems_long) {
    const auto turn = turn_watch_.Judge(turn_ns, clocks, context_.work());
    if (turn) ReportTurn(*turn);
  }
  turn_watch_.Look(now_ns_, clocks);
}

TurnWatch::Clocks Shard::Clocks() const {
  return {.cpu_ns = base::ThreadCpuNanoseconds(), .waited_ns = resources_.CpuWaitNs()};
}

void Shard::ReportTurn(const TurnWatch::LongTurn& turn) {
  const auto labour = static_cast<size_t>(turn.labour);
  context_.stats.long_turns[labour].Add();
  base::Counter& longest_ns = context_.stats.longest_turn_ns;
  longest_ns.Add(std::max(turn.ns, longest_ns.Get()) - longest_ns.Get());
  if (!shared_.placement.MayReportLongTurn(now_ms())) return;
  const delivery::Work work = context_.work();
  const delivery::Session* greediest =
      context_.shares.Greediest(work.steps(), turn_watch_.Steps(work));
  const std::string text = "Shard " + std::to_string(id_) + " kept its connections waiting for " +
                           base::GoDuration(std::chrono::nanoseconds(turn.ns)) + ", busy with " +
                           std::string(delivery::kLabourNames[labour]);
  if (greediest == nullptr) return context_.log.Write(base::LogLevel::kWarning, text);
  greediest->Log(base::LogLevel::kWarning, text);
}

void Shard::ChooseReceiveCap() {
  const uint64_t out_bytes = context_.stats.all_out_bytes();
  const uint64_t output_bytes = out_bytes - std::exchange(settled_bytes_, out_bytes);
  loop_->CapReceives(tuning().ReceiveCap(context_.touched.size(), output_bytes));
}

void Shard::Wait() {
  context_.index.Settle(id_);
  subject::Reclaimer& reclaimer = context_.index.reclaimer();
  now_ns_ = loop_->Now();
  WatchTurn();
  running_.Advance(now_ns_, 0);
  const int64_t timeout_ns = TimeUntilDue();
  if (timeout_ns == 0) {
    reclaimer.Quiesce(id_);
    return loop_->SubmitAndWait(0);
  }
  // Spinning and asleep alike, the shard holds nothing of the index.
  reclaimer.Offline(id_);
  const uint64_t idle_since = now_ns_;
  const uint64_t due = timeout_ns < 0 ? UINT64_MAX : idle_since + static_cast<uint64_t>(timeout_ns);
  // Without connections there is nobody who would notice.
  const int64_t patience = connections_.empty() ? 0 : spin_policy_.Budget();
  if (patience == 0) {
    Sleep(timeout_ns);
  } else if (busy_poll_ns_ != 0 && PollsCard()) {
    patience == SpinPolicy::kForever ? PollCard(due) : Sleep(timeout_ns);
  } else if (!Spin(idle_since, patience, due) && now_ns_ < due) {
    Sleep(timeout_ns < 0 ? timeout_ns : static_cast<int64_t>(due - now_ns_));
  }
  reclaimer.Online(id_);
  running_.Advance(now_ns_, timeout_ns < 0 ? UINT64_MAX : static_cast<uint64_t>(timeout_ns));
  spin_policy_.OnWork(now_ns_ - idle_since);
  if (spin_policy_.WindowEnds(now_ns_)) JudgeSpinning();
  resources_.WatchCpu(now_ns_);
  MeasureBusy(now_ns_ - idle_since);
}

/// 0: at once; negative: nothing is due.
int64_t Shard::TimeUntilDue() const {
  if (!resume_.empty() || !settle_.empty() || !context_.touched.empty() || interest_.busy() ||
      !departures_.empty() || !context_.services_at_work.empty()) {
    return 0;
  }
  if (stopping_ && !clients_gone_told_ && clients_.none() && !streams_lag()) return 0;
  int64_t timeout_ns = -1;
  if (const uint64_t next = context_.timers.NextTick(); next != UINT64_MAX) {
    const uint64_t next_ns = next * kNanosecondsPerTick;
    if (next_ns <= running_.now_ns()) return 0;
    timeout_ns = static_cast<int64_t>(next_ns - running_.now_ns());
  }
  if (!context_.outbox.blocked()) return timeout_ns;
  const bool is_stalled =
      context_.outbox.streams_stalled() &&
      (context_.outbox.blocked_receivers() & ~shared_.interconnect.stream_shards()) == 0;
  const int64_t wait_ns = is_stalled ? kStalledRingWaitNs : kFullRingWaitNs;
  return timeout_ns < 0 ? wait_ns : std::min(timeout_ns, wait_ns);
}

/// Looks for work without sleeping; false when it was in vain. To the others the shard is awake:
/// who has something for it puts that into the ring and leaves it at that.
bool Shard::Spin(uint64_t idle_since_ns, int64_t patience_ns, uint64_t due_ns) {
  uint64_t until_ns = due_ns;
  if (patience_ns != SpinPolicy::kForever) {
    until_ns = std::min(due_ns, idle_since_ns + static_cast<uint64_t>(patience_ns));
  }
  loop_->SubmitAndWait(0);
  for (;;) {
    for (int looks = 0; looks < kLooksPerClock; ++looks) {
      const bool rings = shared_.interconnect.HasWork(id_);
      if (rings || loop_->Poll()) {
        loop_->SubmitAndWait(0);
        now_ns_ = loop_->Now();
        return true;
      }
      base::Pause();
    }
    now_ns_ = loop_->Now();
    if (now_ns_ >= until_ns) return false;
  }
}

void Shard::Sleep(int64_t timeout_ns) {
  delivery::Interconnect& interconnect = shared_.interconnect;
  interconnect.MarkSleeping(id_);
  loop_->SubmitAndWait(reads_rings() && interconnect.HasWork(id_) ? 0 : timeout_ns);
  interconnect.MarkAwake(id_);
  now_ns_ = loop_->Now();
}

bool Shard::PollsCard() {
  PollPolicy& policy = arrivals_.poll_policy();
  if (policy.WindowEnds(now_ns_)) policy.Judge(now_ns_, loop_->stats().received_bytes.Get());
  return policy.polls();
}

/// Takes the place of an endless spin. The kernel polls only at the beginning of a wait, so each
/// wait ends when its polling does.
void Shard::PollCard(uint64_t due_ns) {
  do {
    Sleep(static_cast<int64_t>(std::min(busy_poll_ns_, due_ns - now_ns_)));
    if (now_ns_ >= due_ns || shared_.interconnect.HasWork(id_) || loop_->Poll()) return;
  } while (loop_->is_uring());
  // After a poll in vain, epoll forgets the queue until its next packet arrives.
  Spin(now_ns_, SpinPolicy::kForever, due_ns);
}

void Shard::MeasureBusy(uint64_t waited_ns) {
  waited_ns_ += waited_ns;
  const uint64_t elapsed = now_ns_ - measured_since_ns_;
  if (elapsed < kMeasureNs) return;
  const uint64_t waited = std::min(waited_ns_, elapsed);
  shared_.placement.SetBusy(id_, static_cast<uint32_t>((elapsed - waited) * 1000 / elapsed));
  measured_since_ns_ = now_ns_;
  waited_ns_ = 0;
  resources_.WatchLoop(loop_->stats());
  resources_.WatchMemory(shared_.interconnect.memory(), now_ms());
}

void Shard::JudgeSpinning() {
  const delivery::ShardStats& stats = context_.stats;
  const bool newly_shared =
      spin_policy_.Judge({.now_ns = now_ns_,
                          .cpu_ns = base::ThreadCpuNanoseconds(),
                          .messages = stats.all_messages(),
                          .involuntary_switches = base::InvoluntarySwitches()});
  if (!newly_shared) return;
  LOG_INFO(context_.log, "Shard %u sleeps without spinning for now: other threads need its CPU",
           id_);
}

void Shard::DrainInbound() {
  // A record's handler may close a session, which drains, too: its caller is already at it.
  if (std::exchange(draining_, true)) return;
  context_.outbox.Drain(kDrainAll, [this](std::span<const char> record) { OnRecord(record); });
  draining_ = false;
}

void Shard::OnRecord(std::span<const char> record) {
  switch (delivery::KindOf(record)) {
    case RecordKind::kMessage:
    case RecordKind::kQueuePick:
    case RecordKind::kBounce:
    case RecordKind::kOrphan:
    case RecordKind::kFence:
    case RecordKind::kStall:
    case RecordKind::kHold:
    case RecordKind::kRelease:
    case RecordKind::kRouted:
      return delivery_.OnRecord(record);
    case RecordKind::kInterest:
      return interest_.OnRecord(delivery::DecodePlain<delivery::InterestRecord>(record));
    case RecordKind::kStreamInterest:
      return streams_->OnInterestChanged(record);
    case RecordKind::kStreamCall:
      return streams_->OnCall();
    case RecordKind::kBarrier:
      return barriers_.OnRecord(delivery::DecodePlain<delivery::BarrierRecord>(record));
    case RecordKind::kBarrierDone:
      return barriers_.OnRecord(delivery::DecodePlain<delivery::BarrierDoneRecord>(record));
    case RecordKind::kAdoptRoute:
      return AdoptRoute(delivery::DecodePlain<AdoptRouteRecord>(record));
    case RecordKind::kRouteAction:
      if (delivery::DecodePlain<RouteActionRecord>(record).link == 0) {
        return Perform(delivery::DecodePlain<RouteActionRecord>(record));
      }
      return Measured(Labour::kRoutes,
                      [&] { routes_.Perform(delivery::DecodePlain<RouteActionRecord>(record)); });
    case RecordKind::kAdopt:
      return Adopt(delivery::DecodePlain<AdoptRecord>(record));
    case RecordKind::kListen:
      return Listen(delivery::DecodePlain<ListenRecord>(record));
    case RecordKind::kStopListening:
      return StopListening();
    case RecordKind::kLameDuck:
      return clients_.SendLameDuckInfo();
    case RecordKind::kCloseOne:
      return clients_.CloseOne();
    case RecordKind::kStop:
      return BeginStop();
    case RecordKind::kStopRoutes:
      return StopRoutes();
    case RecordKind::kSettings:
      return TakeSettings(delivery::DecodePlain<SettingsRecord>(record));
    case RecordKind::kCloseSurplus:
      return clients_.CloseSurplus(delivery::DecodePlain<CloseSurplusRecord>(record).count);
    case RecordKind::kPasswordChecked:
      return clients_.OnPasswordChecked(
          delivery::DecodePlain<session::PasswordCheckedRecord>(record));
    case RecordKind::kSystemRequest:
      return system_requests_.OnAnswer(delivery::DecodePlain<session::SystemRequestRecord>(record));
    case RecordKind::kLayerTask:
      return OnTaskDone(delivery::DecodePlain<LayerTaskRecord>(record));
    case RecordKind::kPulse:
      return Tell(RecordKind::kPulse);
    case RecordKind::kSnapshot:
      return Measured(Labour::kMonitor,
                      [&] { AnswerSnapshot(delivery::DecodePlain<SnapshotRecord>(record)); });
    case RecordKind::kListenerClosed:
    case RecordKind::kClientsGone:
    case RecordKind::kStopped:
    case RecordKind::kSettingsTaken:
    case RecordKind::kRouteEvent:
    case RecordKind::kCheckPassword:
      break;
  }
  CHECK(false);
}

// What belongs to no route.
void Shard::Perform(const RouteActionRecord& record) {
  const std::unique_ptr<const cluster::Action> action(record.action);
  if (const auto* place = std::get_if<cluster::PlaceStreams>(action.get())) {
    streams_->Place(*place);
  } else {
    api_relay_.Set(std::get<cluster::RelayStreamRequests>(*action).on);
  }
}

void Shard::Listen(const ListenRecord& record) {
  if (record.fd >= 0) listener_.Open(record.fd);
  if (record.websocket_fd >= 0) websocket_listener_.Open(record.websocket_fd);
}

// Each that is open answers with OnListenerClosed.
void Shard::StopListening() {
  if (streams_ != nullptr) return;  // it has never listened
  if (websocket_listener_.open()) websocket_listener_.Close();
  listener_.Close();
}

void Shard::OnAccepted(base::UniqueFd fd, bool websocket) {
  bool over_limit = false;
  const unsigned target = shared_.placement.Admit(context_.settings->options.max_connections,
                                                  &over_limit, arrivals_.PreferredShard(fd.get()));
  // An idle server has not looked for a while.
  resources_.WatchMemory(shared_.interconnect.memory(), now_ms());
  over_limit |= shared_.interconnect.memory().is_short();
  const AdoptRecord record = {.over_limit = over_limit,
                              .websocket = websocket,
                              .fd = fd.Release(),
                              .client_id = shared_.placement.NextClientId()};
  if (target == id_) return Adopt(record);
  context_.outbox.SendPlain(target, record);
}

void Shard::Adopt(const AdoptRecord& record) {
  base::UniqueFd fd(record.fd);
  base::SocketAddress address;
  // A peer that is gone already has no address; and a server that stops takes nobody in.
  if (stopping_ || ::getpeername(fd.get(), address.get(), &address.length) != 0) {
    shared_.placement.Leave(id_);
    return;
  }
  session::Peer peer = {address.host(), address.port()};
  if (base::IsOnThisHost(fd.get(), peer.ip)) KeepSendBufferSmall(fd.get());
  auto* connection = new ClientConnection(*this, std::move(fd), record.client_id, std::move(peer));
  Own(connection);
  record.websocket ? connection->StartWebsocket(record.over_limit)
                   : connection->Start(record.over_limit);
}

bool Shard::AdmitHandshake() {
  constexpr uint64_t kReportMs = 1000;
  const int64_t limit = context_.settings->options.tls.connections_per_second;
  if (shared_.placement.AdmitHandshake(now_ms(), limit)) return true;
  if (!refusals_timer_.armed()) context_.timers.Arm(refusals_timer_, kReportMs);
  return false;
}

void Shard::ReportRefusedHandshakes() {
  const int64_t refused = shared_.placement.TakeRefusedHandshakes();
  if (refused == 0) return;  // another shard has told
  LOG_WARN(context_.log, "Rejected %lld connections due to TLS rate limiting",
           static_cast<long long>(refused));
}

void Shard::AdoptRoute(const AdoptRouteRecord& record) {
  Connection* connection = routes_.Adopt(record);
  if (connection == nullptr) return;
  Own(connection);
  if (stopping_) connection->session().Close(delivery::CloseReason::kServerShutdown);
}

void Shard::PublishAndWake() {
  context_.outbox.Publish([this](unsigned member) { loop_->Wake(shared_.wakers[member]); });
}

void Shard::ResumePaused() {
  if (context_.outbox.blocked()) [[unlikely]] {
    context_.FlushOutbox();
    drops_.Watch();
  }
  if (resume_.empty()) return;
  // Whoever has the most to do waits here, and there may be many of them.
  context_.shares.BeginRound(context_.Steps());
  auto waiting = std::exchange(resume_, {});
  auto next = waiting.begin();
  while (next != waiting.end() && !context_.shares.RoundEnds(context_.Steps())) {
    (*next++)->Resume();
  }
  resume_.insert(resume_.begin(), next, waiting.end());
}

void Shard::SettleTouched() {
  for (Connection* connection : std::exchange(settle_, {})) connection->session().Touch();
  while (!context_.touched.empty()) {
    const auto touched = std::exchange(context_.touched, {});
    sends_itself_ = touched.size() <= kOwnSendsMax || !loop_->is_uring();
    for (delivery::Session* session : touched) {
      session->ClearTouched();
      static_cast<Connection&>(session->transport()).Settle();
    }
  }
}

void Shard::Reap() {
  if (gone_.empty()) return;
  for (Connection* connection : std::exchange(gone_, {})) {
    if (departures_.Has(connection->session())) {
      gone_.push_back(connection);
      continue;
    }
    std::erase(resume_, connection);
    std::erase(settle_, connection);
    absl::erase_if(offloaded_, [&](const auto& one) { return one.second == connection; });
    context_.shares.Forget(connection->session());
    connections_.erase(connection);
    delete connection;
  }
}

void Shard::OnListenerClosed() {
  if (!is_listening()) Tell(RecordKind::kListenerClosed);
}

// Sessions look at the settings whenever they need them, so that nothing has to be told to each.
// What handles a record may be in the midst of an operation that looks at the old ones: they are
// let go of when the turn ends.
void Shard::TakeSettings(const SettingsRecord& record) {
  const session::ServerSettings& before = context_.ExchangeSettings(*record.settings);
  settings_taken_ = true;
  for (const auto& [key, route] : context_.routes)
    session::AsRoute(*route).interest().OnPermissions(before.options.cluster);
  routes_.OnSettings(before.options.cluster);
  clients_.OnSettings(before, record.tell_clients);
  api_relay_.Update();
  if (streams_ != nullptr) streams_->OnSettings(before.options);
}

void Shard::TellSettingsTaken() {
  if (!streams_lag() && std::exchange(settings_taken_, false)) Tell(RecordKind::kSettingsTaken);
}

void Shard::AnswerSnapshot(const SnapshotRecord& record) {
  if (record.piece->kind == monitor::Piece::Kind::kStreams) return streams_->Answer(record);
  snapshots_.Answer(*record.piece);
  context_.outbox.SendPlain(shared_.interconnect.control(), record);
}

void Shard::BeginStop() {
  if (std::exchange(stopping_, true)) return;
  if (streams_ != nullptr) streams_->Stop();
  if (is_listening()) StopListening();
  clients_.CloseAll();
  context_.timers.Arm(stop_timer_, kStopPatienceMs);
}

// In the turn after the last of them: what they sent to other shards is there by then.
void Shard::TellClientsGone() {
  if (clients_gone_told_ || !clients_.none() || streams_lag()) return;
  clients_gone_told_ = true;
  Tell(RecordKind::kClientsGone);
}

void Shard::StopRoutes() {
  routes_stop_ = true;
  routes_.CloseAll();
}

void Shard::OnStopPatience() {
  for (Connection* connection : connections_) connection->Abort();
}

void Shard::Tell(RecordKind kind) {
  context_.outbox.SendPlain(shared_.interconnect.control(), NoticeRecord{kind, id_});
}

}  // namespace martlet::shard
