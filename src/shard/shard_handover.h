// A shard's part in an upgrade.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "handover/fields.h"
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
  /// A step that waits is looked at so often.
  static constexpr int64_t kPollNs = 1'000'000;

  explicit ShardHandover(Shard& shard) : shard_(shard) {}

  /// Only notes the step, because a session may be in the middle of an operation.
  void OnRecord(const HandoverRecord& record);
  /// The shard has handled so many records.
  void CountRecords(size_t records) { records_ += records; }
  bool has_step() const { return step_.has_value(); }
  /// At the end of a turn, if it has a step. Does not return from kExport.
  void Continue();
  /// Timers must not fire: nothing may happen any more that no record has caused.
  bool is_frozen() const { return is_frozen_; }

  /// Before the first turn. It touches no socket and no file, so that the previous binary can still
  /// take the same record.
  void Import(handover::Reader& in);
  /// REQUIRES: all shards have imported, and there is no way back any more.
  void FinishImport();

 private:
  /// Returns whether the step is done.
  bool Perform(HandoverRecord& answer);
  void Count(HandoverRecord& answer, bool announces) const;
  bool CloseStreams(HandoverRecord& answer);
  bool CloseClients();
  std::vector<Connection*> Leaving() const;
  bool Freeze();
  void Export(handover::Writer& out);
  void ExportClients(handover::Writer& out);

  Shard& shard_;
  std::optional<HandoverStep> step_;
  uint64_t began_ms_ = 0;  // that step
  uint64_t next_look_ms_ = 0;
  uint64_t records_ = 0;  // other than those of the upgrade
  bool is_frozen_ = false;
};

}  // namespace martlet::shard
