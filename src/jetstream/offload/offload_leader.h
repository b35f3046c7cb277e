// Decides what goes into the bucket and what leaves it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/offload/manifest_keeper.h"
#include "jetstream/offload/object_deleter.h"

namespace martlet::jetstream {

/// Each Try...() returns whether it has begun a step.
///
/// Ownership: its StreamOffload's, for as long as one Stream runs.
class OffloadLeader final : public OffloadPart {
 public:
  OffloadLeader(Context& context, OffloadReader& reader)
      : OffloadPart(context), reader_(reader), steps_(context, reader) {}
  ~OffloadLeader() {
    reader_.set_may_be_outdated(false);
    reader_.set_reports_removed(false);
  }

  /// In each turn.
  void Work();
  void OnErased(uint64_t sequence) { steps_.OnErased(sequence); }
  /// Whether an object may still have that erased message. If so, it hurries the steps that are
  /// left. REQUIRES: the erasure is committed.
  bool AwaitsErasure(uint64_t sequence);
  /// The reports of the members so far no longer count.
  void RestartRecall() { recall_ = 0; }

  /// Why uploads or a recall stand still, or empty.
  std::string Error() const;
  /// The same for deletions.
  std::string CleanupError() const;
  const std::string& awaited_server() const { return awaited_server_; }
  bool is_attachable() const { return has_folder() && manifest_->is_attachable(); }

 private:
  bool has_folder() const { return !state().empty(); }
  void RemoveReturnedStubs();
  void Decide();
  std::string Obstacle() const;
  bool TryFollowRecall();
  bool TryEndRecall();
  bool TryCreateFolder();
  bool TryUseObjectKeys();
  bool TryForgetDeleted();
  /// A change of the objects, which the manifest then gets too.
  void Record(
      OffloadChange change, OffloadSteps::Then then = [] {});
  bool HasLostPartOf(const OffloadObject& object) const;
  /// REQUIRES: it is one of the state's.
  bool IsKeptForLoss(const OffloadObject& object) const;
  uint64_t FirstSequence() const;
  bool TryDrop();
  bool TryRecordFirstSequence();
  bool TryRecordRemovals();
  bool TryRewrite();
  bool TryUpload();
  std::vector<UploadRange> DueRanges();

  OffloadReader& reader_;
  OffloadSteps steps_;
  ObjectCheck check_{context_};
  ObjectDeleter deleter_{context_};
  // Each folder gets a new one.
  std::optional<ManifestKeeper> manifest_{std::in_place, context_, steps_, check_};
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
  uint64_t scanned_gaps_ = UINT64_MAX;   // the inner removals at the last look at all objects
  std::vector<uint64_t> to_rewrite_;     // first sequences
  std::vector<uint64_t> with_removals_;  // likewise; these are not recorded yet
  uint64_t first_sequence_at_ms_ = 0;
  uint64_t uploads_up_to_ = 0;  // the last sequence of the last upload
  bool is_uploading_ = false;
  bool has_rewritten_ = false;
};

}  // namespace martlet::jetstream
