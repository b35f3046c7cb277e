// What answers, advisories and the monitor say about groups and their members.
#pragma once

#include <string>
#include <string_view>

#include "json/writer.h"

namespace martlet::jetstream {

class Cluster;
class Replica;
struct Report;
struct ReportRequest;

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
                      json::Writer& json);
/// The member `consumer_detail` of such a replica in /jsz.
void WriteReplicaConsumers(Cluster& cluster, const Replica& replica, json::Writer& json);

void AdviseLeader(Cluster& cluster, const Replica& replica);
void AdviseQuorumLost(Cluster& cluster, const Replica& replica);
void AdviseMetaLeader(Cluster& cluster);

/// The JSON object about the meta group in /jsz and /varz.
std::string DescribeMeta(Cluster& cluster);
/// Adds the meta group, and the replicas here that are not healthy.
void AddToReport(Cluster& cluster, const ReportRequest& request, Report& report);

}  // namespace martlet::jetstream
