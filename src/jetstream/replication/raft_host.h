// Runs the Raft node of a stream shard.
#pragma once

#include <optional>
#include <string_view>

#include "base/fiber.h"
#include "jetstream/engine_context.h"
#include "jetstream/overlap_pace.h"
#include "raft/node.h"

namespace martlet::jetstream {

class Cluster;

/// Gives the node its way to other servers and shards, and writes its log on fibers.
///
/// Ownership: its cluster's.
/// Thread:    that of the engine.
class RaftHost final : private raft::Surroundings {
 public:
  RaftHost(Cluster& cluster, EngineContext& engine) : cluster_(cluster), engine_(engine) {}

  /// Makes a new node, which has not loaded its log.
  void Reset(const Membership& membership);
  raft::Node& node() { return *node_; }
  bool is_idle() const { return writer_.busy() + holder_.busy() + preparer_.busy() == 0; }

  /// Goes on with a write that the disk has answered.
  void ResumeWrite() {
    writer_.RunReady([] { return true; });
    holder_.RunReady([] { return true; });
    preparer_.RunReady([] { return true; });
  }
  /// Flushes the node and begins a write, if it has asked for that.
  void Work();
  void WantFlush() override;
  /// Lets a write go as far as it can.
  void Close();
  /// After the last checkpoints. It waits for the disk.
  void CloseLog();

 private:
  bool Send(raft::ServerId to, std::string_view frame, const base::SharedView& tail) override {
    return engine_.host.SendFrame(to, frame, tail);
  }
  void OnNote(raft::ServerId from, std::string_view bytes) override;
  void Relay(unsigned shard, raft::RelayBatch&& batch) override;
  void WantWrite() override {
    wants_write_ = true;
    engine_.host.WantWork();
  }
  void WantSyncSoon() override;

  void OnSyncTimer() { node_->SyncNow(); }
  void ReportFailure();

  Cluster& cluster_;
  EngineContext& engine_;
  std::optional<raft::Node> node_;
  base::FiberQueue written_;
  base::Fibers writer_{[this] { engine_.host.WantWork(); }};
  base::Fibers holder_{[this] { engine_.host.WantWork(); }};  // for raft::Node::WriteHeld()
  base::Fibers preparer_{[this] { engine_.host.WantWork(); }};
  bool wants_flush_ = false;
  bool wants_write_ = false;
  bool has_failed_ = false;
  OverlapPace pace_{engine_, [this] { WantFlush(); }};
  base::Timer sync_timer_ = base::Timer::Bind<&RaftHost::OnSyncTimer>(this);
};

}  // namespace martlet::jetstream
