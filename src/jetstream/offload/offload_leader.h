// Decides what goes into the bucket and what leaves it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "jetstream/offload/folder_keeper.h"

namespace martlet::jetstream {

/// Each Try...() returns whether it has begun a step.
///
/// Ownership: its StreamOffload's, for as long as one Stream runs.
class OffloadLeader final : public OffloadPart {
 public:
  OffloadLeader(Context& context, OffloadReader& reader)
      : OffloadPart(context), steps_(context, reader) {}

  /// In each turn.
  void Work();
  void OnErased(uint64_t sequence) { steps_.OnErased(sequence); }
  /// The reports of the members so far no longer count.
  void RestartRecall() { recall_ = 0; }

  /// Why uploads or a recall stand still, or empty.
  std::string Error() const;
  /// The same for deletions.
  std::string CleanupError() const;
  const std::string& awaited_server() const { return awaited_server_; }

 private:
  void Decide();
  std::string Obstacle() const;
  bool TryFollowRecall();
  bool TryEndRecall();
  bool TryDrop();
  bool TryRewrite();
  bool TryUpload();
  std::vector<UploadRange> DueRanges();

  OffloadSteps steps_;
  FolderKeeper keeper_{context_, steps_};
  OffloadRetry record_retry_;
  OffloadRetry recall_retry_;
  OffloadRetry rewrite_retry_;
  OffloadRetry upload_retry_;
  std::string obstacle_;
  std::string awaited_server_;  // in a recall
  uint64_t recall_ = 0;         // that this leader has begun
  uint64_t decides_at_ms_ = 0;
  uint64_t scans_from_ms_ = 0;
  uint64_t gathers_until_ms_ = 0;
  uint64_t recall_check_at_ms_ = 0;
  uint64_t scanned_gaps_ = UINT64_MAX;  // those of the log at the last look at all objects
  std::vector<uint64_t> to_rewrite_;    // first sequences
  bool is_uploading_ = false;
  bool has_rewritten_ = false;
};

}  // namespace martlet::jetstream
