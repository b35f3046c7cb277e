#include "jetstream/consumer/consumer_index.h"

#include <numeric>

#include "base/check.h"
#include "jetstream/consumer/consumer.h"

namespace martlet::jetstream {

void ConsumerIndex::Add(Consumer& consumer) {
  Entry& entry = entries_[&consumer];
  CHECK(entry.groups.empty());
  entry.consumer = &consumer;
  const auto add = [&](const std::string& filter) {
    Group& group = *groups_.try_emplace(filter).first;
    if (group.second.empty()) tree_.Add(filter, &group);
    group.second.push_back(&entry);
    entry.groups.push_back(&group);
  };
  if (consumer.filter().all() || consumer.HasStrays()) return add(">");
  std::ranges::for_each(consumer.filter().filters(), add);
}

void ConsumerIndex::Remove(Consumer& consumer) {
  const auto found = entries_.find(&consumer);
  for (Group* const group : found->second.groups) {
    auto& [filter, members] = *group;
    *std::ranges::find(members, &found->second) = members.back();
    members.pop_back();
    if (!members.empty()) continue;
    tree_.Remove(filter, group);
    groups_.erase(groups_.find(filter));
  }
  entries_.erase(found);
}

size_t ConsumerIndex::ScatteringStride(size_t size) {
  constexpr double kGoldenSection = 0.6180339887;
  auto stride = static_cast<size_t>(static_cast<double>(size) * kGoldenSection);
  while (std::gcd(stride, size) != 1) ++stride;
  return stride;
}

}  // namespace martlet::jetstream
