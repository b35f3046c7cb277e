// The health of a member's disk.
#pragma once

#include "jetstream/engine_context.h"

namespace martlet::jetstream {

class Cluster;

/// Notices a disk that hangs or is nearly full, so that other servers can lead.
///
/// Ownership: its cluster's.
/// Thread:    that of the engine.
class DiskWatch {
 public:
  DiskWatch(Cluster& cluster, EngineContext& engine) : cluster_(cluster), engine_(engine) {}

  /// The Raft node notices that only while it writes.
  bool hangs() const { return hangs_; }
  bool is_full() const { return is_full_; }
  void CheckHang();
  void CheckRoom();

 private:
  Cluster& cluster_;
  EngineContext& engine_;
  bool hangs_ = false;
  bool is_full_ = false;
  bool checks_room_ = false;
};

}  // namespace martlet::jetstream
