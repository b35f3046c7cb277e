#include "subject/match_result.h"

#include <utility>

#include "subject/group_name.h"

namespace martlet::subject {
namespace {

using Group = MatchResult::Group;

// Whether it has members on a server that does not say in which account they are.
bool CoversOthers(const Group& group) {
  const auto is_wide = [](const Filter* filter) { return !IsExactGroup(filter->queue()); };
  return std::ranges::any_of(group.remote, is_wide) || std::ranges::any_of(group.leaves, is_wide);
}

void Absorb(Group& group, const Group& other) {
  group.filters.insert(group.filters.end(), other.filters.begin(), other.filters.end());
  group.shards |= other.shards;
  group.remote.insert(group.remote.end(), other.remote.begin(), other.remote.end());
  for (const Filter* filter : other.leaves) group.leaves.push_back(filter);
}

// Each group takes in those behind it for which `belongs` is true.
template <class Belongs>
void UniteNeighbours(std::vector<Group>& groups, Belongs belongs) {
  size_t last = 0;
  for (size_t i = 1; i < groups.size(); ++i) {
    if (belongs(groups[last], groups[i])) {
      Absorb(groups[last], groups[i]);
    } else if (++last != i) {
      groups[last] = std::move(groups[i]);
    }
  }
  groups.resize(last + 1);
}

// REQUIRES: it is the account's own, and covers no others.
std::string_view ExactNameOf(const Group& group) {
  if (!group.filters.empty()) return group.filters.front()->queue_and_separator();
  return (group.remote.empty() ? *group.leaves.begin() : group.remote.front())->queue();
}

std::span<const Group> CoveredBy(std::string_view wide, const std::vector<Group>& sorted) {
  const auto first = std::ranges::lower_bound(sorted, wide, {}, &Group::queue);
  return {first, std::find_if(first, sorted.end(),
                              [&](const Group& one) { return !CoversGroup(wide, one.queue); })};
}

}  // namespace

void MatchResult::UniteGroups() {
  // Those of one filter stand in the index in this order.
  if (!std::ranges::is_sorted(groups, {}, &Group::queue))
    std::ranges::sort(groups, {}, &Group::queue);
  UniteNeighbours(groups,
                  [](const Group& one, const Group& next) { return one.queue == next.queue; });
  if (!has_imported_groups) return;

  // A server that names no accounts may give a message to a member of any. That account would get
  // it twice if it had a draw of its own.
  const size_t apart = groups.size();
  const Group* wide = nullptr;  // spares looking through the filters that it has taken in
  UniteNeighbours(groups, [&](const Group& one, const Group& next) {
    if (IsExactGroup(one.queue) || !CoversGroup(one.queue, next.queue)) return false;
    if (wide != &one && CoversOthers(one)) wide = &one;
    return wide == &one;
  });
  has_namesakes = groups.size() != apart;

  for (size_t i = 0; i < groups.size(); ++i) {
    Group& group = groups[i];
    const std::string_view chosen = ChosenGroup(group.queue);
    const auto is_namesake = [&](size_t other) {
      return other < groups.size() && ChosenGroup(groups[other].queue) == chosen;
    };
    if (!is_namesake(i + 1) && (i == 0 || !is_namesake(i - 1))) {
      group.told = chosen;
      continue;
    }
    has_namesakes = true;
    if (group.queue == chosen && !CoversOthers(group)) group.queue = ExactNameOf(group);
    group.told = group.queue;
  }
}

const Group* MatchResult::FindRelatedGroup(std::string_view name) const {
  for (size_t end = 0; (end = name.find(kGroupSeparator, end + 1)) != name.npos;) {
    const Group* const group = FindSameGroup(name.substr(0, end));
    if (group != nullptr &&
        (LocalGroup(name) == group->queue || (!IsExactGroup(group->queue) && CoversOthers(*group))))
      return group;
  }
  if (!has_imported_groups || IsExactGroup(name)) return nullptr;
  const auto first = std::ranges::lower_bound(groups, name, {}, &Group::queue);
  return first != groups.end() && CoversGroup(name, first->queue) ? &*first : nullptr;
}

std::span<const Group> MatchResult::GroupsNamed(std::string_view name) const {
  if (has_namesakes && !IsExactGroup(name)) {
    if (const auto covered = CoveredBy(name, groups); !covered.empty()) return covered;
  }
  const Group* const group = FindGroup(name);
  return {group, group == nullptr ? 0U : 1U};
}

}  // namespace martlet::subject
