// The effects of a reload beyond the new settings.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "control/reload/reloader.h"
#include "delivery/shard_outbox.h"
#include "ops/pid_file.h"
#include "shard/shard.h"

namespace martlet::control {

/// Closes surplus connections, moves the pid file and the ports file, and logs what has changed.
///
/// Ownership:  owns the pid file.
/// Thread:     the control shard's.
class ReloadEffects {
 public:
  ReloadEffects(shard::Shared& shared, delivery::ShardOutbox& outbox, ops::PidFile pid_file,
                std::function<void(const std::string& directory)> move_ports_file)
      : shared_(shared),
        outbox_(outbox),
        pid_file_(std::move(pid_file)),
        move_ports_file_(std::move(move_ports_file)) {}

  /// REQUIRES: all shards have the new settings.
  void Perform(const Reloader::Next& next);
  const ops::PidFile& pid_file() const { return pid_file_; }

 private:
  void LogProxies(const config::Change& change) const;
  void MovePidFile(const std::string& path);
  void CloseSurplus(int64_t connections_max);

  shard::Shared& shared_;
  delivery::ShardOutbox& outbox_;
  ops::PidFile pid_file_;
  const std::function<void(const std::string&)> move_ports_file_;
};

}  // namespace martlet::control
