// Tags a message for the streams that are moving; see subject/move_mark.h. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "delivery/gateway_choice.h"
#include "delivery/import_trail.h"
#include "subject/match_result.h"
#include "subject/move_mark.h"

namespace martlet::delivery {

static_assert(subject::kMoveTagBytes == kTrailStepBytes);

/// Whether the trail has room for this tag, and none for its stream yet.
inline bool LacksMoveTag(std::string_view trail, std::string_view tag) {
  return !tag.empty() && trail.size() < kTrailBytesMax && IsTrail(tag) &&
         subject::FindMoveTag(trail, tag).empty();
}

/// `buffer` is as for SetTrail().
inline void AddMoveTag(Message& message, std::string_view tag, std::string& buffer) {
  TrailStep step = {};
  std::ranges::copy(tag, step.begin());
  SetTrail(message, message.trail(), step, buffer);
}

/// A leaf node or a nats-server does not keep its clients out of such a group.
inline bool IsMarkOfMartlet(const subject::MatchResult::Group& group) {
  return !group.filters.empty() ||
         std::ranges::any_of(group.remote, [](const auto* one) { return one->rank() != 0; }) ||
         std::any_of(group.leaves.begin(), group.leaves.end(),
                     [](const auto* one) { return IsOfGateway(*one) && TakesPassedOn(*one); });
}

/// A tag that the message lacks, of the highest rank. Empty: it has all.
[[gnu::cold]] inline std::string_view NextMoveTag(const subject::MatchResult& match,
                                                  std::string_view trail) {
  std::string_view next;
  for (const subject::MatchResult::Group& group : match.groups) {
    const std::string_view tag = subject::TagInMoveGroup(group.queue);
    if (!LacksMoveTag(trail, tag) || !IsMarkOfMartlet(group)) continue;
    if (subject::HasMoveRank(group.queue, subject::MoveRank::kTarget)) return tag;
    next = tag;
  }
  return next;
}

}  // namespace martlet::delivery
