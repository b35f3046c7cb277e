// JetStream on its shard.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "cluster/events.h"
#include "io/durable_writer.h"
#include "jetstream/engine.h"
#include "jetstream/host.h"
#include "monitor/snapshot.h"
#include "session/service.h"
#include "store/file_disk.h"

namespace martlet::shard {

/// Fills in the defaults: three quarters of the available space as limits, and `nats` among the
/// temporary files as the directory. The store's own files count as available, or the limit would
/// fall with each restart.
JetStreamOptions Complete(JetStreamOptions options);

/// Opens the directory and replays the journal that a crash has left.
absl::StatusOr<std::unique_ptr<store::FileDisk>> OpenStore(const std::string& store_dir,
                                                           base::Log& log);

/// Reads from the directory whether this server or another one in the cluster has streams.
absl::StatusOr<cluster::StreamsAtStart> ReadStreamsAtStart(store::Disk& disk,
                                                           const std::string& store_dir);

/// Connects the engine to the index, the delivery and the timers of a shard of its own, which has
/// no connections. So whatever streams do, and however long a disk takes, clients of other shards
/// do not wait for it.
///
/// Thread: its shard's.
class StreamPort final : public session::Service, private jetstream::Host {
 public:
  StreamPort(session::ShardContext& context, store::FileDisk& disk);
  ~StreamPort() override;

  /// Returns when all streams of earlier runs are loaded.
  void Open();
  /// The cluster has decided where streams are to be.
  void Place(const cluster::PlaceStreams& place);
  /// Applies the accounts and limits of a reload.
  void OnSettings(const Options& before);
  /// Takes a StreamInterestRecord.
  void OnInterestChanged(std::span<const char> record);
  /// Notifies the clients that wait for messages of the shutdown.
  void Stop() {
    if (engine_ != nullptr) engine_->Stop();
  }

  /// Answers a piece of the kind kStreams.
  void Answer(monitor::Piece& piece) const;

  void OnMessage(const delivery::Subscription& subscription,
                 const delivery::Message& message) override;
  void Work() override;

 private:
  uint64_t Subscribe(subject::AccountId account, std::string_view subject) override;
  void Unsubscribe(uint64_t subscription) override;
  bool Publish(const jetstream::Outgoing& message) override;
  bool IsWanted(subject::AccountId account, std::string_view subject, jetstream::Audience audience,
                std::string_view group) override;
  bool IsCongested() override { return context_.outbox.blocked(); }
  void WantWork() override { Service::WantWork(); }
  void Report(base::LogLevel level, const std::string& line) override;
  int64_t Now() override;

  int64_t WriteJournal(int fd, uint64_t offset, std::string_view bytes);
  void OnDiskStall(bool stalled);
  void SetAccounts();
  void OnStatsTimer();
  void TellCluster();

  uint64_t subscriptions_made_ = 0;
  absl::flat_hash_map<uint64_t, delivery::Subscription*> subscriptions_;
  absl::flat_hash_map<const delivery::Subscription*, uint64_t> numbers_;
  base::Timer stats_timer_ = base::Timer::Bind<&StreamPort::OnStatsTimer>(this);
  store::FileDisk& disk_;
  std::unique_ptr<io::DurableWriter> writer_;  // from the journal's first write on
  bool told_streams_ = false;                  // the cluster knows that there are some
  std::unique_ptr<jetstream::Engine> engine_;  // null: JetStream does not run here
};

}  // namespace martlet::shard
