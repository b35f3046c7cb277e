// Performs the actions of leaf::Remotes.
#pragma once

#include <memory>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "control/jobs/worker.h"
#include "control/peer/connector.h"
#include "delivery/shard_outbox.h"
#include "handover/fields.h"
#include "io/loop.h"
#include "leaf/remotes/remotes.h"
#include "monitor/snapshot.h"
#include "session/leaf/leaf_records.h"
#include "shard/shard.h"

namespace martlet::control {

/// Dials the remotes, hands their sockets to the shards, and carries events and actions between the
/// links and the deciders. The shards accept links themselves.
///
/// Ownership:  owns the deciders and the pending attempts; borrows the control shard's loop, timers
///             and outbox.
/// Thread:     the control shard's; credentials files are read on others.
/// Lifetime:   after Stop() until closed().
/// Bound:      one attempt for each remote, and an entry for each link.
class LeafPort {
 public:
  LeafPort(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
           delivery::ShardOutbox& outbox);

  /// REQUIRES: these options are the last that were sent to the shards.
  void Configure(const Options& options);
  /// Takes ownership of the event in the record.
  void OnEvent(const session::LeafEventRecord& record);
  /// Dials no more. The shards close the links.
  void Stop();
  bool closed() const;
  /// Call it at the end of a turn.
  void Reap();

  /// For an upgrade: dials no more. The shards hand the links over, or close them.
  void Suspend() { Stop(); }
  bool is_idle() const { return closed(); }
  void Export(handover::Writer& out) const { remotes_.Export(timers_.now(), out); }
  /// Before the first Configure(), which then dials all remotes without a link at once.
  void Import(handover::Reader& in, const Options& options) {
    remotes_.Import(in, options, timers_.now(), actions_);
  }
  /// After Import(), for each link that a shard has taken over.
  void Keep(const leaf::LinkUp& link, unsigned shard) {
    shards_[link.link] = shard;
    remotes_.Keep(link, timers_.now(), actions_);
  }

  std::vector<monitor::RemoteState> States() const;

 private:
  Connector::Handlers ConnectorHandlers();
  void Read(leaf::ReadCredentials action);
  void OnFilesRead(const io::Completion& done);
  void OnConnected(const cluster::Connect& action, base::UniqueFd fd);
  void OnTimer();
  void PerformAll();
  void Perform(leaf::Action& action);
  void TellStreams(const cluster::BarLeaders& action);

  shard::Shared& shared_;
  io::Loop& loop_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  leaf::Remotes remotes_;
  leaf::Actions actions_;
  absl::flat_hash_map<leaf::LinkId, unsigned> shards_;  // of the links
  // Also without remotes: when a reload adds one, there may be no descriptors left for these.
  Connector connector_;
  Worker<leaf::ReadCredentials, leaf::CredentialsRead> files_;
  bool is_clustered_ = false;
  bool stopping_ = false;
  io::Operation files_read_ = io::Operation::Bind<&LeafPort::OnFilesRead>(this);
  base::Timer timer_ = base::Timer::Bind<&LeafPort::OnTimer>(this);
};

}  // namespace martlet::control
