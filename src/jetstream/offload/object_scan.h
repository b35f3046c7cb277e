// Reads a whole object. Calls block.
#pragma once

#include <vector>

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "bucket/bucket.h"
#include "jetstream/offload/offload_state.h"
#include "store/record.h"
#include "store/sequence_ranges.h"

namespace martlet::jetstream {

/// Visits its messages in order, and holds about a megabyte. kDataLoss: it is damaged.
absl::Status ScanObject(bucket::Bucket& bucket, const OffloadFolder& folder,
                        const OffloadObject& object,
                        absl::FunctionRef<void(const store::StoredMessage&)> visit);

/// The part of its range for which no removal is recorded.
absl::StatusOr<std::vector<store::SequenceRange>> ReadRangesLeft(bucket::Bucket& bucket,
                                                                 const OffloadFolder& folder,
                                                                 const OffloadObject& object);

}  // namespace martlet::jetstream
