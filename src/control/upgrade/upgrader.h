// Upgrades in place, from the request to its result.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "base/timer_wheel.h"
#include "config/recorded_files.h"
#include "control/upgrade/handover.h"
#include "handover/next_binary.h"
#include "handover/program.h"
#include "ops/upgrade_request.h"
#include "shard/shard_handover.h"

namespace martlet::control {

class ControlShard;

/// One request runs at a time; others are refused meanwhile.
///
///   waits for a reload ──> check ──> hand-over ──exec──> reload, in the next binary ──> result
///                            └──> count, for a dry run ──────────────────────────────────┘
///
/// Ownership: its control shard's.
/// Thread:    the control shard's.
/// Source:    docs/internals/handover.md.
class Upgrader {
 public:
  /// For the check, and again for what it has to wait for.
  static constexpr uint64_t kCheckMs = 30'000;

  /// `files` are those of the running settings. `store_lock` is borrowed; -1: there is no store.
  Upgrader(ControlShard& control, handover::Program program, config::RecordedFiles files,
           int store_lock);
  ~Upgrader() {
    timer_.Disarm();
    heartbeat_.Disarm();
  }

  void OnRequest(ops::UpgradeRequest request);
  Handover& handover() { return handover_; }
  /// The server is asked to end with `signal`. That cancels an upgrade. Returns true if it is too
  /// late for that: the next binary gets the signal then.
  bool PassesOn(int signal);
  /// The running settings must stay those that the next binary has checked.
  bool holds_reloads() const { return phase_ == Phase::kChecking || phase_ == Phase::kHandingOver; }
  void SetFiles(config::RecordedFiles files) { files_ = std::move(files); }
  void OnReloadEnds(const absl::Status& result);
  const ops::UpgradeResults& results() const { return results_; }
  bool busy() const { return phase_ != Phase::kIdle; }
  bool Runs(ops::UpgradeRequest request) const { return busy() && request.id == request_.id; }
  const handover::Program& program() const { return program_; }
  /// After a dry run: that of the installed binary.
  const std::string& other_version() const { return other_version_; }

  // In the next binary.

  /// Restores the control shard, which is open and does not run yet. It touches no socket.
  /// `failure` says why this is the previous binary again; empty: it is not.
  void Import(handover::Reader& in, std::string failure);
  /// After that, and before any shard runs.
  void OnShardImported(unsigned shard, const shard::ShardHandover::Imported& imported);
  bool has_imported() const { return phase_ == Phase::kFinishing; }
  /// The control shard runs.
  void OnTakenOver();

 private:
  enum class Phase : uint8_t { kIdle, kWaiting, kChecking, kHandingOver, kFinishing };
  static constexpr uint64_t kPollMs = 2;
  static constexpr uint64_t kHeartbeatMs = 5000;

  void OnTimer();
  void OnHeartbeat();
  void BeginCheck();
  void OnChecked();
  void Pause();
  void Suspend();
  bool IsIdle() const;
  std::string DescribeStaying() const;
  void Finish(const absl::StatusOr<std::string>& result);

  // In upgrader_record.cpp, like Import().
  void ExportStart(handover::Writer& out) const;
  void ExportProcess(handover::Writer& out) const;
  void ExportControl(handover::Writer& out) const;
  [[noreturn]] void Execute(const std::vector<handover::Writer>& shards);
  [[noreturn]] void GiveUp(const absl::Status& why) const;

  ControlShard& control_;
  const handover::Program program_;
  config::RecordedFiles files_;
  const int store_lock_;
  Handover handover_;
  ops::UpgradeResults results_;
  Phase phase_ = Phase::kIdle;
  ops::UpgradeRequest request_;
  std::unique_ptr<handover::NextBinary> next_;
  uint64_t check_until_ms_ = 0;
  std::string other_version_;  // the next one, or after the exec the previous one
  bool is_paused_ = false;
  uint64_t frozen_ns_ = 0;
  int signal_ = 0;  // for the next binary
  std::string report_;
  std::string failure_;
  base::Timer timer_ = base::Timer::Bind<&Upgrader::OnTimer>(this);
  base::Timer heartbeat_ = base::Timer::Bind<&Upgrader::OnHeartbeat>(this);
};

}  // namespace martlet::control
