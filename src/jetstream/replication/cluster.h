// JetStream's part in a cluster with replicated streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/fiber.h"
#include "base/timer_wheel.h"
#include "jetstream/engine_context.h"
#include "jetstream/replication/copy_slots.h"
#include "jetstream/replication/meta_group.h"
#include "jetstream/replication/meta_leader.h"
#include "jetstream/replication/meta_rescue.h"
#include "jetstream/replication/new_replicas.h"
#include "jetstream/replication/notes.h"
#include "jetstream/replication/questions.h"
#include "jetstream/replication/request_router.h"
#include "jetstream/replication/shard_team.h"
#include "jetstream/replication/tick_pace.h"
#include "raft/node.h"

namespace martlet::jetstream {

class Replica;

/// Runs the Raft node of a stream shard, knows which servers are there, and carries notes between
/// the parts of replication on this server and on the others. See ShardTeam for the other shards.
///
/// Ownership: the engine's. It outlives the replicas.
/// Thread:    that of the engine.
class Cluster final : private raft::Surroundings {
 public:
  Cluster(EngineContext& engine, const Membership& membership);
  ~Cluster() override;

  EngineContext& engine() const { return engine_; }
  ServerId self() const { return membership_.server; }
  /// Another one after each start, which tells the others that its replicas in memory are gone.
  uint64_t run() const { return run_; }
  /// After an upgrade they are not. Before the first Work().
  void ContinueRun(uint64_t run) { run_ = run; }
  uint64_t uptime_ms() const { return uptime_ms_; }
  /// The longest that this server or a connected one wants.
  uint64_t TickMs() const;
  /// Of groups with other voters, since the start.
  uint64_t elections_won() const { return elections_won_; }
  raft::Node& node() { return *node_; }
  MetaState& state() { return state_; }
  NewReplicas& new_replicas() { return new_replicas_; }
  RequestRouter& router() { return router_; }
  const ShardTeam& team() const { return team_; }
  /// Whether that stream belongs to this shard.
  bool Owns(const StreamKey& key) const { return ShardOf(key) == engine_.shard; }
  /// Whether it has started, and knows what the first shard does.
  bool is_ready() const { return is_started_ && (team_.is_first() || view_.group != 0); }
  MetaView meta_view() const;
  /// See MetaGroup::Confirm(). The state is then as late as the confirmation.
  bool ConfirmMeta();
  bool PredatesMetaLeader(const Sender& sender) const;
  Placer MakePlacer() const;

  // Only on the first shard.
  MetaGroup& meta() { return meta_.value().group; }
  MetaLeader& meta_leader() { return meta_.value().leader; }
  MetaRescue& meta_rescue() { return meta_.value().rescue; }
  Questions& questions() { return meta_.value().questions; }
  /// Of all shards. REQUIRES: it is started.
  ShardStatus ServerStatus() const { return team_.Sum(OwnStatus()); }
  void OnShardStatus(unsigned shard, const ShardStatus& status);

  // For the engine.
  /// Reads the log and the meta state, and waits for the disk. After a failure it tries again
  /// itself.
  void Start();
  bool is_started() const { return is_started_; }
  /// The streams of earlier runs are loaded.
  void OnLoaded();
  void SetServers(const std::vector<ServerId>& servers);
  void OnFrame(std::string_view frame);
  /// Before and after the turns.
  void Work();
  void OnSettings();
  void OnAccountChanged(const std::string& account);
  /// False: it may lead again.
  void HandOver(bool on);
  bool hands_over() const { return hands_over_; }
  /// Whether it leads no group that another server could.
  bool has_handed_over() const;
  /// Ends all waits; the engine closes.
  void Close();
  /// After the last checkpoints. The last shard leaves a store that 0.1.0 can open. It waits for
  /// the disk.
  void CloseLog();
  /// The node notices that only while it writes.
  bool disk_hangs() const { return disk_hangs_; }
  bool is_idle() const { return writer_.busy() == 0; }

  // The servers.
  bool IsOnline(ServerId server) const;
  /// With this one.
  std::vector<ServerId> OnlineServers() const;
  /// Those that a route has come up to within the last seconds.
  std::vector<ServerId> Newcomers() const;
  /// Null if it was not heard of.
  const note::Status* StatusOf(ServerId server) const;
  /// As far as it has told; `group` may be 0.
  bool CanLead(ServerId server, GroupId group) const;
  note::AccountUsage OwnUsage(const std::string& account) const;

  /// Also to this server, in a later Work().
  void Send(ServerId to, Note note);
  void SendToMetaLeader(Note note);
  /// To all replicas of the origin.
  void SendFetch(note::Fetch fetch);
  /// An error, unless it was the last one about that stream.
  void ReportOnce(const StreamKey& key, const std::string& line);

  // The replicas on this server.
  const std::map<StreamKey, Replica*>& replicas() const { return replicas_; }
  Replica* Find(const StreamKey& key) const;
  void Add(Replica& replica);
  void Remove(Replica& replica);
  void OnLeaderChanged(const Replica& replica);
  void SetFit(GroupId group, bool is_fit);
  /// A small copy takes one piece of CopyPace::kSmallBytes.
  CopySlots& copy_slots(bool large) { return large ? large_copies_ : small_copies_; }
  /// Arranges for SyncReplica(): at once, or with `later` within half a second.
  void WantSync(const StreamKey& key, bool later = false);
  /// The same for a stream that is no replica yet.
  void WantRegistration(const StreamKey& key);
  /// On the first shard, also for the others.
  void SyncAll();

  // For the meta group.
  void WantMetaWork();
  /// Whether it is current, or was a moment ago. Each change reaches a follower a little late.
  bool keeps_up_with_meta() const { return meta_view().is_current || ticks_ < current_until_tick_; }
  /// Of the requests that the router keeps.
  void WantRetry();
  void ApplyMeta(MetaChange change);
  void OnMetaLeader();

 private:
  struct Dispatcher;
  struct Destination;
  struct MetaParts {
    explicit MetaParts(Cluster& cluster)
        : group(cluster), leader(cluster), rescue(cluster), questions(cluster) {}

    MetaGroup group;
    MetaLeader leader;
    MetaRescue rescue;
    Questions questions;
  };

  bool Send(ServerId to, std::string_view frame) override {
    return engine_.host.SendFrame(to, frame);
  }
  void OnNote(ServerId from, std::string_view bytes) override;
  void Relay(unsigned shard, raft::RelayBatch&& batch) override;
  void WantFlush() override;
  void WantWrite() override {
    wants_write_ = true;
    engine_.host.WantWork();
  }

  unsigned ShardOf(const StreamKey& key) const {
    return engine_.directory.ShardOf(key.account, key.name);
  }
  void OnTick();
  void ArmTick();
  void WatchDisk();
  void CheckDiskRoom();
  void Dispatch(ServerId from, Note note);
  void DispatchOwnNotes();
  void WorkOnMeta();
  void Sync(Strand& strand);
  void SyncWaiting();
  void OnFirstStarted();
  void ShareMetaView();
  void OnMetaView(const MetaView& view);
  void FollowMeta(const MetaDelta& delta);
  void FollowServers(const std::vector<ServerId>& servers);
  void UpdateServers();
  ShardStatus OwnStatus() const;
  void SendStatus();
  void OnStatus(ServerId from, note::Status status);
  void CountRemoteUsage();

  EngineContext& engine_;
  const Membership membership_;
  uint64_t run_;
  std::optional<raft::Node> node_;
  base::FiberQueue written_;
  bool is_writing_ = false;
  base::Fibers writer_{[this] { engine_.host.WantWork(); }};
  ShardTeam team_{engine_};
  MetaState state_;
  std::optional<MetaParts> meta_;
  MetaView view_;  // on the first shard: what it has shared
  uint64_t meta_fence_ = 0;
  NewReplicas new_replicas_{*this};
  RequestRouter router_{*this};
  std::vector<std::unique_ptr<Inlet>> system_inlets_;
  base::Timer tick_timer_ = base::Timer::Bind<&Cluster::OnTick>(this);
  uint64_t ticks_ = 0;
  uint64_t uptime_ms_ = 0;
  uint64_t current_until_tick_ = 0;
  uint64_t tick_due_ms_ = UINT64_MAX;
  TickPace pace_;
  uint64_t elections_won_ = 0;
  bool disk_hangs_ = false;
  bool disk_is_full_ = false;
  bool checks_disk_room_ = false;
  bool is_started_ = false;
  bool has_tried_again_ = false;
  bool wants_flush_ = false;
  bool wants_write_ = false;
  bool wants_retry_ = false;
  bool has_meta_work_ = false;
  bool was_current_ = false;
  bool hands_over_ = false;

  std::map<ServerId, uint64_t> reachable_;  // since when
  std::map<ServerId, note::Status> statuses_;
  bool status_is_outdated_ = true;
  std::set<std::string> remotely_used_;  // accounts
  std::vector<Note> own_notes_;
  uint64_t malformed_notes_ = 0;

  std::map<StreamKey, Replica*> replicas_;
  std::set<const Replica*> leading_;  // groups with other voters
  std::set<GroupId> unfit_;
  std::set<StreamKey> syncing_;       // a call is posted
  std::set<StreamKey> unsynced_;      // to be tried again
  std::set<StreamKey> unregistered_;  // some of these two
  std::map<StreamKey, std::string> reported_;
  CopySlots small_copies_{128};
  CopySlots large_copies_{4};
};

}  // namespace martlet::jetstream
