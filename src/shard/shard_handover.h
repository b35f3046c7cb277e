// A shard's part in an upgrade.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unistd.h>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "handover/fields.h"
#include "leaf/events.h"
#include "shard/handover_record.h"

namespace martlet::shard {

class Connection;
class Shard;

/// Performs the steps that the control shard asks for, and in the next binary restores the shard.
///
/// Thread: its shard's.
class ShardHandover {
 public:
  /// For connections that cannot stay to take their last output.
  static constexpr uint64_t kFlushMs = 1000;
  /// For the kernel to answer a cancellation. Then the step goes on without that connection.
  static constexpr uint64_t kKernelMs = 5000;
  /// A step that waits is looked at so often.
  static constexpr int64_t kPollNs = 1'000'000;

  /// What other threads must know of an import before they run.
  struct Imported {
    std::vector<leaf::LinkUp> links;
    bool has_routes = false;
  };

  explicit ShardHandover(Shard& shard) : shard_(shard) {}

  /// Only notes the step, because a session may be in the middle of an operation.
  void OnRecord(const HandoverRecord& record);
  /// The shard has handled so many records.
  void CountRecords(size_t records) { records_ += records; }
  bool has_work() const { return step_.has_value() || !held_.empty(); }
  /// At the end of a turn, if it has work. Does not return from kExport.
  void Continue();
  /// Those of the binary that was checked last.
  handover::Features features() const { return features_; }
  /// Timers must not fire: nothing may happen any more that no record has caused.
  bool is_frozen() const { return is_frozen_; }

  /// Before the first turn. It touches no socket and no file, so that the previous binary can still
  /// take the same record.
  Imported Import(handover::Reader& in);
  /// During the import: this socket's state is unusable, so it is closed after the commit.
  void LeaveOut(int fd) {
    if (fd > STDERR_FILENO) unusable_.insert(fd);
  }
  /// REQUIRES: all shards have imported, and there is no way back any more.
  void FinishImport();

 private:
  /// Returns whether the step is done.
  bool Perform(HandoverRecord& answer);
  void Count(HandoverRecord& answer, bool announces) const;
  bool CloseStreams(HandoverRecord& answer);
  bool CloseClients();
  bool ClosePeers();
  std::vector<Connection*> Leaving() const;
  bool Shrink();
  bool Prepare();
  void ReleaseHeld();
  template <class Each>
  void TakeSlice(std::vector<uint64_t>& clients, Each each);
  bool Freeze();
  /// Whether the step has waited for the same number of connections for kKernelMs.
  bool IsStalled(size_t awaited);
  void CloseUnusable();
  void Export(handover::Writer& out);
  /// Returns the descriptors that are kept open already.
  absl::flat_hash_set<int> ExportClients(handover::Writer& out);
  void ImportClients(handover::Reader& in);
  std::vector<leaf::LinkUp> FinishLinks(handover::Reader& in);

  Shard& shard_;
  std::optional<HandoverStep> step_;
  handover::Features features_ = 0;
  // Clients by id, because they may close meanwhile.
  std::vector<uint64_t> unprepared_;
  std::vector<uint64_t> held_;  // since the import
  uint64_t began_ms_ = 0;       // that step
  uint64_t next_look_ms_ = 0;
  size_t awaited_ = 0;
  uint64_t progress_ms_ = 0;  // when that has last changed, in running time
  absl::flat_hash_set<int> unusable_;
  uint64_t records_ = 0;  // other than those of the upgrade
  bool has_shrunk_ = false;
  bool is_frozen_ = false;
};

}  // namespace martlet::shard
