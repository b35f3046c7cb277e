// Which messages to upload, and which objects to drop or write anew. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <absl/functional/function_ref.h>

#include "jetstream/offload/offload_state.h"
#include "store/log_blocks.h"
#include "store/sequence_ranges.h"

namespace martlet::jetstream {

struct UploadRange {
  uint64_t first = 0;
  uint64_t last = 0;
  friend bool operator==(const UploadRange&, const UploadRange&) = default;
};

struct UploadLimits {
  uint64_t least_bytes = 0;  // of an object
  uint64_t most_bytes = 0;
  size_t objects = 0;

  /// The least size grows with the `listed` objects, so that a slow stream's list stays short.
  static UploadLimits Of(size_t block_bytes, size_t listed, size_t memory_bytes,
                         size_t objects_max);
};

/// The next objects behind `up_to`. Each ends with a block whose last message `is_old`.
std::vector<UploadRange> PlanUploads(const store::LogBlocks& blocks, uint64_t up_to,
                                     const UploadLimits& limits,
                                     absl::FunctionRef<bool(uint64_t sequence)> is_old);

/// How many of its messages the log still has.
uint64_t MessagesLeft(const store::LogBlocks& blocks, const OffloadObject& object);
std::vector<store::SequenceRange> RangesLeft(const store::LogBlocks& blocks,
                                             const OffloadObject& object);
/// Whether a file has stubs of its range, which a crash could bring back if they are removed.
bool HasStubsOf(const store::LogBlocks& blocks, const OffloadObject& object);

/// A file of stubs that a start has to write from the objects, without recorded removals.
struct RebuiltBlock {
  uint64_t first = 0;  // its name
  uint64_t last = 0;
  std::vector<store::SequenceRange> intact = {};  // the log has them
  std::vector<store::SequenceRange> lost = {};
};

/// `lost` are the sequences that a load has reported, in order.
std::vector<RebuiltBlock> PlanRebuild(const store::LogBlocks& blocks, const OffloadState& state,
                                      const std::vector<store::SequenceRange>& lost);
/// For a log that cannot tell a loss from a removal: the gaps in the objects of which it has fewer
/// messages than are recorded.
std::vector<store::SequenceRange> UnexplainedGaps(const store::LogBlocks& blocks,
                                                  const OffloadState& state);

/// The ranges of the objects of which the log has more than is recorded, because it has lost marks
/// of removals.
std::vector<store::SequenceRange> RangesWithRemoved(const store::LogBlocks& blocks,
                                                    const OffloadState& state);

}  // namespace martlet::jetstream
