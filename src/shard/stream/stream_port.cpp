#include "shard/stream/stream_port.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstring>
#include <functional>
#include <optional>
#include <random>
#include <system_error>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/simulator_hooks.h"
#include "cluster/compression.h"
#include "config/tuning_keys.h"
#include "delivery/accounts.h"
#include "delivery/delivery.h"
#include "raft/types.h"
#include "session/gateway/gateway_context.h"
#include "session/owned_message.h"
#include "shard/shard.h"
#include "shard/stream/open_store.h"
#include "shard/stream/stream_report.h"
#include "subject/ack_mark.h"

namespace martlet::shard {
namespace {

static_assert(config::kStreamShardsMax <= jetstream::Directory::kShardsMax);

static_assert(config::kStreamShardsMax <= proto::kRaftShardsMax);

static_assert(jetstream::Host::kClustersTimeoutMs == session::Barriers::kGatewayTimeoutMs);
static_assert(cluster::kStoreIdMax == raft::kServerIdMax);

// For a consumer of the same name in another cluster. One that has moved here decides for itself.
bool IsAckForOthers(std::string_view subject, const jetstream::Settings& settings) {
  const subject::AckMark mark = subject::AckMarkOf(subject);
  return mark != 0 && mark != settings.ack_mark &&
         !(settings.shares_streams() && subject::IsMarkOfCluster(mark));
}

subject::AckMark OwnAckMark(const session::ShardContext& context) {
  return context.gateway != nullptr ? context.gateway->replies.own_ack_mark() : 0;
}

uint64_t DrawSeed() {
  std::random_device entropy;
  return std::uniform_int_distribution<uint64_t>()(entropy);
}

jetstream::Settings SettingsWith(session::ShardContext& context, JetStreamOptions options) {
  const session::ServerSettings& server = *context.settings;
  jetstream::Settings settings = {.options = Complete(std::move(options)),
                                  .server_name = server.info.server_name,
                                  .cluster_name = server.info.cluster,
                                  .gateway_name = server.options.gateway.name,
                                  .server_tags = server.options.server_tags,
                                  .system_account_name = server.options.system_account,
                                  .max_payload_bytes = server.options.max_payload_bytes,
                                  .max_pending_bytes = server.options.max_pending_bytes,
                                  .has_uplinks = !server.options.leafnodes.remotes.empty(),
                                  .has_routes = !server.options.cluster.routes.empty(),
                                  .has_operators = !server.options.access.operators.empty(),
                                  .has_leaves = server.options.leafnodes.port != 0,
                                  .ack_mark = OwnAckMark(context)};
  settings.block_bytes = base::SizeOf(base::Size::kBlock, settings.block_bytes);
  settings.journal_file_bytes = base::SizeOf(base::Size::kJournal, settings.journal_file_bytes);
  settings.cache_bytes = base::SizeOf(base::Size::kCache, settings.cache_bytes);
  if (!settings.system_account_name.empty()) {
    settings.system_account = context.accounts.NumberOf(settings.system_account_name);
  }
  return settings;
}

}  // namespace

StreamPort::StreamPort(Shard& shard, DropReport& drops, const OpenDisk& open_disk,
                       jetstream::Directory& directory, unsigned first_shard,
                       std::span<FrameLanes> lanes, std::function<void(unsigned shard)> wake)
    : Service(shard.context()),
      first_shard_(first_shard),
      drops_(drops),
      directory_(directory),
      requests_(shard.loop(), context_.timers, context_.log, context_.stats,
                directory.hung_disks.since_ns(stream_shard())),
      disk_(open_disk(requests_)),
      is_clustered_(!lanes.empty()),
      files_(disk_.get(), context_.timers, context_.log, [this] { Service::WantWork(); }),
      wake_(std::move(wake)),
      frames_(lanes, DrawSeed(), wake_, stream_shard()),
      peers_(
          shard, frames_, stream_shard(), [this](std::string_view frame) { OnFrame(frame); },
          [this](uint64_t server) { OnCongested(server); }),
      routes_{.obstacle = "the other servers have not answered yet"} {}

void StreamPort::Open(const cluster::StoreRecord& record) {
  if (handover_.is_active()) {
    // A member that did not serve before the upgrade waits for the mesh.
    if (serves_ || !is_clustered_) handover_.Open(record);
    return;
  }
  Serve(record);
  awaits_mesh_ = is_clustered_;
}

void StreamPort::Serve(const cluster::StoreRecord& record) {
  awaits_mesh_ = is_muted_ = false;
  const bool is_new = engine_ == nullptr;
  const bool joins = record.cluster != 0 && !is_member();
  if (joins || !serves_) StartEngine(joins ? record : cluster::StoreRecord());
  if (is_new) engine_->Load();
  if (joins) engine_->SetServers(frames_.Servers());
  Service::WantWork();
}

// As if no account had JetStream, which keeps the files and ends the interest in their subjects.
void StreamPort::StopServing() {
  awaits_mesh_ = false;
  is_muted_ = true;
  SetRoutes({});
  if (std::exchange(serves_, false)) accounts_.SetAll(*engine_, serves_);
  Service::WantWork();
}

void StreamPort::StartEngine(const cluster::StoreRecord& record) {
  if (engine_ == nullptr) {
    JetStreamOptions options = context_.settings->options.jetstream;
    if (options.max_store_bytes < 0)
      options.max_store_bytes = handover_.max_store_bytes().value_or(-1);
    jetstream::Host& host = *this;
    engine_ = std::make_unique<jetstream::Engine>(host, context_.timers, disk_.get(), DrawSeed(),
                                                  SettingsWith(context_, std::move(options)),
                                                  directory_, stream_shard());
    engine_->handover().SetMemory(handover_.memory());
    context_.outbox.interconnect().interest_listeners().fetch_or(
        subject::ShardSet{1} << context_.shard, std::memory_order_relaxed);
  }
  serves_ = true;
  engine_->SetCutOff(cut_off_);
  accounts_.SetAll(*engine_, serves_);
  if (record.cluster != 0) {
    membership_ = record;
    engine_->Join({.cluster = record.cluster,
                   .server = record.store,
                   .founds = record.founds,
                   .is_confirmed = ownership_.is_confirmed,
                   .skips_missing = ownership_.skips_missing});
  }
}

void StreamPort::Stop() {
  is_stopping_ = true;
  if (awaits_mesh_) StopServing();
  requests_.BeginShutdown();
  accounts_.Stop();
  // The held messages are stored first.
  handover_.Cancel();
  if (handover_.is_active()) return handover_.Defer([this] { Stop(); });
  if (engine_ == nullptr) return;
  engine_->Stop();
  context_.timers.Arm(control_timer_, kControlTimeoutMs);
  transfers_end_ms_ = context_.timers.now() + kTransfersTimeoutMs;
}

bool StreamPort::AgreesToStop() {
  jetstream::ShardAgreement& agreement = directory_.agreement();
  const bool may = !holds_control();
  if (std::exchange(may_stop_, may) != may && agreement.NoteMayStop(may)) {
    for (unsigned shard = 0; shard < directory_.shards(); ++shard) {
      if (shard != stream_shard() && directory_.Post(shard, [](jetstream::EngineContext&) {}))
        WakeShard(shard);
    }
  }
  return may && (agreement.all_may_stop() || !control_timer_.armed());
}

// Leaders that are on their way get more time than those that find no successor.
void StreamPort::OnControlTimeout() {
  constexpr uint64_t kLookMs = 100;
  if (context_.timers.now() < transfers_end_ms_ && engine_ != nullptr && engine_->has_transfers())
    context_.timers.Arm(control_timer_, kLookMs);
  Service::WantWork();
}

bool StreamPort::Close() {
  is_stopping_ = true;
  if (awaits_mesh_) StopServing();
  if (handover_.is_active()) return false;
  if (engine_ != nullptr) engine_->Close();
  return (engine_ == nullptr || engine_->is_closed()) && files_.is_idle() &&
         held_responses_.empty();
}

bool StreamPort::takes_input() {
  constexpr uint64_t kCheckMs = 100;
  if (handover_.holds()) return !handover_.is_full();
  if (engine_ == nullptr || !engine_->is_full() || requests_.is_hung()) return true;
  if (!full_timer_.armed()) context_.timers.Arm(full_timer_, kCheckMs);
  return false;
}

void StreamPort::OnSettings(const Options& before) {
  if (engine_ == nullptr) return;
  JetStreamOptions options = context_.settings->options.jetstream;
  // A default stays as it was measured at the start.
  if (options.max_store_bytes == before.jetstream.max_store_bytes) {
    options.max_store_bytes = engine_->settings().options.max_store_bytes;
  }
  engine_->SetSettings(SettingsWith(context_, std::move(options)));
  accounts_.Set(*engine_, subject::kGlobalAccount, serves_);
  context_.timers.Arm(control_timer_, kControlTimeoutMs);
}

// The global account changes only with the settings, which follow and decide about its JetStream.
void StreamPort::OnAccountsChanged(const accounts::Changes& changes) {
  if (engine_ == nullptr) return;
  for (const accounts::Change& change : changes) {
    if (change.id != subject::kGlobalAccount) accounts_.Set(*engine_, change.id, serves_);
    engine_->OnInterestChanged(change.id, ">");  // a service import counts as a subscriber
  }
}

// The cluster -------------------------------------------------------------------------------------

void StreamPort::Perform(const cluster::Action& action) {
  if (const auto* routes = std::get_if<cluster::StreamRoutes>(&action)) return SetRoutes(*routes);
  if (is_stopping_) return;
  if (const auto* bar = std::get_if<cluster::BarLeaders>(&action)) {
    std::erase(cut_off_, bar->account);
    if (bar->on) cut_off_.insert(std::ranges::lower_bound(cut_off_, bar->account), bar->account);
    if (engine_ != nullptr) engine_->SetCutOff(cut_off_);
    return;
  }
  if (handover_.holds()) return handover_.Defer([this, action] { Perform(action); });
  if (const auto* place = std::get_if<cluster::PlaceStreams>(&action)) return Place(*place);
  if (const auto* save = std::get_if<cluster::SaveStoreRecord>(&action)) {
    if (stream_shard() != 0) return;
    return files_.Save(save->record, [this] { Tell(cluster::StoreRecordSaved{}); });
  }
  if (const auto* save = std::get_if<cluster::SaveIncarnations>(&action)) {
    if (stream_shard() != 0) return;
    return files_.Save(save->record, [this](bool ok) { Tell(cluster::IncarnationsSaved{ok}); });
  }
  if (std::holds_alternative<cluster::StopStreams>(action)) return StopServing();
  if (stream_shard() == 0) files_.RememberHolder({});
  Serve(std::get<cluster::JoinCluster>(action).record);
}

void StreamPort::Place(const cluster::PlaceStreams& place) {
  if (stream_shard() == 0) files_.RememberHolder(place.remember ? place.elsewhere : std::string());
  if (place.here) {
    Serve({});
  } else if (serves_ && !directory_.has_streams()) {
    serves_ = false;
    accounts_.SetAll(*engine_, serves_);
  }
}

void StreamPort::SetRoutes(const cluster::StreamRoutes& routes) {
  routes_ = routes;
  knows_routes_ = true;
  const std::vector<uint64_t> before = frames_.Servers();
  frames_.SetRoutes(routes.members);
  peers_.OnRoutes();
  if (!is_member() || handover_.awaits_engine() || frames_.Servers() == before) return;
  engine_->SetServers(frames_.Servers());
}

// Another JetStream on the same routes gets requests and acknowledgements for streams and consumers
// of the same names.
bool StreamPort::Hears(const delivery::Source& source) const {
  return !routes_.only_from || source.origin != delivery::Origin::kRoute ||
         std::ranges::count(*routes_.only_from, source.id) > 0;
}

void StreamPort::TakeCalls() {
  if (!has_calls()) return;
  engine_->TakeCalls();
  Service::WantWork();
}

void StreamPort::TakeFrames() {
  TakeCalls();
  peers_.set_opens(!handover_.holds());
  peers_.Receive();
}

void StreamPort::OnFrame(std::string_view frame) {
  if (takes_frames()) engine_->OnFrame(frame);
}

void StreamPort::OnCongested(uint64_t server) {
  if (takes_frames()) engine_->OnCongested(server);
}

bool StreamPort::SendFrame(uint64_t server, std::string_view frame, const base::SharedView& tail) {
  return peers_.Send(server, frame, tail);
}

// Who compresses the routes wants that for the streams too, and only routes can.
void StreamPort::SetConnected(uint64_t server, bool is_connected) {
  const auto mode = cluster::ParseCompression(context_.settings->options.cluster.compression);
  const bool compresses = mode >= cluster::CompressionMode::kS2Fast;
  peers_.SetWanted(membership_.store, server, is_connected && !compresses);
}

int64_t StreamPort::MessageMemory() const {
  constexpr int64_t kIndexBytes = 20;  // see store::MessageLog
  const jetstream::Totals& totals = directory_.totals();
  return totals.memory + kIndexBytes * totals.messages;
}

std::string StreamPort::WantCluster() {
  if (!is_clustered_) return std::string(jetstream::kNotClustered);
  if (!routes_.obstacle.empty()) return "replicas > 1 not available: " + routes_.obstacle;
  Tell(cluster::ReplicasWanted{});
  return {};
}

void StreamPort::OnFounded() {
  if (std::exchange(membership_.founds, false)) files_.Save(membership_, [] {});
}

void StreamPort::HandOver() {
  is_leaving_ = true;
  if (is_member() && !handover_.holds()) engine_->HandOver();
}

void StreamPort::TellCluster() {
  if (!is_clustered_ || membership_.cluster != 0 || handover_.holds()) return;
  const bool has_streams = directory_.has_streams();
  if (directory_.told_streams == has_streams) return;
  // From one shard, so that the events keep their order.
  if (stream_shard() != 0) {
    if (directory_.Post(0, [](jetstream::EngineContext&) {})) WakeShard(0);
    return;
  }
  directory_.told_streams = has_streams;
  Tell(cluster::OwnStreams{has_streams});
}

void StreamPort::Tell(cluster::Event event) {
  context_.outbox.SendPlain(context_.outbox.interconnect().control(),
                            RouteEventRecord{.event = new cluster::Event(std::move(event))});
}

// The engine --------------------------------------------------------------------------------------

void StreamPort::Work() {
  files_.Work();
  if (handover_.is_active()) handover_.Work();
  if (engine_works()) {
    engine_->set_ack_mark(OwnAckMark(context_));
    engine_->Work();
    TellCluster();
  }
  fences_.Flush();
}

void StreamPort::OnFence(const delivery::RouteFenceRecord& record) {
  if (fences_.OnRecord(record) && engine_ != nullptr) engine_->OnFencePassed();
}

void StreamPort::Answer(const SnapshotRecord& record) {
  if (handover_.holds()) return handover_.Defer([this, record] { Answer(record); });
  const monitor::StreamQuestion& question = record.piece->stream_question;
  const auto send = [this, record](jetstream::Report report) {
    record.piece->ClearAnswer();
    FillStreamAnswer(std::move(report), record.piece->stream_answer);
    context_.outbox.SendPlain(context_.outbox.interconnect().control(), record);
  };
  if (!serves_) {
    // As on a member that has no replica of the stream.
    jetstream::Report report;
    if (question.is_health_check && !question.stream.empty()) {
      report.missing = jetstream::MissingStream(question.account, question.stream);
    }
    return send(std::move(report));
  }
  engine_->MakeReport(ReportRequestOf(question), send);
}

void StreamPort::WakeShard(unsigned shard) {
  // A member that is full reads no rings, and what it waits for may be in the call.
  if (is_clustered_) return wake_(first_shard_ + shard);
  context_.outbox.SendPlain(first_shard_ + shard,
                            NoticeRecord{delivery::RecordKind::kStreamCall, context_.shard});
}

void StreamPort::Pause(const jetstream::Sender& sender) {
  context_.outbox.SendPlain(sender.shard,
                            delivery::HoldRecord{delivery::RecordKind::kHold, sender.connection});
}

void StreamPort::Resume(const jetstream::Sender& sender) {
  context_.outbox.SendPlain(
      sender.shard, delivery::HoldRecord{delivery::RecordKind::kRelease, sender.connection});
}

void StreamPort::Report(base::LogLevel level, const std::string& line) {
  context_.log.Write(level, line);
}

void StreamPort::OnMessage(const delivery::Subscription& subscription,
                           const delivery::Message& message, const delivery::Source& source) {
  const uint64_t number = numbers_.Find(subscription);
  if (number == 0 || is_muted_) return;
  // An engine ignores its own responses and deliveries, but cannot tell those of other shards.
  const bool is_client = !as_client_.empty() && as_client_.contains(number);
  if (!is_client && (IsForClientsOnly(source.origin) || !Hears(source))) return;
  if (context_.gateway != nullptr && engine_ != nullptr &&
      IsAckForOthers(message.subject, engine_->settings()))
    return;
  const std::string_view subject =
      is_client && !message.shown_subject.empty() ? message.shown_subject : message.subject;
  const bool is_from_hub = source.origin == delivery::Origin::kUplink;
  const bool is_held = handover_.holds();
  const jetstream::Sender sender = {
      // One slow stream must not stop all that a gateway carries.
      .connection = source.rules().can_be_held && !IsFromGateway(source.origin) ? source.id : 0,
      .shard = source.shard,
      .may_be_dropped = !is_held && engine_->is_full() && requests_.is_hung(),
      .fence = fences_.routes().Passed(source.shard, source.id),
      .is_follower = source.origin == delivery::Origin::kStreamRequest,
      .is_remote = IsFromPeer(source.origin) || IsFromLeaf(source.origin),
      .asks_each_member = is_from_hub && !context_.settings->options.jetstream.domain.empty(),
      .is_from_hub = is_from_hub,
      .is_in_transfer = message.is_in_transfer,
      .trail = message.trail()};
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string_view payload = message.payload_line(i);
    payload.remove_suffix(2);
    const jetstream::Incoming incoming = {.account = message.account,
                                          .subject = subject,
                                          .reply = message.reply,
                                          .headers = payload.substr(0, message.header_bytes),
                                          .body = payload.substr(message.header_bytes)};
    if (is_held) [[unlikely]] {
      handover_.Hold(number, is_client, incoming, sender);
    } else if (!engine_->Take(number, incoming, sender)) {
      drops_.Add();
    }
  }
}

bool StreamPort::Try(const delivery::Subscription& subscription, const delivery::Message& message,
                     const delivery::Source& source,
                     const std::function<void(proto::StreamTrial)>& done) {
  const uint64_t number = numbers_.Find(subscription);
  if (number == 0 || !Hears(source) || handover_.holds()) return false;
  return engine_->TryPublish(number,
                             {.account = message.account,
                              .subject = message.subject,
                              .reply = message.reply,
                              .headers = message.payload.substr(0, message.header_bytes),
                              .body = message.payload.substr(message.header_bytes)},
                             done);
}

uint64_t StreamPort::Subscribe(subject::AccountId account, std::string_view subject) {
  const uint64_t kept = handover_.Claim(account, subject, StreamHandover::Kind::kPlain);
  return kept != 0 ? kept : numbers_.Add(Service::Subscribe(account, subject));
}

// The name is the reference's.
uint64_t StreamPort::SubscribeInGroup(subject::AccountId account, std::string_view subject) {
  const uint64_t kept = handover_.Claim(account, subject, StreamHandover::Kind::kShared);
  return kept != 0 ? kept : numbers_.Add(Service::SubscribeInGroup(account, subject, "_sys_"));
}

uint64_t StreamPort::SubscribeForTransfer(subject::AccountId account, std::string_view subject,
                                          bool is_for_hubs) {
  return numbers_.Add(Service::SubscribeInGroup(
      account, subject, is_for_hubs ? subject::kHubTransferGroup : subject::kTransferGroup));
}

// It has no number, so an upgrade does not pass it on.
std::shared_ptr<void> StreamPort::Mark(subject::AccountId account, std::string_view subject,
                                       std::string_view group) {
  return std::shared_ptr<delivery::Subscription>(
      &Service::SubscribeInGroup(account, subject, group),
      [this](delivery::Subscription* mark) { Service::Unsubscribe(*mark); });
}

size_t StreamPort::CountServers() {
  return std::max(routes_.members.size() + 1, context_.options->cluster.routes.size());
}

uint64_t StreamPort::SubscribeAsClient(subject::AccountId account, std::string_view subject) {
  const uint64_t number = Subscribe(account, subject);
  interest_.ShareChange(
      account, as_client_.try_emplace(number, account, subject).first->second.second, *engine_);
  return number;
}

void StreamPort::Unsubscribe(uint64_t subscription) {
  if (handover_.keeps_subscriptions()) return;
  delivery::Subscription* const found = numbers_.Remove(subscription);
  if (found == nullptr) return;
  Service::Unsubscribe(*found);
  if (const auto client = as_client_.extract(subscription);
      client && !is_stopping_ && engine_ != nullptr) {
    interest_.ShareChange(client.mapped().first, client.mapped().second, *engine_);
  }
}

bool StreamPort::Publish(const jetstream::Outgoing& message) {
  using delivery::Origin;
  if (is_muted_) return false;
  if (message.purpose == subject::Purpose::kResponse) {
    if (message.barrier != jetstream::Barrier::kNone && held_responses_.Hold(message)) [[unlikely]]
      return true;
    context_.delivery->set_own_origin(Origin::kStreamResponse);
    return PublishOnce(message.account, message.subject, message.reply, message.headers,
                       message.body);
  }
  context_.delivery->set_own_origin(message.is_request                   ? Origin::kStreamRequest
                                    : subject::MayStore(message.purpose) ? Origin::kServer
                                                                         : Origin::kStreamDelivery);
  return Service::Publish(message.account, message.subject, message.reply, message.headers,
                          message.body, message.shown_subject);
}

bool StreamPort::SendToCluster(std::string_view cluster, const jetstream::Outgoing& message) {
  const session::OwnedMessage copy(
      {.account = message.account, .subject = message.subject, .reply = message.reply},
      message.headers, message.body);
  return !is_muted_ && context_.gateway->replies.SendToCluster(cluster, copy.view());
}

void StreamPort::AwaitClusters(subject::AccountId account, const std::function<void()>& done) {
  held_responses_.AwaitClusters(account, done);
}

int64_t StreamPort::Now() { return base::UnixNanoseconds(); }

uint64_t StreamPort::SteadyMs() { return base::BootNanoseconds() / 1'000'000; }

}  // namespace martlet::shard
