#include "jetstream/supercluster/name_rules.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "base/go_text.h"
#include "jetstream/shared/meta_state.h"

namespace martlet::jetstream {
namespace {

uint64_t CompleteVersionIn(const NameVote& vote, const std::string& cluster) {
  const auto found = std::ranges::find(*vote.members, cluster, &ClusterRecord::name);
  return found == vote.members->end() ? 0 : found->complete_version;
}

}  // namespace

bool IsReachable(const ClusterLinks& links, const std::string& cluster) {
  const auto found = std::ranges::find(links, cluster, &ClusterLink::name);
  return found != links.end() && found->shares_streams;
}

std::vector<std::string> VotersOf(const StreamDirectory& directory, const std::string& self,
                                  const ClusterLinks& links) {
  std::set<std::string> voters = {self};
  for (const auto& [name, cluster] : directory.clusters()) {
    if (cluster.record.is_member()) voters.insert(name);
  }
  for (const ClusterLink& link : links) {
    if (link.shares_streams || !directory.clusters().contains(link.name)) voters.insert(link.name);
  }
  return {voters.begin(), voters.end()};
}

std::vector<ClusterRecord> MembersOf(const StreamDirectory& directory) {
  std::vector<ClusterRecord> members;
  for (const auto& [name, cluster] : directory.clusters()) {
    if (!cluster.record.is_member()) continue;
    members.emplace_back(cluster.record).server_tags.clear();
    members.back().given_up.clear();
  }
  return members;
}

bool IsQuorum(const StreamDirectory& directory, const std::string& self, const NameVotes& votes) {
  std::set<std::string> heard;
  std::map<std::string, const ClusterRecord*> latest;
  for (const auto& [voter, vote] : votes) {
    for (const ClusterRecord& member : *vote.members) {
      if (directory.Of(member.name).record.is_forgotten) continue;
      if (member.complete_version != 0) heard.insert(member.name);
      const ClusterRecord*& known = latest[member.name];
      if (known == nullptr || member.version > known->version) known = &member;
    }
  }
  // One that lacks the entries of a cluster may have lost its store, and its earlier votes.
  const auto counts = [&](const std::string& voter) {
    const auto vote = votes.find(voter);
    return vote != votes.end() && std::ranges::all_of(heard, [&](const std::string& cluster) {
             return CompleteVersionIn(vote->second, cluster) != 0;
           });
  };
  const auto is_out = [&](const std::string& cluster) {
    return directory.clusters().contains(cluster) && !heard.contains(cluster) &&
           std::ranges::count(directory.Of(self).record.voters, cluster) == 0;
  };
  // While a cluster joins, the others differ in whom they count.
  return !latest.empty() && std::ranges::all_of(latest, [&](const auto& member) {
    std::vector<std::string> voters = member.second->voters;
    std::erase_if(voters, is_out);
    const auto twice = 2 * std::ranges::count_if(voters, counts);
    return twice > std::ssize(voters) ||
           (twice == std::ssize(voters) && twice > 0 && counts(voters.front()) &&
            std::ranges::all_of(voters, [&](const auto& one) { return heard.contains(one); }));
  });
}

std::vector<DirectoryEntry> CurrentConflicts(const NameVotes& votes) {
  std::map<std::pair<std::string, StreamKey>, const DirectoryEntry*> latest;
  for (const auto& [voter, vote] : votes) {
    for (const DirectoryEntry& entry : vote.conflicts) {
      const uint64_t known = CompleteVersionIn(vote, entry.cluster);
      const auto knows_better = [&](const auto& other) {
        const uint64_t version = CompleteVersionIn(other.second, entry.cluster);
        return version > known && version >= entry.version;
      };
      if (std::ranges::any_of(votes, knows_better)) continue;
      const DirectoryEntry*& kept = latest[{entry.cluster, entry.key}];
      if (kept == nullptr || entry.version > kept->version) kept = &entry;
    }
  }
  std::vector<DirectoryEntry> conflicts;
  conflicts.reserve(latest.size());
  for (const auto& [key, entry] : latest) conflicts.push_back(*entry);
  return conflicts;
}

int64_t FittingServers(const ClusterRecord& cluster, const Placement& placement) {
  const auto fits = [&](const std::vector<std::string>& tags) {
    const ServerRecord server = {.tags = tags};
    return !server.HasTag("!jetstream") &&
           std::ranges::all_of(placement.tags, [&](const std::string& tag) {
             return tag.starts_with('!') ? !server.HasTag(tag.substr(1)) : server.HasTag(tag);
           });
  };
  const int64_t known = std::ranges::count_if(cluster.server_tags, fits);
  const auto all = static_cast<int64_t>(std::min<uint64_t>(cluster.servers, INT32_MAX));
  if (known == 0) return 0;
  if (all == 0) return cluster.server_tags.size() == 1 ? INT32_MAX : known;
  return known + std::max<int64_t>(all - std::ssize(cluster.server_tags), 0);
}

ApiError NotUpgraded(const std::string& cluster) {
  return {
      10005,
      "no suitable peers for placement, a move needs a newer release on all servers of cluster " +
          base::GoQuote(cluster)};
}

std::string ChooseCluster(const StreamDirectory& directory, const std::string& self,
                          const ClusterLinks& links, const Placement& placement, int64_t replicas) {
  if (!placement.cluster.empty()) return placement.cluster;
  const auto rank = [&](const std::string& name) {
    const int64_t servers = FittingServers(directory.Of(name).record, placement);
    const bool is_reachable = name == self || IsReachable(links, name);
    // Without tags another cluster must do better than refuse the stream as well.
    const bool may_take_it =
        placement.tags.empty() ? is_reachable && servers >= replicas : servers > 0;
    return std::tuple(may_take_it, may_take_it && is_reachable, may_take_it && servers >= replicas,
                      name == self);
  };
  if (!directory.Of(self).record.is_member()) return self;
  std::string best = self;
  for (const auto& [name, cluster] : directory.clusters()) {
    if (rank(name) > rank(best)) best = name;
  }
  return best;
}

}  // namespace martlet::jetstream
