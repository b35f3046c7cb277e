// What answers, advisories and the monitor say about groups and their members.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/shared/meta_state.h"
#include "json/writer.h"
#include "raft/group.h"

namespace martlet::jetstream {

inline constexpr std::string_view kServerIsRemoved =
    "JetStream has removed this server from its cluster; restart it to join again";

class Cluster;
class Replica;
struct ConsumerRecord;
struct Report;
struct ReportRequest;

/// Tools tell consumers apart by their groups, so each has a name for the one that they share.
std::string GroupName(const Replica& replica, std::string_view consumer = {});
std::string ServerName(Cluster& cluster, ServerId server);
/// Empty if the group has none that is online.
std::string LeaderName(Cluster& cluster, const raft::Group& group);
/// Why this server is no healthy member of the meta group; empty: it is. On the first shard.
std::string MetaError(Cluster& cluster);
/// The same for its place in a stream, on the shard of that.
std::string ReplicaError(Cluster& cluster, const Assignment& assignment, const Peer& peer);

/// The member `cluster` of a stream or one of its consumers.
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 7.2.
void WriteClusterInfo(Cluster& cluster, const Replica& replica, json::Writer& json,
                      std::string_view consumer = {}, int64_t consumer_replicas = 0);
/// The member `alternates` of a stream that has mirrors.
void WriteAlternates(Cluster& cluster, const Replica& replica, json::Writer& json);
/// The members `stream_raft_group` and `consumer_raft_groups` in /jsz.
void WriteGroupNames(const Replica& replica, bool of_consumers, json::Writer& json);
/// The members of a stream's info, from a replica that does not lead.
void WriteReplicaInfo(Cluster& cluster, const Replica& replica, bool with_config,
                      json::Writer& json, bool names_leader = true);
/// The same for one of its consumers, as a whole object.
void WriteReplicaConsumer(Cluster& cluster, const Replica& replica, const ConsumerRecord& consumer,
                          json::Writer& json);
/// The member `consumer_detail` of such a replica in /jsz.
void WriteReplicaConsumers(Cluster& cluster, const Replica& replica, json::Writer& json);

void AdviseLeader(Cluster& cluster, const Replica& replica);
void AdviseQuorumLost(Cluster& cluster, const Replica& replica);
void AdviseMetaLeader(Cluster& cluster);

/// The JSON object about the meta group in /jsz and /varz.
std::string DescribeMeta(Cluster& cluster);
/// Of the replicas that this shard should have.
std::vector<OfflineStream> UnhealthyReplicas(Cluster& cluster, const ReportRequest& request);
/// Their members of /raftz, by name.
std::vector<std::pair<std::string, std::string>> DescribeRaftGroups(Cluster& cluster,
                                                                    const std::string& account);
/// Adds the meta group, and the replicas of all shards that are not healthy. It may suspend the
/// calling turn: see Gather().
void AddToReport(Cluster& cluster, const ReportRequest& request, Report& report);

}  // namespace martlet::jetstream
