// How many stream imports lie between a link's interest and its subscribers. Pure.
//
// If servers are each other's hubs, imports can lead interest back to where it began. It would then
// outlast its subscribers, and the weight of a queue group would grow with each round. So interest
// counts the imports that it has passed, and ends at the number that no message passes.
//
// The line `+OK #<weight>,<weight>... <subject> [<queue>]` sets a filter's weights, from depth 0
// on. Other servers ignore it, so the usual LS+ follows if their sum has changed.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace martlet::leaf {

/// The weight of a filter, divided by the number of imports that each part has passed.
struct ImportDepths {
  static constexpr size_t kDepthMax = 8;

  /// All of it at one depth.
  static ImportDepths At(size_t depth, uint32_t weight);

  /// Sums stop at the ends of their range, here and in Replace().
  uint32_t Total() const;
  bool IsImported() const;
  /// Behind one more import, without what is then too deep.
  ImportDepths Deeper() const;
  /// For a plain filter: the weight 1 at the least depth that has any.
  ImportDepths Nearest() const;
  /// One part of this sum has changed.
  void Replace(const ImportDepths& before, const ImportDepths& now);
  friend bool operator==(const ImportDepths&, const ImportDepths&) = default;

  std::array<uint32_t, kDepthMax + 1> weights = {};
};

struct DepthsLine {
  /// From the argument of a +OK, into which the views point. The total of a result is not 0.
  static std::optional<DepthsLine> Parse(std::string_view argument);
  /// With verb and line end.
  std::string Text() const;

  std::string_view subject;
  std::string_view queue;
  ImportDepths depths;
};

}  // namespace martlet::leaf
