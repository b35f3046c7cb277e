// Brings the list of an outdated store up to date, as far as its objects have left the bucket.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "jetstream/offload/manifest_format.h"
#include "jetstream/offload/offload_steps.h"
#include "store/sequence_ranges.h"

namespace martlet::jetstream {

/// Where the owner has written an object anew, the store reads the new one. Where the owner has
/// deleted messages, the store removes their stubs. An object that still exists stays in use.
///
/// Ownership: that of a ManifestKeeper.
class ManifestFollower final : public OffloadPart {
 public:
  ManifestFollower(Context& context, OffloadSteps& steps) : OffloadPart(context), steps_(steps) {}

  bool is_idle() const { return updates_.empty(); }
  /// The actions of one step, which has begun. The last step calls `on_end`.
  void Step(const ManifestHead& head, const FolderSecrets& secrets,
            const OffloadSteps::Then& on_end);
  /// After the last step: whether the store has each object of the manifest.
  bool has_all() const { return has_all_; }
  void Reset() { updates_.clear(); }

 private:
  struct Update {
    OffloadObject row;
    std::optional<OffloadObject> successor;
    /// The messages that stay. Nothing: the successor has yet to be read.
    std::optional<std::vector<store::SequenceRange>> kept;
  };

  /// `manifest` is null unless it descends from this store's.
  void Plan(const OffloadSteps::Names& names, const std::vector<OffloadObject>* manifest);
  void ReadSuccessor();
  /// False: some are left for the next step.
  bool RemoveGone(Update& update, size_t& budget);

  OffloadSteps& steps_;
  std::deque<Update> updates_;
  uint64_t removed_up_to_ = 0;
  bool has_all_ = false;
};

}  // namespace martlet::jetstream
