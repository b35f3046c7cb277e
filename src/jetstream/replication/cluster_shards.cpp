// What the stream shards of a member tell each other.
#include <memory>
#include <utility>

#include "jetstream/gather.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica.h"
#include "jetstream/replication/shared_reads.h"

namespace martlet::jetstream {

MetaView Cluster::meta_view() const {
  if (!team_.is_first() || !is_started_) return view_;
  const MetaGroup& group = meta_->group;
  return {.group = group.group().id(),
          .leader = group.leader(),
          .has_state = group.has_state(),
          .is_current = group.is_current(),
          .leads = group.leads(),
          .is_settled = group.leads() && meta_->leader.is_settled()};
}

void Cluster::ShareMetaView() {
  if (!team_.is_first() || !team_.has_others()) return;
  if (const MetaView view = meta_view(); std::exchange(view_, view) != view)
    team_.Share([view](Cluster& other) { other.OnMetaView(view); });
}

void Cluster::OnMetaView(const MetaView& view) {
  const MetaView before = std::exchange(view_, view);
  if (view.group != before.group || view.has_state != before.has_state) {
    status_is_outdated_ = true;
    for (const auto& [key, replica] : replicas_) replica->Poke();
  }
  if (view.leads && !before.leads) meta_fence_ = engine_.host.FenceRoutes();
  if (view.is_current && !before.is_current) SyncWaiting();
  wants_retry_ = true;
}

void Cluster::ApplyMeta(MetaChange change) {
  const auto delta = std::make_shared<const MetaDelta>(std::move(change));
  FollowMeta(*delta);
  if (!team_.has_others()) return;
  // In one call: a shard that saw one without the other could take an old state for a current one.
  team_.Share([delta, view = view_ = meta_view()](Cluster& other) {
    other.FollowMeta(*delta);
    other.OnMetaView(view);
  });
}

void Cluster::FollowMeta(const MetaDelta& delta) {
  const bool has_servers = !delta.servers.empty() || !delta.removed_servers.empty();
  // A copy of the whole state has servers, and tells of no request.
  for (const auto& stream : delta.streams) {
    if (!has_servers && Owns(stream->key)) new_replicas_.OnAssignment(*stream);
  }
  state_.Apply(delta);
  if (has_servers) UpdateServers();
  const auto follow = [&](const StreamKey& key) {
    if (!Owns(key)) return;
    const auto assignment = state_.Find(key);
    if (replicas_.contains(key) || unsynced_.contains(key) || unregistered_.contains(key) ||
        (assignment != nullptr && assignment->On(self()) != nullptr)) {
      WantSync(key);
    }
  };
  for (const StreamKey& key : delta.removed_streams) follow(key);
  for (const auto& stream : delta.streams) follow(stream->key);
}

void Cluster::SyncAll() {
  for (const auto& [key, replica] : replicas_) WantSync(key);
  for (const auto& [key, stream] : state_.streams()) {
    if (stream->On(self()) != nullptr && Owns(key)) WantSync(key);
  }
  ShareMetaView();
  team_.Share([](Cluster& other) { other.SyncAll(); });
}

bool Cluster::ConfirmMeta() {
  if (team_.is_first()) return meta().Confirm();
  const std::shared_ptr<SharedReads> reads = SharedReads::OfTurn();
  if (!view_.leads || reads->meta_group == view_.group) return view_.leads;
  // The answer comes behind all that the first shard has shared until then.
  const auto confirm = [](EngineContext& first) {
    return first.cluster->meta().Confirm() ? first.cluster->meta_view().group : GroupId{0};
  };
  reads->meta_group = Gather(engine_, confirm, " confirmations", 1).front().value_or(0);
  return reads->meta_group != 0 && view_.leads;
}

bool Cluster::PredatesMetaLeader(const Sender& sender) const {
  return team_.is_first() ? meta_->group.Predates(sender) : sender.fence < meta_fence_;
}

ShardStatus Cluster::OwnStatus() const {
  ShardStatus status = {.is_ready = is_ready(),
                        .hands_over = hands_over_,
                        .disk_hangs = disk_hangs_,
                        .disk_failure = node_->disk_failure(),
                        .has_unregistered = !unregistered_.empty(),
                        .tick_ms = pace_.wanted_ms(),
                        .unfit = {unfit_.begin(), unfit_.end()},
                        .frames = node_->counters(),
                        .kept_requests = router_.kept()};
  status.frames.malformed_frames += malformed_notes_;
  for (auto at = replicas_.begin(); at != replicas_.end();
       at = replicas_.lower_bound({at->first.account + '\0', {}})) {
    status.accounts.push_back(at->first.account);
  }
  return status;
}

void Cluster::OnShardStatus(unsigned shard, const ShardStatus& status) {
  ShareMetaView();
  const std::optional<ShardStatus> before = team_.OnReport(shard, status);
  status_is_outdated_ |= !before || status.DiffersUrgently(*before);
  if (before) return;
  std::vector<ServerId> servers;
  servers.reserve(reachable_.size());
  for (const auto& [id, since] : reachable_) servers.push_back(id);
  team_.Post(shard, [run = run_, servers, statuses = statuses_, state = state_.Snapshot(),
                     catalogs = state_.catalogs(), view = view_](Cluster& other) {
    other.run_ = run;
    other.state_.UseCatalogs(catalogs);
    other.FollowMeta(state);
    other.FollowServers(servers);
    for (const auto& [id, one] : statuses) other.OnStatus(id, one);
    other.OnMetaView(view);
  });
}

void Cluster::Relay(unsigned shard, raft::RelayBatch&& batch) {
  if (team_.IsBehind(shard)) {
    // Nobody repeats what ends the rest of a group.
    std::erase_if(batch.messages, [](const raft::Message& one) {
      return one.plain.kind != raft::MessageKind::kWake;
    });
    std::erase_if(batch.servers, [](const auto& news) { return !news.wakes_groups; });
    batch.notes.clear();
    if (batch.groups.empty() && batch.messages.empty() && batch.servers.empty()) return;
  }
  team_.Post(shard, [batch = std::move(batch)](Cluster& other) mutable {
    other.node_->OnRelay(std::move(batch));
  });
}

}  // namespace martlet::jetstream
