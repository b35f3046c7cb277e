// Compresses a route's output.
#pragma once

#include <cstddef>
#include <optional>

#include "delivery/outbound.h"
#include "s2/writer.h"

namespace martlet::delivery {

/// Collects a turn's output and compresses it all at once.
///
/// Thread: the session's shard.
class S2Output {
 public:
  explicit S2Output(ChunkPool& pool) : plain_(pool) {}

  /// Starts compressing, or changes the level.
  void Begin(s2::Level level) { level_ = level; }
  /// Nothing: output is not compressed.
  std::optional<s2::Level> level() const { return level_; }

  /// Where to write: the socket's own output, or in front of the compression.
  Outbound& in_front_of(Outbound& socket) { return level_ ? plain_ : socket; }
  /// The turn has ended.
  void Flush(s2::Writer& writer, Outbound& socket);
  size_t pending_bytes() const { return plain_.pending_bytes(); }

 private:
  std::optional<s2::Level> level_;  // none: output is not compressed
  Outbound plain_;
};

}  // namespace martlet::delivery
