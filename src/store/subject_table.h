// The subjects of a log that is being loaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "base/pages.h"
#include "store/subject_pool.h"

namespace martlet::store {

/// A hash table of ids, which are sorted once at the end. That takes a fraction of the time for
/// putting each into a tree, where every comparison misses the cache. Unlike a flat_hash_set of
/// ids, it grows without reading the texts, and its memory serves the sort.
///
/// Ownership: borrows the pool.
/// Thread:    one.
/// Size:      11 to 22 bytes for each subject.
class SubjectTable {
 public:
  SubjectTable(SubjectPool& pool, size_t bytes_max) : pool_(pool), bytes_max_(bytes_max) {}
  SubjectTable(const SubjectTable&) = delete;
  SubjectTable& operator=(const SubjectTable&) = delete;

  size_t size() const { return size_; }
  /// Whether growing for another subject would pass its limit.
  bool is_full() const {
    return 4 * size_ >= 3 * slots_.size() && 3 * slots_.size_bytes() > bytes_max_;
  }
  /// Returns the id, which is new in the pool if the text is.
  uint32_t FindOrAdd(std::string_view text);
  /// REQUIRES: it is in the table, and still in the pool.
  void Erase(uint32_t id);
  /// FindOrAdd() will follow soon.
  void Prefetch(std::string_view text) const;

  /// Visits the ids in the order of their texts. On a fiber it yields. REQUIRES: the pool has no
  /// other subjects.
  void Drain(absl::FunctionRef<void(uint32_t id)> visit) &&;

 private:
  /// The upper half of a slot; the id is the lower one.
  static uint64_t HashOf(std::string_view text);
  size_t HomeOf(uint64_t slot) const { return slot >> shift_; }
  size_t After(size_t at) const { return (at + 1) & (slots_.size() - 1); }
  void Grow();

  SubjectPool& pool_;
  const size_t bytes_max_;
  std::vector<uint64_t> small_ = std::vector<uint64_t>(16);
  base::Pages large_;
  std::span<uint64_t> slots_ =
      small_;  // in one of the two; at least a quarter of them are 0, for free
  unsigned shift_ = 60;
  size_t size_ = 0;
};

}  // namespace martlet::store
