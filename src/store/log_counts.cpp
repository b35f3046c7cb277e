#include "store/log_counts.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fiber.h"
#include "subject/filter_tree.h"

namespace martlet::store {
namespace {

bool VisitsFewSubjects(const Subjects& subjects, const SubjectFilter& filter, uint64_t& budget) {
  return std::ranges::all_of(filter.filters(), [&](const std::string& one) {
    return subjects.ForEachMatching(one, budget, [](const Subject&) { return true; });
  });
}

uint64_t CountInOnePass(const MessageLog& log, const std::vector<CountRequest*>& requests) {
  constexpr size_t kCountsAtOnce = 16384;
  const Subjects& subjects = log.subjects();
  std::vector<uint64_t> rest_from;
  for (CountRequest* const request : requests)
    request->count = log.CountPaged(request->filter, rest_from.emplace_back(request->from));
  using Group = std::vector<size_t>;
  std::map<std::string_view, Group> groups;
  for (size_t at = 0; at < requests.size(); ++at) {
    for (const std::string& filter : requests[at]->filter.filters()) groups[filter].push_back(at);
  }
  subject::FilterTree<const Group*> tree;
  for (const auto& [filter, group] : groups) tree.Add(filter, &group);

  std::vector<const Subject*> counted(requests.size());  // the filters of a request may overlap
  uint64_t steps = subjects.size();
  base::YieldEvery pace(kCountsAtOnce);
  bool is_readable = true;
  const auto count = [&](const Subject& one, const Group& group) {
    for (const size_t at : group) {
      CountRequest& request = *requests[at];
      if (request.from > one.last()) break;
      if (std::exchange(counted[at], &one) != &one)
        request.count += log.CountOf(one, rest_from[at], is_readable);
      ++steps;
      pace.Step();
    }
    return true;
  };
  subjects.ForEachMatching({}, [&](const Subject& one) {
    return one.last() < requests.front()->from ||
           tree.ForEachMatching(one.text(), [&](const Group* group) { return count(one, *group); });
  });
  return steps;
}

}  // namespace

uint64_t CountEach(const MessageLog& log, std::span<CountRequest> requests) {
  const uint64_t subjects = log.subjects().size();
  const uint64_t end = log.state().last_sequence + 1;
  // All trials together cost a quarter of a pass.
  const uint64_t trial = 16 + subjects / 4 / std::max<uint64_t>(requests.size(), 1);
  std::vector<CountRequest*> wide;
  uint64_t cost_apart = 0;
  uint64_t steps = 0;
  // In this order, each block is paged in once, and a subject costs nothing for those who are past
  // its last message.
  std::vector<CountRequest*> sorted;
  for (CountRequest& request : requests) {
    if (!request.is_known) sorted.push_back(&request);
  }
  std::ranges::sort(sorted, {}, &CountRequest::from);
  for (CountRequest* const next : sorted) {
    CountRequest& request = *next;
    const uint64_t cost = std::min(end - std::min(request.from, end), subjects);
    uint64_t budget = trial;
    const bool is_cheap = requests.size() == 1 || cost <= trial ||
                          VisitsFewSubjects(log.subjects(), request.filter, budget);
    steps += trial - budget;
    request.count = is_cheap ? log.Count(request.filter, request.from) : 0;
    if (is_cheap) continue;
    wide.push_back(&request);
    cost_apart += cost;
  }
  if (cost_apart > subjects) return steps + CountInOnePass(log, wide);
  for (CountRequest* const one : wide) one->count = log.Count(one->filter, one->from);
  return steps;
}

}  // namespace martlet::store
