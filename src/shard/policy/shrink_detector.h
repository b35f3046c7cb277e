// Notices that streams have freed much memory. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

namespace martlet::shard {

/// A shard with steady traffic is never idle, and would keep the memory of a purge for good.
class ShrinkDetector {
 public:
  /// A queue that fills again within this time needs its memory.
  static constexpr uint64_t kDelayMs = 2000;
  static constexpr int64_t kBytesMin = 16 << 20;

  /// Whether the streams, which now take about so many bytes, are far below their peak.
  bool HasShrunk(int64_t bytes) {
    peak_ = std::max(peak_, bytes);
    return peak_ - bytes >= std::max(kBytesMin, peak_ / 8);
  }
  void OnTrimmed() { peak_ = 0; }

 private:
  int64_t peak_ = 0;
};

}  // namespace martlet::shard
