// Where a message has passed imports, so that a cycle over several servers ends. Pure.
//
// No server can refuse such a cycle, because each knows only its own imports. So a message that
// leaves an account through an import gets a step in its trail: a hash of the cluster, the account
// and the subject that it leaves. If a link or a gateway brings it back there, it is dropped.
//
// Servers that do not know trails must ignore them, also after a downgrade in place. On a link the
// line `+OK <trail>` holds for the messages up to the next `+OK`. On routes and gateways it is a
// mark behind the queue groups; a link cannot use that, since mappings treat messages with groups
// differently.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/hash.h"
#include "delivery/marked_queues.h"
#include "delivery/message.h"
#include "delivery/origin.h"

namespace martlet::delivery {

inline constexpr size_t kTrailStepBytes = 10;
/// A full trail ends the cycles in which the subject changes with each round.
inline constexpr size_t kTrailBytesMax = 8 * kTrailStepBytes;
inline constexpr char kTrailMark = '&';

using TrailStep = std::array<char, kTrailStepBytes>;

/// `cluster` is the id of a server that has none. Members of all releases must agree on the result.
inline TrailStep TrailStepOf(std::string_view cluster, std::string_view account,
                             std::string_view subject) {
  uint64_t hash = base::HashBytes(subject, base::HashBytes(account, base::HashBytes(cluster, 0)));
  TrailStep step = {};
  for (char& digit : step) {
    digit = static_cast<char>('0' + hash % 64);
    hash /= 64;
  }
  return step;
}

inline bool IsTrail(std::string_view text) {
  return text.size() <= kTrailBytesMax && text.size() % kTrailStepBytes == 0 &&
         std::ranges::all_of(text, [](char c) { return c >= '0' && c < '0' + 64; });
}

/// Whether a message with this trail must not leave that place through an import again.
inline bool EndsAt(std::string_view trail, const TrailStep& step) {
  for (size_t at = 0; at < trail.size(); at += kTrailStepBytes) {
    if (trail.substr(at).starts_with({step.data(), step.size()})) return true;
  }
  return trail.size() >= kTrailBytesMax;
}

/// The message keeps its leaf origin. Both are then valid as long as `buffer`, in which neither may
/// lie before. REQUIRES: IsTrail(trail).
inline void SetTrail(Message& message, std::string_view trail, std::string& buffer) {
  message.leaf_origin_data = buffer.assign(message.leaf_origin()).append(trail).data();
  message.trail_bytes = static_cast<uint8_t>(trail.size());
}

/// The same with one more step, if there is room.
inline void SetTrail(Message& message, std::string_view trail, const TrailStep& step,
                     std::string& buffer) {
  SetTrail(message, trail, buffer);
  if (trail.size() >= kTrailBytesMax) return;
  message.leaf_origin_data = buffer.append(step.data(), step.size()).data();
  message.trail_bytes = static_cast<uint8_t>(trail.size() + step.size());
}

/// Twice, like the marks of origin.h.
inline void AppendTrailMark(std::string_view trail, MarkedQueues& queues) {
  for (int i = 0; i < 2 && !trail.empty(); ++i) {
    if (!queues.empty()) queues.push_back(' ');
    queues.push_back(kTrailMark);
    queues.insert(queues.end(), trail.begin(), trail.end());
  }
}

/// Removes the mark from the end of a list of queue groups, and returns its trail. Empty: none.
inline std::string_view TakeTrailMark(std::string_view& queues) {
  if (queues.size() <= 2 * kTrailStepBytes) return {};
  const std::string_view mark = queues.substr(queues.rfind(' ') + 1);
  if (mark.size() < 2 || mark.front() != kTrailMark || !IsTrail(mark.substr(1))) return {};
  std::string_view rest = queues;
  TakeLastMark(mark, rest);
  if (!TakeLastMark(mark, rest)) return {};
  queues = rest;
  return mark.substr(1);
}

}  // namespace martlet::delivery
