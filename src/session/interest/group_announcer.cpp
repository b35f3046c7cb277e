#include "session/interest/group_announcer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "subject/group_name.h"

namespace martlet::session {
namespace {

std::string KeyOfGroup(const GroupAnnouncer::Line& line, std::string_view queue) {
  std::string key(reinterpret_cast<const char*>(&line.account), sizeof line.account);
  key.append(line.origin).append(" ").append(line.subject).append(" ").append(queue);
  return key;
}

// The views point into the key.
GroupAnnouncer::Line LineOfGroup(std::string_view key) {
  GroupAnnouncer::Line line;
  std::memcpy(&line.account, key.data(), sizeof line.account);
  key.remove_prefix(sizeof line.account);
  line.queue = key.substr(key.rfind(' ') + 1);
  key.remove_suffix(line.queue.size() + 1);
  line.subject = key.substr(key.rfind(' ') + 1);
  line.origin = key.substr(0, key.size() - line.subject.size() - 1);
  return line;
}

}  // namespace

bool GroupAnnouncer::IsSummed(const Line& line) const {
  return !tells_apart_ && subject::IsGroupOfAccount(line.queue);
}

void GroupAnnouncer::Announce(const Line& line) {
  if (!IsSummed(line)) return WriteLine(line);
  WriteSum(line, Set(line, true), repeats_ == Repeats::kAlways);
}

void GroupAnnouncer::AnnounceDepths(const Line& line) {
  if (!IsSummed(line)) return WriteDepths(line);
  WriteSum(line, Set(line, false), false);
}

GroupAnnouncer::Change GroupAnnouncer::Set(const Line& line, bool sets_weight) {
  const auto [part, is_new_part] = parts_.try_emplace(KeyOfGroup(line, line.queue));
  const auto [sum, is_new_sum] =
      sums_.try_emplace(KeyOfGroup(line, subject::ChosenGroup(line.queue)));
  const Weight had = part->second;
  Weight& has = part->second;
  if (sets_weight) has.members = line.weight;
  if (line.depths.Total() != 0) {
    has.depths = line.depths;
  } else if (has.depths.Total() != line.weight) {
    has.depths = leaf::ImportDepths::At(0, line.weight);
  }
  Change change = {.before = sum->second, .now = sum->second};
  change.now.members += has.members - had.members;
  change.now.depths.Replace(had.depths, has.depths);
  sum->second = change.now;

  const auto is_empty = [](const Weight& one) { return one.members + one.depths.Total() == 0; };
  const bool part_ends = is_empty(has);
  const bool sum_ends = sets_weight && change.now.members == 0;
  if (part_ends) parts_.erase(part);
  if (sum_ends) sums_.erase(sum);
  const bool joins = is_new_part && !is_new_sum;
  const bool leaves = part_ends && !sum_ends;
  if (line.origin.empty() && joins != leaves)
    joins ? ++folded_[line.account] : --folded_[line.account];
  return change;
}

void GroupAnnouncer::WriteSum(const Line& part, const Change& change, bool repeats) {
  const auto& [before, now] = change;
  Line sum = part;
  sum.queue = subject::ChosenGroup(part.queue);
  sum.weight = static_cast<uint32_t>(std::min<uint64_t>(now.members, INT32_MAX));
  sum.depths = now.depths;
  if (now.depths != before.depths && now.depths.Total() != 0 &&
      (now.depths.IsImported() || before.depths.IsImported()))
    WriteDepths(sum);
  const bool differs = repeats_ == Repeats::kIfPresenceChanges
                           ? (now.members == 0) != (before.members == 0)
                           : now.members != before.members;
  if (differs || repeats) WriteLine(sum);
}

void GroupAnnouncer::WriteWhole(const Line& line) {
  if (line.depths.IsImported()) WriteDepths(line);
  WriteLine(line);
}

size_t GroupAnnouncer::FoldedFilters(subject::AccountId account) const {
  const auto found = folded_.find(account);
  return found == folded_.end() ? 0 : found->second;
}

void GroupAnnouncer::RecountGroups() {
  parts_.clear();
  sums_.clear();
  folded_.clear();
  if (tells_apart_) return;
  ForEachTold([&](const Line& line) {
    if (IsSummed(line)) Set(line, true);
  });
}

void GroupAnnouncer::TellApart(bool apart) {
  if (std::exchange(tells_apart_, apart) == apart) return;
  if (!apart) RecountGroups();
  for (const auto& [key, weight] : apart ? parts_ : sums_) {
    Line line = LineOfGroup(key);
    line.weight = static_cast<uint32_t>(std::min<uint64_t>(weight.members, INT32_MAX));
    line.depths = weight.depths;
    WriteWhole(line);
  }
  for (const auto& [key, weight] : apart ? sums_ : parts_) {
    if (!(apart ? parts_ : sums_).contains(key)) WriteLine(LineOfGroup(key));
  }
  if (apart) RecountGroups();
}

// An answer finds the asking side as it should be, or makes it so and is answered in vain.
bool GroupAnnouncer::OnGroupsLine(std::string_view argument,
                                  absl::FunctionRef<void(std::string_view)> send) {
  const bool apart = IsArgumentOf(kApartLine, argument);
  if (!apart && !IsArgumentOf(kTogetherLine, argument)) return false;
  if (apart && !tells_apart_) send(kApartLine);
  TellApart(apart);
  return true;
}

}  // namespace martlet::session
