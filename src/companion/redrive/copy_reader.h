// Reads the messages of a dead-letter stream in order.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/redrive/api.h"
#include "companion/redrive/dead_letter.h"

namespace martlet::redrive {

/// Asks the leader with STREAM.MSG.GET. A direct get would add headers with the names that a copy
/// has, and may come from a replica that still has deleted copies. A work queue allows no second
/// consumer.
///
/// Each request is for the first match at or after a sequence, so the answers for consecutive
/// sequences leave out no match. They repeat where matches are rare, and then fewer are asked for.
class CopyReader {
 public:
  static constexpr size_t kWindowMax = 256;
  static constexpr size_t kBatchBytesMax = size_t{4} << 20;

  /// `api` is borrowed. `request` is the subject to ask on, and `last` the last sequence to read.
  /// An answer beyond max_payload closes a leaf link for all its users, so with `is_over_link` an
  /// unanswered request is not repeated.
  CopyReader(Api& api, std::string request, bool is_over_link, const std::string& filter,
             uint64_t first, uint64_t last);

  /// The next copies, at most `count` and about kBatchBytesMax. None: all are read. An error
  /// comes after the copies that were read before it.
  absl::StatusOr<std::vector<Copy>> Next(size_t count);

 private:
  absl::Status ReadAhead();

  Api& api_;
  const std::string request_;
  const bool is_over_link_;
  std::string filter_json_;
  uint64_t next_;  // the first sequence that no answer has covered
  const uint64_t last_;
  size_t window_ = 1;
  std::deque<Copy> ahead_;
  absl::Status failure_;
};

}  // namespace martlet::redrive
