// JetStream on a stream shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/timer_wheel.h"
#include "cluster/events.h"
#include "io/loop.h"
#include "jetstream/engine/engine.h"
#include "jetstream/host.h"
#include "session/account_lookup.h"
#include "session/system/service.h"
#include "shard/control_messages.h"
#include "shard/stream/disk_requests.h"
#include "shard/stream/drop_report.h"
#include "shard/stream/engine_accounts.h"
#include "shard/stream/fence_port.h"
#include "shard/stream/frame_port.h"
#include "shard/stream/held_responses.h"
#include "shard/stream/member_files.h"
#include "shard/stream/raft_peers.h"
#include "shard/stream/stream_handover.h"
#include "shard/stream/stream_interest.h"
#include "shard/stream/subscription_numbers.h"
#include "store/disk.h"
#include "subject/ack_mark.h"

namespace martlet::shard {

/// Gives a stream shard its share of the directory in which JetStream keeps its files.
using OpenDisk = std::function<std::unique_ptr<store::Disk>(store::FileIo& io)>;

/// What marks the acks of this cluster's consumers; 0 without gateways.
subject::AckMark OwnAckMark(const session::ShardContext& context);

/// Connects an engine to the index, the delivery, the loop and the timers of a shard of its own,
/// which has no clients. So whatever streams do, and however long a disk takes, clients of
/// other shards do not wait for it.
///
/// Thread: its shard's.
class StreamPort final : public session::Service, private jetstream::Host {
 public:
  /// `first_shard` is the first of the stream shards. `lanes` and `wake` are as for a FramePort.
  /// REQUIRES for the destructor: Close() is true.
  StreamPort(Shard& shard, DropReport& drops, const OpenDisk& open_disk,
             jetstream::Directory& directory, unsigned first_shard, std::span<FrameLanes> lanes,
             std::function<void(unsigned shard)> wake);

  /// What an operator has said about this start. Before all else.
  void SetOwnership(const cluster::Ownership& ownership) { ownership_ = ownership; }
  /// Returns when its streams of earlier runs are loaded. It joins the cluster of `record`, if any.
  /// After an upgrade it returns at once, and they are loaded in later turns. After a start in a
  /// cluster, their messages wait until the mesh says whether the store may be served.
  void Open(const cluster::StoreRecord& record = {});
  /// One of the mesh's actions for JetStream.
  void Perform(const cluster::Action& action);
  /// Lame duck mode begins.
  void HandOver();
  /// Applies the limits of a reload.
  void OnSettings(const Options& before);
  /// The context has these new versions.
  void OnAccountsChanged(const accounts::Changes& changes);
  void OnAccountLookedUp(const session::AccountLookup& lookup) { accounts_.OnLookedUp(lookup); }
  /// Takes a StreamInterestRecord.
  void OnInterestChanged(std::span<const char> record) {
    interest_.OnRecord(record, engine_.get());
  }
  /// Notifies the clients that wait for messages of the shutdown.
  void Stop();
  /// Whether the control shard should not hear yet that a reload or Stop() is done. It waits for no
  /// more than a second, or five while leaders hand over.
  bool holds_control() const {
    return control_timer_.armed() && !handover_.holds() &&
           (!engine_->is_settled() || (is_stopping_ && !held_responses_.empty()));
  }
  /// After Stop(), until it returns true: whether no stream shard holds the control shard.
  bool AgreesToStop();
  /// About the bytes that the stored messages of the whole server take in memory.
  int64_t MessageMemory() const;
  /// Begins to close all files. Returns whether that has ended.
  bool Close();
  /// Answers a piece of the kind kStreams, in a later turn.
  void Answer(const SnapshotRecord& record);
  /// Another stream shard has left a call in the directory.
  void OnCall() { Service::WantWork(); }
  void OnFence(const delivery::RouteFenceRecord& record);
  /// In each turn.
  void RunCompletions() {
    requests_.RunCompletions();
    if (!is_clustered_) TakeCalls();  // of the threads for a bucket
  }
  /// False while the streams are far behind with a disk that works, which pauses all who send to
  /// this shard. If the disk hangs, what cannot be paused is dropped instead.
  bool takes_input();

  StreamHandover& handover() { return handover_; }

  /// Whether it must hear the control shard also while it takes no other input.
  bool reads_control() const { return is_clustered_ || handover_.holds(); }
  /// Or calls of other stream shards, which carry frames too.
  bool has_frames() const { return frames_.HasWork() || has_calls(); }
  /// In each turn, also while it takes no other input.
  void TakeFrames();
  RaftPeers& peers() { return peers_; }
  void PublishFrames() { frames_.Publish(); }

  void OnMessage(const delivery::Subscription& subscription, const delivery::Message& message,
                 const delivery::Source& source) override;
  bool Try(const delivery::Subscription& subscription, const delivery::Message& message,
           const delivery::Source& source,
           const std::function<void(proto::StreamTrial)>& done) override;
  void Work() override;

 private:
  friend StreamHandover;

  static constexpr uint64_t kControlTimeoutMs = 1000;
  static constexpr uint64_t kTransfersTimeoutMs = 5000;

  uint64_t Subscribe(subject::AccountId account, std::string_view subject) override;
  uint64_t SubscribeInGroup(subject::AccountId account, std::string_view subject) override;
  uint64_t SubscribeForTransfer(subject::AccountId account, std::string_view subject,
                                bool is_for_hubs) override;
  uint64_t SubscribeAsClient(subject::AccountId account, std::string_view subject) override;
  std::shared_ptr<void> Mark(subject::AccountId account, std::string_view subject,
                             std::string_view group) override;
  size_t CountServers() override;
  bool HadSubscribed(subject::AccountId account, std::string_view subject) override {
    return handover_.HasPlaceholder(account, subject);
  }
  bool SendToCluster(std::string_view cluster, const jetstream::Outgoing& message) override;
  bool ServesStreams() override { return serves_; }
  bool WantAccount(const std::string& name, bool has_streams) override {
    return accounts_.Want(name, has_streams);
  }
  void Unsubscribe(uint64_t subscription) override;
  bool Publish(const jetstream::Outgoing& message) override;
  jetstream::Interest& interest() override { return interest_; }
  bool IsCongested() override { return context_.outbox.blocked(); }
  const base::MemoryGuard& Memory() override { return context_.outbox.interconnect().memory(); }
  void AwaitClusters(subject::AccountId account, const std::function<void()>& done) override;
  uint64_t FenceRoutes() override { return fences_.FenceRoutes(); }
  std::weak_ptr<void> FenceGateways(subject::AccountId account,
                                    const std::vector<std::string_view>& subjects) override {
    return fences_.FenceGateways(interest_.GatewaysTo(account, subjects));
  }
  bool HasPassed(uint64_t fence) override { return fences_.routes().AllPassed(fence); }
  uint64_t SyncMicroseconds() override { return requests_.sync_us(); }
  bool IsSyncBound() override { return requests_.is_bottleneck(); }
  bool IsDiskHung() override { return requests_.is_hung(); }
  void WantWork() override { Service::WantWork(); }
  void WakeShard(unsigned shard) override;
  void Pause(const jetstream::Sender& sender) override;
  void Resume(const jetstream::Sender& sender) override;
  void Report(base::LogLevel level, const std::string& line) override;
  void CountLostPublishes(uint64_t count) override { context_.stats.lost_with_leaders.Add(count); }
  int64_t Now() override;
  uint64_t SteadyMs() override;
  void WakeFromThread() override { requests_.WakeLoop(); }
  bool SendFrame(uint64_t server, std::string_view frame, const base::SharedView& tail) override;
  void SetConnected(uint64_t server, bool is_connected) override;
  std::string WantCluster() override;
  void OnFounded() override;

  /// Also makes the engine, if there is none. It does not load.
  void StartEngine(const cluster::StoreRecord& record);
  void Serve(const cluster::StoreRecord& record);
  void StopServing();
  void TakeCalls();
  bool is_member() const { return membership_.cluster != 0 && engine_ != nullptr; }
  bool engine_works() const {
    return engine_ != nullptr && !handover_.awaits_engine() && !awaits_mesh_;
  }
  bool has_calls() const { return engine_works() && directory_.WaitingCalls(stream_shard()) > 0; }
  unsigned stream_shard() const { return context_.shard - first_shard_; }
  bool takes_frames() const { return is_member() && !is_muted_ && !handover_.awaits_engine(); }
  void OnFrame(std::string_view frame);
  void OnCongested(uint64_t server);
  void Place(const cluster::PlaceStreams& place);
  void SetRoutes(const cluster::StreamRoutes& routes);
  bool Hears(const delivery::Source& source) const;
  void Tell(cluster::Event event);
  void TellCluster();
  void OnControlTimeout();

  EngineAccounts accounts_{context_};
  StreamInterest interest_{context_};
  // Of SubscribeAsClient(), by number.
  std::map<uint64_t, std::pair<subject::AccountId, std::string>> as_client_;
  HeldResponses held_responses_{context_, *this};
  FencePort fences_{context_, *this};
  SubscriptionNumbers numbers_;
  const unsigned first_shard_;
  DropReport& drops_;
  jetstream::Directory& directory_;
  DiskRequests requests_;
  const std::unique_ptr<store::Disk> disk_;
  const bool is_clustered_;
  MemberFiles files_;
  const std::function<void(unsigned shard)> wake_;
  FramePort frames_;
  RaftPeers peers_;
  cluster::Ownership ownership_;
  cluster::StoreRecord membership_;  // once the engine has joined
  cluster::StreamRoutes routes_;
  bool knows_routes_ = false;         // the control shard has sent them
  std::vector<std::string> cut_off_;  // also while there is no engine
  bool is_leaving_ = false;           // in lame duck mode
  bool is_stopping_ = false;
  bool may_stop_ = false;     // as the other stream shards know
  bool awaits_mesh_ = false;  // the engine takes messages, but has no turns
  bool is_muted_ = false;     // the store may be a copy, so nothing reaches or leaves the engine
  uint64_t transfers_end_ms_ = 0;
  base::Timer control_timer_ = base::Timer::Bind<&StreamPort::OnControlTimeout>(this);
  // It only ends the shard's sleep.
  base::Timer full_timer_ = base::Timer::Bind<&StreamPort::OnCall>(this);
  StreamHandover handover_{*this};
  bool serves_ = false;                        // JetStream runs on this server
  std::unique_ptr<jetstream::Engine> engine_;  // null: it never has, or an upgrade replaces it
};

}  // namespace martlet::shard
