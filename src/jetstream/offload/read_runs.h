// How far to read ahead in an offloaded stream. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

namespace martlet::jetstream {

/// Recognizes readers by where they have got. A lone get fetches only its own chunk.
///
/// Bound: kRunsMax; then it begins anew.
class ReadRuns {
 public:
  /// Somebody reads the chunk that ends with `last`. That continues a run which has got to `near`,
  /// or which the log's `first` sequence has overtaken. The cache has `room` for so many chunks.
  /// Returns how many of the following ones to ask for now.
  size_t OnChunk(uint64_t last, uint64_t near, uint64_t first, size_t room, uint64_t now_ms);

 private:
  static constexpr size_t kRunsMax = 1024;

  struct Run {
    double RecentAt(uint64_t now_ms) const;

    uint64_t at_ms = 0;
    double recent = 1;  // chunks in about the last second
    size_t ahead = 0;   // asked for, and not reached
  };

  std::map<uint64_t, Run> runs_;  // by the last sequence of their chunks
};

}  // namespace martlet::jetstream
