// Recognizes a held message with QoS 2 that a slow server has stored too late.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::mqtt {

/// A client that gets no PUBREC repeats its PUBLISH on a new connection. The first server can still
/// store its own copy after that exchange, and a repeated PUBREL would release it too. So the
/// connections of a session are numbered, and the id of a held message ends with that number.
struct RepeatedPublishes {
  static constexpr size_t kEntriesMax = 64;  // then the oldest goes

  struct Entry {
    uint16_t packet_id;
    uint64_t connection;
  };

  uint64_t connection = 0;  // how often the session was resumed
  std::vector<Entry> entries;

  std::string IdSuffix() const { return "." + std::to_string(connection); }
  /// That connection has stored a PUBLISH with DUP.
  void Add(Entry entry);
  /// False for an id without a number, as other servers write them.
  bool IsSuperseded(uint16_t packet_id, std::string_view held_id) const;
};

}  // namespace martlet::mqtt
