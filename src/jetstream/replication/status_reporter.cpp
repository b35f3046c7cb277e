#include "jetstream/replication/status_reporter.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"

namespace martlet::jetstream {

void StatusReporter::Work() {
  is_outdated_ |= std::exchange(memory_level_, engine_.memory_level()) != engine_.memory_level();
  if (std::exchange(is_outdated_, false))
    cluster_.team().is_first() ? SendStatus() : cluster_.team().Report(OwnStatus());
}

note::AccountUsage StatusReporter::OwnUsage(const std::string& account) const {
  const Account* const known = engine_.find_account(account);
  if (known == nullptr) return {account};
  return note::AccountUsage::Of(account, known->catalog(), known->tiers() != nullptr);
}

ShardStatus StatusReporter::ServerStatus() const { return cluster_.team().Sum(OwnStatus()); }

void StatusReporter::OnShardStatus(unsigned shard, const ShardStatus& status) {
  cluster_.shared_meta().ShareView();
  const std::optional<ShardStatus> before = cluster_.team().OnReport(shard, status);
  is_outdated_ |= !before || status.DiffersUrgently(*before);
  if (!before) Introduce(shard);
}

void StatusReporter::Introduce(unsigned shard) {
  cluster_.team().Post(
      shard, [run = cluster_.run(), routes = cluster_.servers().Reachable(),
              statuses = cluster_.servers().statuses(), state = cluster_.state().Snapshot(),
              catalogs = cluster_.state().catalogs(),
              view = cluster_.shared_meta().shared_view()](Cluster& other) {
        other.ContinueRun(run);
        other.state().UseCatalogs(catalogs);
        other.shared_meta().Follow(state);
        other.servers().FollowRoutes(routes);
        for (const auto& [id, one] : statuses) other.servers().OnStatus(id, one);
        other.shared_meta().OnView(view);
      });
}

ShardStatus StatusReporter::OwnStatus() const {
  const LocalReplicas& replicas = cluster_.replicas();
  ShardStatus status = {.is_ready = cluster_.is_ready(),
                        .hands_over = cluster_.hands_over(),
                        .is_held = engine_.is_held,
                        .disk_hangs = cluster_.disk().hangs(),
                        .disk_failure = cluster_.node().disk_failure(),
                        .has_unregistered = cluster_.syncs().has_unregistered(),
                        .tick_ms = cluster_.wanted_tick_ms(),
                        .unfit = {replicas.unfit().begin(), replicas.unfit().end()},
                        .accounts = replicas.Accounts(),
                        .frames = cluster_.node().counters(),
                        .kept_requests = cluster_.router().kept()};
  status.frames.malformed_frames += cluster_.notes().malformed();
  return status;
}

void StatusReporter::SendStatus() {
  const Settings& settings = engine_.settings;
  ShardStatus all = ServerStatus();
  note::Status status = {
      .server = {.member = cluster_.meta().group().self(),
                 .run = cluster_.run(),
                 .name = settings.server_name,
                 .tags = settings.server_tags,
                 .max_memory_bytes = settings.options.max_memory_bytes,
                 .max_store_bytes = settings.options.max_store_bytes,
                 .has_queues = true,
                 .has_offload = !settings.options.offload.url.empty(),
                 .has_object_keys = true,
                 .has_manifests = true,
                 .has_move_marks = true},
      .meta_group = cluster_.meta().group().id(),
      .meta_revision = cluster_.state().revision(),
      .uptime_ms = cluster_.uptime_ms(),
      .hands_over = all.hands_over || all.disk_hangs || !all.disk_failure.empty(),
      .has_unregistered = all.has_unregistered,
      .unfit = std::move(all.unfit),
      .tick_ms = all.tick_ms,
      .cut_off = engine_.cut_off,
      .used_memory_bytes = engine_.directory.totals().memory,
      .used_store_bytes = engine_.directory.totals().local_store(),
      .disk_is_full = cluster_.disk().is_full(),
      .stream_shards = engine_.directory.shards(),
      .memory_level = engine_.host.Memory().level(),
      .confirms_stores = settings.options.confirm_stores,
      .is_confirmed = cluster_.membership().is_confirmed,
      .unconfirmed = FindUnconfirmed(),
      .domain = settings.options.domain,
      .lacks_bucket = engine_.directory.totals().shards_without_bucket > 0,
      .offload_room = OffloadRoom::Of(engine_.directory.totals(), settings.options.max_store_bytes,
                                      engine_.disk_room())
                          .Level(),
      .confirms_erasures = true};
  for (const std::string& account : all.accounts) status.usage.push_back(OwnUsage(account));
  for (const auto& [id, server] : cluster_.state().servers()) {
    if (server.removed_ns == 0) status.stores.push_back({id, server.joined_revision});
  }
  // While it holds the requests of an upgrade's pause, the others must not make it the leader of a
  // new stream: it would take older requests for that name as its own.
  const bool hands_over = std::exchange(status.hands_over, status.hands_over || all.is_held);
  const std::string bytes = WriteNote(status);
  status.hands_over = hands_over;
  for (const ServerId id : cluster_.servers().Reachable()) cluster_.node().SendNote(id, bytes);
  status.usage.clear();
  cluster_.servers().OnStatus(cluster_.self(), std::move(status));
  engine_.directory.set_meta(DescribeMeta(cluster_));
  LogKeptOut();
}

std::vector<note::Unconfirmed> StatusReporter::FindUnconfirmed() const {
  std::vector<note::Unconfirmed> stores;
  for (const auto& [id, status] : cluster_.servers().statuses()) {
    const ServerRecord* const record = cluster_.state().FindServer(id);
    if (record != nullptr && record->removed_ns == 0) continue;
    std::string reason = cluster_.servers().WhyUnconfirmed(status);
    if (!reason.empty()) stores.push_back({id, std::move(reason)});
  }
  return stores;
}

std::string StatusReporter::WhyKeptOut() const {
  for (const auto& [id, status] : cluster_.servers().statuses()) {
    const auto own = std::ranges::find(status.unconfirmed, cluster_.self(), &note::Unconfirmed::id);
    if (own == status.unconfirmed.end() || !cluster_.servers().IsOnline(id)) continue;
    return "JetStream does not use this store, because the cluster has recorded another one for "
           "this server, and " +
           own->reason +
           ". Start all servers, and this one with its former store. Only if that is gone for "
           "good, run 'martlet jetstream confirm " +
           engine_.settings.options.store_dir +
           "' and restart this server: what only the former store had is then lost";
  }
  return {};
}

// Not at once, because the servers of a cluster that starts appear one by one.
void StatusReporter::LogKeptOut() {
  constexpr uint64_t kQuietMs = 2000;
  const std::string why = WhyKeptOut();
  const uint64_t now = engine_.timers.now();
  logs_at_ms_ = why.empty() ? UINT64_MAX : std::min(logs_at_ms_, now + kQuietMs);
  if (logs_at_ms_ == 0 || now < logs_at_ms_) return;
  logs_at_ms_ = 0;
  engine_.host.Report(base::LogLevel::kError, why);
}

}  // namespace martlet::jetstream
