// The members of StreamPort that start, configure and stop the engine, and answer the monitor.
#include <algorithm>
#include <functional>
#include <random>
#include <utility>
#include <vector>

#include "base/simulator_hooks.h"
#include "delivery/accounts.h"
#include "shard/shard.h"
#include "shard/stream/open_store.h"
#include "shard/stream/stream_port.h"
#include "shard/stream/stream_report.h"

namespace martlet::shard {
namespace {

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

}  // namespace martlet::shard
