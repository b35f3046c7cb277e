#include "jetstream/replication/former_followers.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "jetstream/sources/followers.h"
#include "jetstream/sources/source_rules.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

std::vector<Assignment> RecordFormerFollower(const MetaState& state, const Settings& settings,
                                             const Assignment& follower, const StreamConfig& after,
                                             int64_t now_ns) {
  constexpr size_t kRecordsMax = 64;
  const std::set<std::string> kept = LocalOrigins(settings, after);
  std::vector<Assignment> origins;
  for (const std::string& name : LocalOrigins(settings, follower.config)) {
    const auto origin = state.Find({follower.key.account, name});
    if (origin == nullptr || origin->config.retention == Retention::kLimits ||
        kept.contains(name) || name == follower.key.name) {
      continue;
    }
    std::vector<FormerFollower>& records = origins.emplace_back(*origin).former_followers;
    std::erase_if(records, [&](const auto& one) { return one.name == follower.key.name; });
    if (records.size() >= kRecordsMax)
      records.erase(records.begin() +
                    (records.front().name == FormerFollower::kRedeclared ? 1 : 0));
    records.push_back({follower.key.name, now_ns});
  }
  return origins;
}

bool IsFormerFollower(const MetaState& state, const Settings& settings, const StreamKey& origin,
                      const std::string& follower) {
  const auto assignment = state.Find(origin);
  if (assignment == nullptr ||
      std::ranges::count(assignment->former_followers, follower, &FormerFollower::name) == 0) {
    return false;
  }
  const auto present = state.Find({origin.account, follower});
  return present == nullptr || !LocalOrigins(settings, present->config).contains(origin.name);
}

void DeleteConsumersOfFormerFollowers(const MetaState& state, const Assignment& assignment,
                                      Stream& origin, Followers& followers) {
  if (assignment.former_followers.empty()) return;
  std::vector<std::pair<std::string, std::string>> ended;  // follower and consumer
  for (const auto& [name, consumer] : origin.consumers()) {
    const ConsumerConfig& config = consumer->config();
    // A follower in another account or domain has a push consumer, and deletes that itself.
    const auto owner = config.metadata.find("_nats.src.stream");
    if (owner == config.metadata.end() || !IsForFollower(config) || config.is_push()) continue;
    const std::string& follower = owner->second;
    if (!IsFormerFollower(state, origin.context().settings, assignment.key, follower)) continue;
    // A later consumer belongs to a follower of which this server may not have heard yet.
    const auto record =
        std::ranges::find(assignment.former_followers, follower, &FormerFollower::name);
    if (consumer->created_ns() <= record->ended_ns) ended.emplace_back(follower, name);
  }
  for (const auto& [follower, consumer] : ended) followers.RemoveAll(follower, consumer);
}

}  // namespace martlet::jetstream
