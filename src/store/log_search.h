// Finds the messages of a log by filter or time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "store/log_blocks.h"
#include "store/log_index.h"
#include "store/subject_filter.h"

namespace martlet::store {

/// There are two ways to answer a query with wildcards: scan the messages, or visit the matching
/// subjects. Either can be a million times dearer, and nothing tells which. So both are tried with
/// a growing budget, which costs a small multiple of the cheaper one.
///
/// Ownership: borrows the blocks and the index, and only pages blocks in.
/// Thread:    one. On a fiber a long search yields, and nobody may change the log meanwhile.
class LogSearch {
 public:
  LogSearch(const LogBlocks& blocks, const LogIndex& index) : blocks_(blocks), index_(index) {}

  // See the functions of MessageLog with the same names.
  uint64_t Next(const SubjectFilter& filter, uint64_t from) const;
  uint64_t NextWithHeaders(uint64_t from, uint64_t end) const;
  void Collect(const SubjectFilter& filter, uint64_t from, size_t limit,
               std::vector<uint64_t>& found, uint64_t loads_max = UINT64_MAX) const;
  uint64_t Last(std::string_view filter, uint64_t up_to) const;
  std::vector<uint64_t> LastOfEach(const SubjectFilter& filter, uint64_t up_to, size_t limit) const;
  uint64_t Count(const SubjectFilter& filter, uint64_t from) const;
  uint64_t CountPaged(const SubjectFilter& filter, uint64_t& from) const;
  uint64_t CountOf(const Subject& subject, uint64_t from, bool& is_readable) const;
  uint64_t FromTime(int64_t time_ns) const;
  uint64_t steps() const { return steps_; }

 private:
  /// Unfolds the spans that a bound before `from` would divide. False: a read error.
  bool Resolve(const Subject& subject, uint64_t from) const;
  /// Whether the block has its entries now. With a small budget the subjects are tried first.
  bool OpenForScan(LogBlock& block, uint64_t budget) const;
  /// Both return false if the budget was too small. Scan() then leaves `from` where it has stopped.
  bool Scan(const SubjectFilter& filter, uint64_t& from, uint64_t budget,
            absl::FunctionRef<bool(uint64_t)> visit) const;
  bool VisitSubjects(const SubjectFilter& filter, uint64_t budget, Subjects::Visit visit) const;
  bool CollectBySubjects(const SubjectFilter& filter, uint64_t& from, size_t limit, uint64_t budget,
                         std::vector<uint64_t>& found) const;
  uint64_t CountAll(uint64_t from) const;

  const LogBlocks& blocks_;
  const LogIndex& index_;
  mutable uint64_t steps_ = 0;
};

}  // namespace martlet::store
