// The PONGs that wait until the other shards have passed on their messages for a link. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace martlet::session {

/// A PONG waits for the flushes that began before its PING. They end in the order of their start.
///
/// Bound: kFlushesMax.
class HeldPongs {
 public:
  static constexpr size_t kFlushesMax = 4096;

  /// False: too many are under way.
  bool BeginFlush() {
    if (pings_.size() >= kFlushesMax) return false;
    pings_.push_back(0);
    return true;
  }
  /// For a PING. False: it can be answered now.
  bool Hold() {
    if (!pings_.empty()) ++pings_.back();
    return !pings_.empty();
  }
  /// Returns the number of PONGs that are now due.
  uint32_t EndFlush() {
    const uint32_t due = pings_.front();
    pings_.erase(pings_.begin());
    return due;
  }

 private:
  std::vector<uint32_t> pings_;  // for each flush that is under way
};

}  // namespace martlet::session
