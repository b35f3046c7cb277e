// A hash table for millions of texts that never rehashes them all at once. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"

namespace martlet::base {

/// One table while it is small, then kParts. Their shares of the keys differ by up to a factor of
/// two, so that they grow at different times.
///
/// Ownership: borrows the keys.
template <class Value>
class SplitTextMap {
 public:
  using Part = absl::flat_hash_map<std::string_view, Value, TextHash>;
  static constexpr size_t kParts = 256;
  static constexpr size_t kWholeMax = 14'000;

  /// The table for this key.
  const Part& PartOf(std::string_view key) const { return parts_[IndexOf(key)]; }
  /// It is valid until the next call.
  Part& PartOf(std::string_view key) {
    if (parts_.size() == 1 && parts_.front().size() >= kWholeMax) {
      const std::vector<Part> whole = std::exchange(parts_, std::vector<Part>(kParts));
      for (const auto& one : whole.front()) parts_[IndexOf(one.first)].insert(one);
    }
    return parts_[IndexOf(key)];
  }

 private:
  // The tables use the lower bits. (2x + x²) / 3 maps 0 to 1 onto itself with a slope that doubles.
  size_t IndexOf(std::string_view key) const {
    if (parts_.size() == 1) return 0;
    const uint64_t x = TextHash()(key) >> 48U;
    return ((2 * x + (x * x >> 16U)) / 3 * kParts) >> 16U;
  }

  std::vector<Part> parts_ = std::vector<Part>(1);
};

}  // namespace martlet::base
