// Names the one cluster that may store a message while a stream moves. Pure.
//
// For a moment both copies of such a stream subscribe to its subjects. So they also join a queue
// group that takes no messages, the mark. The first server of a message copies the tag in the
// mark's name into the message's trail, and a stream ignores what is tagged for another cluster.
// See docs/internals/supercluster.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/hash.h"

namespace martlet::subject {

/// No client may join a group that begins with this. A rank and a tag follow.
inline constexpr std::string_view kMoveGroup = "$JS.MOVE.";

/// Of two marks of a stream, that with the higher rank counts.
enum class MoveRank : char {
  kSource = '0',  // the target sets it, for the source
  kTarget = '1',  // the source sets it, for the target
};

/// A tag has the form of a step in a trail: a hash of the stream, and then one of the cluster
/// and of how often the stream had moved when it came there.
inline constexpr size_t kMoveTagBytes = 10;
inline constexpr size_t kMoveStreamBytes = 6;

/// Members of all releases must agree on the result.
inline std::string MoveTagOf(std::string_view account, std::string_view stream,
                             std::string_view cluster, uint64_t moves) {
  std::string tag;
  const auto append_up_to = [&tag](size_t size, uint64_t hash) {
    for (; tag.size() < size; hash /= 64) tag.push_back(static_cast<char>('0' + hash % 64));
  };
  append_up_to(kMoveStreamBytes, base::HashBytes(stream, base::HashBytes(account, 0)));
  append_up_to(kMoveTagBytes, base::HashBytes(cluster, moves));
  return tag;
}

inline std::string MoveGroupOf(MoveRank rank, std::string_view tag) {
  return (std::string(kMoveGroup) + static_cast<char>(rank)).append(tag);
}

/// Empty if the group is no mark.
inline std::string_view TagInMoveGroup(std::string_view group) {
  return group.size() == kMoveGroup.size() + 1 + kMoveTagBytes && group.starts_with(kMoveGroup)
             ? group.substr(kMoveGroup.size() + 1)
             : std::string_view();
}

inline bool HasMoveRank(std::string_view group, MoveRank rank) {
  return !TagInMoveGroup(group).empty() && group[kMoveGroup.size()] == static_cast<char>(rank);
}

/// The trail's tag for the same stream as `like`. Empty: it has none.
inline std::string_view FindMoveTag(std::string_view trail, std::string_view like) {
  for (; trail.size() >= kMoveTagBytes; trail.remove_prefix(kMoveTagBytes)) {
    if (trail.starts_with(like.substr(0, kMoveStreamBytes))) return trail.substr(0, kMoveTagBytes);
  }
  return {};
}

}  // namespace martlet::subject
