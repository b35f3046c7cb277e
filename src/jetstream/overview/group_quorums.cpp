#include "jetstream/overview/group_quorums.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/replica/replica_survey.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

/// What the other servers have said of themselves.
class Absences {
 public:
  Absences(Cluster& cluster, const Questions::Answers& answers)
      : cluster_(cluster), answers_(answers) {
    for (const auto& [server, texts] : answers) {
      if (texts.size() > kUnhealthyGroups &&
          !FromWire(texts[kUnhealthyGroups], unhealthy_[server])) {
        unhealthy_.erase(server);
      }
    }
  }

  /// Empty if the group can count on that server. Group 0 is the meta group.
  std::string Of(ServerId server, GroupId group, bool in_memory) const {
    const std::string name = ServerName(cluster_, server);
    if (!cluster_.servers().IsOnline(server)) return name + " is offline";
    const auto answer = answers_.find(server);
    if (answer == answers_.end()) return name + " does not answer";
    if (!cluster_.servers().CanLead(server, 0)) return name + " is stopping or cannot write";
    // The leader of a file stream refuses messages as soon as its majority needs such a disk.
    if (group != 0 && !in_memory && cluster_.servers().StatusOf(server)->disk_is_full)
      return name + " has a nearly full disk";
    const auto unhealthy = unhealthy_.find(server);
    const bool is_current = cluster_.servers().CanLead(server, group) &&
                            unhealthy != unhealthy_.end() && answer->second[kMetaError].empty() &&
                            !std::ranges::binary_search(unhealthy->second, group);
    return is_current ? "" : name + " is not current";
  }

 private:
  Cluster& cluster_;
  const Questions::Answers& answers_;
  std::map<ServerId, std::vector<GroupId>> unhealthy_;
};

void CheckGroup(Cluster& cluster, const Absences& absences, const std::vector<MemberId>& voters,
                GroupId id, VotingGroup group, StopCheck& check) {
  bool votes = false;
  for (const MemberId member : voters) {
    const ServerId server = raft::ServerOf(member);
    votes |= server == cluster.self();
    if (server == cluster.self()) continue;
    if (std::string why = absences.Of(server, id, group.in_memory); !why.empty())
      group.absences.push_back(std::move(why));
  }
  group.voters = voters.size();
  if (votes) check.Add(group);
}

struct OwnGroup {
  std::shared_ptr<const Assignment> assignment;
  std::vector<MemberId> voters;
};

std::vector<OwnGroup> OwnGroups(Cluster& cluster) {
  std::vector<OwnGroup> groups;
  for (const auto& [key, assignment] : cluster.state().streams()) {
    const Replica* const replica = cluster.replicas().Find(key);
    if (!cluster.Owns(key) || (replica == nullptr && assignment->On(cluster.self()) == nullptr))
      continue;
    // A replica that waits for its copy knows no voters yet.
    const bool knows = replica != nullptr && !replica->group().applied().members.voters.empty();
    groups.push_back(
        {assignment, knows ? replica->group().applied().members.voters : assignment->Wanted()});
  }
  return groups;
}

}  // namespace

std::string StreamLabel(std::string_view account, std::string_view name) {
  return "stream " + std::string(name) + " of account " + std::string(account);
}

bool CheckGroups(Cluster& cluster, const Questions::Answers& answers, StopCheck& check) {
  std::vector<OwnGroup> groups;
  bool has_all = true;
  for (const auto& of_shard : SurveyShards(cluster.engine(), &OwnGroups)) {
    has_all &= of_shard.has_value();
    if (of_shard) groups.insert(groups.end(), of_shard->begin(), of_shard->end());
  }
  std::ranges::sort(groups, [](const OwnGroup& one, const OwnGroup& other) {
    return one.assignment->key < other.assignment->key;
  });
  const Absences absences(cluster, answers);
  size_t members = 0;
  for (const auto& [id, server] : cluster.state().servers()) members += server.removed_ns == 0;
  CheckGroup(cluster, absences, cluster.meta().group().applied().members.voters, 0,
             {.label = "meta group, which creates and changes streams,", .assigned = members},
             check);
  for (const auto& [stream, voters] : groups) {
    CheckGroup(cluster, absences, voters, stream->group,
               {.label = StreamLabel(stream->key.account, stream->key.name),
                .in_memory = stream->in_memory(),
                .assigned = stream->peers.size()},
               check);
  }
  return has_all;
}

std::vector<GroupId> UnhealthyGroups(Cluster& cluster) {
  std::vector<GroupId> groups;
  for (const auto& [key, assignment] : cluster.state().streams()) {
    const Peer* const peer = assignment->On(cluster.self());
    if (peer != nullptr && cluster.Owns(key) && !ReplicaError(cluster, *assignment, *peer).empty())
      groups.push_back(assignment->group);
  }
  return groups;
}

}  // namespace martlet::jetstream
