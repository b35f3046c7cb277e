// The file in which nats-server records how far a stream has copied its sources.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace martlet::archive {

struct SourcesState {
  struct Position {
    uint64_t sequence = 0;  // in the origin; 0 before the first copy
    std::string identity;   // of the origin; empty if that was on a server before 2.15
  };

  uint64_t last_sequence = 0;  // of the stream, when the file was written
  /// By the name, filters and destinations of the source, as in `Nats-Stream-Source`.
  std::map<std::string, Position> positions;
};

/// Reads a `sources.db` (since 2.15), which is written together with `index.db`. Nothing: it is
/// damaged or has an unknown version. It has no checksum, so only damage to its structure shows.
///
/// Source: reference decodeSourcesState.
std::optional<SourcesState> ReadSourcesState(std::string_view text);

}  // namespace martlet::archive
