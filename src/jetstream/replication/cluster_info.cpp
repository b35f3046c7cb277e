#include "jetstream/replication/cluster_info.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/advisory.h"
#include "jetstream/api/monitor_report.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/members/member_steps.h"
#include "jetstream/replication/meta/lost_streams.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/replica/replica_survey.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kMetaGroupName = "_meta_";
constexpr size_t kUnhealthyMax = 1024;

// The member `replicas`, by name. Only a leader knows how far the others are.
void WriteMembers(Cluster& cluster, const raft::Group& group, const std::vector<MemberId>& members,
                  bool with_self, json::Writer& json) {
  std::multimap<std::string, MemberId> by_name;
  for (const MemberId member : members) {
    const ServerId server = raft::ServerOf(member);
    if (with_self || member != group.self() || LeaderName(cluster, group).empty()) {
      by_name.emplace(ServerName(cluster, server), member);
    }
  }
  if (by_name.empty()) return;
  const std::vector<raft::Group::Peer> peers = group.Peers();
  json.Key("replicas");
  json.BeginArray();
  for (const auto& [name, member] : by_name) {
    const ServerId server = raft::ServerOf(member);
    const auto peer = std::ranges::find(peers, member, &raft::Group::Peer::id);
    const bool is_self = member == group.self();
    const bool is_current = is_self || member == group.leader()
                                ? !LeaderName(cluster, group).empty()
                                : peer != peers.end() && peer->votes &&
                                      IsCurrent(*peer, group.committed()) &&
                                      cluster.servers().CanLead(server, group.id());
    const uint64_t silent_ms = is_self ? UINT64_MAX : cluster.node().SilentMs(server);
    json.BeginObject();
    json.Member("name", std::string_view(name));
    json.Member("current", is_current);
    json.OptionalMember("offline", !cluster.servers().IsOnline(server));
    // Tools take 0 for a server that was never heard of.
    json.Member("active",
                silent_ms == UINT64_MAX ? 0 : std::max<uint64_t>(silent_ms, 1) * kMillisecondNs);
    if (peer != peers.end() && !is_current) {
      json.OptionalMember("lag", group.committed() - std::min(peer->matched, group.committed()));
    }
    json.Member("peer", std::string_view(PeerId(name)));
    json.EndObject();
  }
  json.EndArray();
}

std::vector<MemberId> MembersOf(Cluster& cluster, const Replica& replica) {
  const auto assignment = cluster.state().Find(replica.key());
  if (assignment == nullptr) return replica.group().applied().members.voters;
  std::vector<MemberId> members = assignment->Wanted();
  // Only a leader can take a removed server out of the group, and there may be none.
  for (const Peer& peer : assignment->leaving) {
    if (!IsStoreGone(cluster, peer.server())) members.push_back(peer.member);
  }
  return members;
}

void WriteDesired(Cluster& cluster, const Assignment& assignment, json::Writer& json) {
  json.Key("desired");
  json.BeginObject();
  json.Member("created", std::string_view(base::GoTime(assignment.changed_ns)));
  json.OptionalMember("name", cluster.engine().settings.cluster_name);
  json.Key("replicas");
  json.BeginArray();
  for (const Peer& peer : assignment.peers) {
    const std::string name = ServerName(cluster, peer.server());
    json.BeginObject();
    json.Member("name", std::string_view(name));
    json.OptionalMember("offline", !cluster.servers().IsOnline(peer.server()));
    json.Member("peer", std::string_view(PeerId(name)));
    json.EndObject();
  }
  json.EndArray();
  if (!assignment.former.empty()) {
    json.Key("origin");
    json.BeginObject();
    json.Member("replicas", assignment.former.size());
    FieldWriter(json).Optional("placement", assignment.former_placement);
    json.EndObject();
  }
  json.EndObject();
}

void Tell(Cluster& cluster, const Replica& replica, const std::string& event, const char* type,
          std::string_view consumer) {
  const Account* const account = cluster.engine().find_account(replica.key().account);
  if (account == nullptr) return;
  std::string subject = "ADVISORY." + event + "." + replica.key().name;
  if (!consumer.empty()) subject.append(".").append(consumer);
  Advise(replica.strand(), account->id(), subject, type, [&](json::Writer& json) {
    json.Member("stream", std::string_view(replica.key().name));
    json.OptionalMember("consumer", consumer);
    json.OptionalMember("leader", LeaderName(cluster, replica.group()));
    WriteMembers(cluster, replica.group(), MembersOf(cluster, replica), true, json);
  });
}

std::vector<MemberId> MetaMembers(Cluster& cluster) {
  std::vector<MemberId> members;
  for (const auto& [id, server] : cluster.state().servers()) {
    if (server.removed_ns == 0) members.push_back(server.member);
  }
  return members;
}

void WriteRaftGroup(Cluster& cluster, const raft::Group& group, json::Writer& json) {
  const size_t voters = group.applied().members.voters.size();
  const std::string leader = LeaderName(cluster, group);
  json.BeginObject();
  json.Member("id", std::string_view(PeerId(cluster.engine().settings.server_name)));
  json.Member("state", !group.failure().empty() ? "CLOSED"
                       : group.is_leader()      ? "LEADER"
                                                : "FOLLOWER");
  json.Member("size", voters);
  json.Member("quorum_needed", voters / 2 + 1);
  json.Member("committed", group.committed());
  json.Member("applied", group.applied().index);
  json.OptionalMember("catching_up", group.needs_copy());
  if (!leader.empty()) json.Member("leader", std::string_view(PeerId(leader)));
  json.Member("ever_had_leader", group.applied().term > 1);
  json.Member("term", group.term());
  json.Member("pterm", group.applied().term);
  json.Member("pindex", group.last_index());
  json.Key("peers");
  json.BeginObject();
  const std::vector<raft::Group::Peer> peers = group.Peers();
  for (const auto* const list :
       {&group.applied().members.voters, &group.applied().members.learners}) {
    for (const MemberId member : *list) {
      if (member == group.self()) continue;
      const std::string name = ServerName(cluster, raft::ServerOf(member));
      const auto peer = std::ranges::find(peers, member, &raft::Group::Peer::id);
      json.Key(PeerId(name));
      json.BeginObject();
      json.Member("name", std::string_view(name));
      json.Member("known", true);
      if (peer != peers.end() && peer->silent_ms != UINT64_MAX) {
        json.OptionalMember("last_replicated_index", peer->matched);
        json.Member("last_seen",
                    std::string_view(base::GoDuration(std::chrono::milliseconds(peer->silent_ms))));
      }
      json.EndObject();
    }
  }
  json.EndObject();
  json.EndObject();
}

// As in the reference, a request without an account is about the system account.
std::string DescribeAllGroups(Cluster& cluster, const std::string& wanted) {
  const std::string& system = cluster.engine().settings.system_account_name;
  const std::string& account = wanted.empty() ? system : wanted;
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  json.Key(account);
  json.BeginObject();
  if (account == system) {
    json.Key(kMetaGroupName);
    WriteRaftGroup(cluster, cluster.meta().group(), json);
  }
  const auto describe = [account](Cluster& own) { return DescribeRaftGroups(own, account); };
  for (const auto& groups : SurveyShards(cluster.engine(), describe)) {
    if (!groups) continue;
    for (const auto& [name, group] : *groups) {
      json.Key(name);
      json.Json(group);
    }
  }
  json.EndObject();
  json.EndObject();
  return text;
}

// Their names, if the others are no majority.
std::string MissingVoters(Cluster& cluster, const std::vector<MemberId>& voters) {
  std::string names;
  size_t missing = 0;
  for (const MemberId voter : voters) {
    const ServerId server = raft::ServerOf(voter);
    if (!cluster.servers().IsOnline(server))
      names += (missing++ == 0 ? "" : ", ") + ServerName(cluster, server);
  }
  return 2 * missing >= voters.size() ? names : "";
}

std::string CureForMissing(const std::string& names, const std::string& request) {
  if (names.empty()) return {};
  return "; start " + names +
         " or, if they run, add one of them to cluster.routes and reload. Only if they are gone "
         "for good, send " +
         request + ", which gives up what only they had";
}

// Empty: the replica's error says what is wrong, or passes by itself.
std::string CureFor(Cluster& cluster, const Assignment& stream) {
  const std::string request = "$JS.API.STREAM.RESCUE." + stream.key.name + " in its account";
  const bool lacks_only_copy = stream.Servers().size() == 1 && stream.peers.front().started &&
                               !stream.in_memory() &&
                               cluster.replicas().Find(stream.key) == nullptr;
  if (lacks_only_copy || NeedsRescue(cluster, stream) ||
      (stream.is_stranded() && !cluster.servers().RescuesUnasked(stream)))
    return "; bring its stores back, or send " + request +
           " to go on with what is left and lose the rest";
  return stream.is_stranded() ? "" : CureForMissing(MissingVoters(cluster, stream.voters), request);
}

// It was given a stream that nobody can send it, and so holds nothing of that. One that replaces a
// wiped voter does count, or a rolling update would go on to wipe the next.
bool AwaitsUnavailableStream(Cluster& cluster, const Assignment& stream, const Peer& peer) {
  if (peer.started || std::ranges::count(stream.voters, peer.member) > 0) return false;
  const Replica* const replica = cluster.replicas().Find(stream.key);
  return (replica == nullptr || replica->group().applied().index == 0) &&
         stream.Survivors() == stream.voters && !MissingVoters(cluster, stream.voters).empty();
}

// An operator who turns JetStream off for an account does so on all servers, and keeps the account.
bool LacksAccountByMistake(Cluster& cluster, const Assignment& stream) {
  if (!LacksJetStream(cluster.engine(), stream.key.account)) return false;
  const Account* const account = cluster.engine().find_account(stream.key.account);
  return account == nullptr || !account->is_known() ||
         std::ranges::any_of(stream.peers, [&](const Peer& peer) {
           return peer.server() != cluster.self() &&
                  cluster.servers().CanLead(peer.server(), stream.group);
         });
}

}  // namespace

std::string GroupName(const Replica& replica, std::string_view consumer) {
  const StreamConfig& config = replica.store().config();
  return (consumer.empty() ? "S-R" : "C-R") + std::to_string(config.replicas) +
         (config.storage == Storage::kMemory ? "M-" : "F-") +
         auth::ShortHash(std::to_string(replica.group().id()).append(consumer));
}

std::string ServerName(Cluster& cluster, ServerId server) {
  if (server == cluster.self()) return cluster.engine().settings.server_name;
  const note::Status* const status = cluster.servers().StatusOf(server);
  return status != nullptr ? status->server.name : cluster.state().NameOf(server);
}

std::string LeaderName(Cluster& cluster, const raft::Group& group) {
  const ServerId leader = raft::ServerOf(group.leader());
  return leader != 0 && cluster.servers().IsOnline(leader) ? ServerName(cluster, leader) : "";
}

std::string MetaError(Cluster& cluster) {
  constexpr const char* kNoLog = "JetStream has not read the log of its cluster";
  const MetaGroup& meta = cluster.meta();
  if (!cluster.is_started()) return kNoLog;
  const ShardStatus all = cluster.status().ServerStatus();
  if (!all.disk_failure.empty()) return "JetStream cannot write to its disk: " + all.disk_failure;
  if (all.disk_hangs) return "JetStream waits for its disk";
  if (std::string why = cluster.status().WhyKeptOut(); !why.empty()) return why;
  const ServerRecord* const own = cluster.state().FindServer(cluster.self());
  if (own != nullptr && own->run == cluster.run() && cluster.rejoin().is_outside())
    return std::string(kServerIsRemoved);
  const std::vector<MemberId>& voters = meta.group().applied().members.voters;
  if (meta.leader() == 0) {
    return "JetStream has not established contact with a meta leader" +
           CureForMissing(MissingVoters(cluster, voters),
                          "$JS.API.META.RESCUE in the system account");
  }
  const bool has_place = std::ranges::binary_search(voters, meta.group().self());
  if (!cluster.keeps_up_with_meta() || own == nullptr || own->run != cluster.run() || !has_place) {
    return "JetStream is not current with the meta leader";
  }
  return all.is_ready ? "" : kNoLog;
}

std::string ReplicaError(Cluster& cluster, const Assignment& assignment, const Peer& peer) {
  const Replica* const replica = cluster.replicas().Find(assignment.key);
  if (replica == nullptr) return "stream not found";
  if (std::string why = replica->Unfitness(); !why.empty()) return "its replica " + why;
  const raft::Group& group = replica->group();
  const bool is_handed_over = replica->watch.is_handed_over();
  if ((LeaderName(cluster, group).empty() && !is_handed_over) || replica->watch.is_stuck())
    return "group has no leader";
  // Its only voter is elected at once, and takes messages only when it has applied its log.
  if (group.is_leader() && !replica->has_other_voters() && !replica->leads())
    return "group has no leader";
  const bool votes = std::ranges::binary_search(group.applied().members.voters, peer.member);
  const bool is_current = group.has_caught_up() || is_handed_over;
  return votes && is_current && group.self() == peer.member ? "" : "group node unhealthy";
}

std::string DescribeMeta(Cluster& cluster) {
  const raft::Group& group = cluster.meta().group();
  const std::vector<MemberId> members = MetaMembers(cluster);
  const std::string leader = LeaderName(cluster, group);
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  json.OptionalMember("name", cluster.engine().settings.cluster_name);
  json.OptionalMember("leader", leader);
  if (!leader.empty()) json.Member("peer", std::string_view(PeerId(leader)));
  WriteMembers(cluster, group, members, false, json);
  json.Member("cluster_size", members.size());
  json.Member("quorum_needed", group.applied().members.voters.size() / 2 + 1);
  const uint64_t unapplied = group.committed() - std::min(group.applied().index, group.committed());
  json.Member("pending", unapplied);
  const ShardStatus all = cluster.status().ServerStatus();
  json.Member("pending_requests", all.kept_requests);
  json.Member("pending_infos", 0);  // they have no queue of their own
  cluster.meta().WriteSnapshotInfo(json);
  const raft::Node::Counters& counters = all.frames;
  json.Key("dropped_frames");
  json.BeginObject();
  json.Member("malformed", counters.malformed_frames);
  json.Member("foreign", counters.foreign_frames);
  json.Member("stale", counters.stale_messages);
  json.Member("unsent", counters.unsent_frames);
  json.EndObject();
  json.EndObject();
  return text;
}

namespace {

void WriteGroup(Cluster& cluster, const Replica& replica, json::Writer& json,
                std::string_view consumer, int64_t consumer_replicas, bool names_leader) {
  const raft::Group& group = replica.group();
  const Settings& settings = cluster.engine().settings;
  const std::vector<MemberId> members = MembersOf(cluster, replica);
  // Clients check that a consumer has no more peers than they have asked for.
  const bool has_peers = (members.size() > 1 || (!replica.leads() && replica.has_other_voters())) &&
                         consumer_replicas != 1;
  json.Key("cluster");
  json.BeginObject();
  json.OptionalMember("name", settings.cluster_name);
  if (has_peers) json.Member("raft_group", std::string_view(GroupName(replica, consumer)));
  if (names_leader) json.OptionalMember("leader", LeaderName(cluster, group));
  if (has_peers) {
    if (replica.leads()) {
      json.Member("leader_since", std::string_view(base::GoTime(replica.leadership.since_ns())));
    }
    json.Member("system_account", true);
    json.OptionalMember("traffic_account", settings.system_account_name);
    WriteMembers(cluster, group, members, !names_leader, json);
  }
  const auto assignment = cluster.state().Find(replica.key());
  if (assignment != nullptr &&
      (!assignment->leaving.empty() || assignment->Wanted() != group.applied().members.voters)) {
    WriteDesired(cluster, *assignment, json);
  }
  json.EndObject();
}

}  // namespace

void WriteClusterInfo(Cluster& cluster, const Replica& replica, json::Writer& json,
                      std::string_view consumer, int64_t consumer_replicas) {
  WriteGroup(cluster, replica, json, consumer, consumer_replicas, /*names_leader=*/true);
}

void WriteAlternates(Cluster& cluster, const Replica& replica, json::Writer& json) {
  const StreamKey& key = replica.key();
  const Settings& settings = cluster.engine().settings;
  std::vector<std::string> names = cluster.state().CatalogOf(key.account).NamesMirroring(key.name);
  if (names.empty()) return;
  names.insert(names.begin(), key.name);
  json.Key("alternates");
  json.BeginArray();
  for (const std::string& name : names) {
    json.BeginObject();
    json.Member("name", std::string_view(name));
    json.OptionalMember("domain", settings.options.domain);
    json.Member("cluster", std::string_view(settings.cluster_name));
    json.EndObject();
  }
  json.EndArray();
}

void WriteGroupNames(const Replica& replica, bool of_consumers, json::Writer& json) {
  json.Member("stream_raft_group", std::string_view(GroupName(replica)));
  if (!of_consumers || replica.store().consumers() == 0) return;
  json.Key("consumer_raft_groups");
  json.BeginArray();
  const StreamRecord record = replica.store().Record();
  for (const ConsumerRecord& consumer : record.replica->consumers) {
    json.BeginObject();
    json.Member("name", std::string_view(consumer.name));
    json.Member("raft_group", std::string_view(GroupName(replica, consumer.name)));
    json.EndObject();
  }
  json.EndArray();
}

void WriteReplicaInfo(Cluster& cluster, const Replica& replica, bool with_config,
                      json::Writer& json, bool names_leader) {
  const ReplicaStore& store = replica.store();
  if (with_config) {
    json.Key("config");
    WriteFields(WithoutHomes(store.config()), json);
  }
  json.Member("created", std::string_view(base::GoTime(store.declared_ns())));
  WriteLogState(*store.log(), store.consumers(), json);
  WriteGroup(cluster, replica, json, {}, 0, names_leader);
  // As in the reference, only the leader knows how far they are.
  const auto write_origin = [&](const StreamSource& origin) {
    json.BeginObject();
    json.Member("name", std::string_view(origin.name));
    json.Member("lag", 0);
    json.Member("active", -1);
    json.EndObject();
  };
  if (store.config().mirror) {
    json.Key("mirror");
    write_origin(*store.config().mirror);
  } else if (!store.config().sources.empty()) {
    json.Key("sources");
    json.BeginArray();
    for (const StreamSource& origin : store.config().sources) write_origin(origin);
    json.EndArray();
  }
}

void WriteReplicaConsumer(Cluster& cluster, const Replica& replica, const ConsumerRecord& consumer,
                          json::Writer& json) {
  const auto write_pair = [&](std::string_view name, const std::vector<uint64_t>& pair) {
    json.Key(name);
    json.BeginObject();
    json.Member("consumer_seq", pair.size() == 2 ? pair[0] : 0);
    json.Member("stream_seq", pair.size() == 2 ? pair[1] : 0);
    json.EndObject();
  };
  json.BeginObject();
  json.Member("stream_name", std::string_view(replica.key().name));
  json.Member("name", std::string_view(consumer.name));
  json.Member("created", std::string_view(base::GoTime(consumer.created_ns)));
  json.Key("config");
  WriteFields(consumer.config, json);
  write_pair("delivered", consumer.delivered);
  write_pair("ack_floor", consumer.floor);
  json.Member("num_ack_pending", consumer.pending.size() / 3);
  json.Member("num_redelivered", consumer.redelivered.size() / 2);
  // As in the reference, only the leader counts these.
  json.Member("num_waiting", 0);
  json.Member("num_pending", 0);
  WriteClusterInfo(cluster, replica, json, consumer.name, consumer.config.replicas);
  json.EndObject();
}

void WriteReplicaConsumers(Cluster& cluster, const Replica& replica, json::Writer& json) {
  if (replica.store().consumers() == 0) return;
  const StreamRecord record = replica.store().Record();
  json.Key("consumer_detail");
  json.BeginArray();
  for (const ConsumerRecord& consumer : record.replica->consumers) {
    WriteReplicaConsumer(cluster, replica, consumer, json);
  }
  json.EndArray();
}

void AdviseLeader(Cluster& cluster, const Replica& replica) {
  if (replica.store().config().replicas <= 1) return;
  Tell(cluster, replica, "STREAM.LEADER_ELECTED", "advisory.v1.stream_leader_elected", {});
  for (const auto& [name, consumer] : replica.strand().stream->consumers()) {
    if (!consumer->is_durable()) continue;
    Tell(cluster, replica, "CONSUMER.LEADER_ELECTED", "advisory.v1.consumer_leader_elected", name);
  }
}

void AdviseQuorumLost(Cluster& cluster, const Replica& replica) {
  Tell(cluster, replica, "STREAM.QUORUM_LOST", "advisory.v1.stream_quorum_lost", {});
}

void AdviseMetaLeader(Cluster& cluster) {
  const Settings& settings = cluster.engine().settings;
  if (!settings.system_account) return;
  Advise(Strands::Current(), *settings.system_account, "ADVISORY.DOMAIN.LEADER_ELECTED",
         "advisory.v1.domain_leader_elected", [&](json::Writer& json) {
           json.Member("leader", std::string_view(PeerId(settings.server_name)));
           WriteMembers(cluster, cluster.meta().group(), MetaMembers(cluster), true, json);
           json.Member("cluster", std::string_view(settings.cluster_name));
           json.OptionalMember("domain", settings.options.domain);
         });
}

std::vector<std::pair<std::string, std::string>> DescribeRaftGroups(Cluster& cluster,
                                                                    const std::string& account) {
  std::vector<std::pair<std::string, std::string>> groups;
  for (auto at = cluster.replicas().all().lower_bound({account, {}});
       at != cluster.replicas().all().end() && at->first.account == account; ++at) {
    json::Writer json(groups.emplace_back(GroupName(*at->second), "").second);
    WriteRaftGroup(cluster, at->second->group(), json);
  }
  return groups;
}

std::vector<OfflineStream> UnhealthyReplicas(Cluster& cluster, const ReportRequest& request) {
  std::vector<OfflineStream> found;
  for (const auto& [key, assignment] : cluster.state().streams()) {
    if (found.size() >= kUnhealthyMax) break;
    const auto peer = std::ranges::find(assignment->peers, cluster.self(), &Peer::server);
    if (peer == assignment->peers.end() ||
        (!request.account.empty() && request.account != key.account) ||
        (!request.stream.empty() && request.stream != key.name) || !cluster.Owns(key)) {
      continue;
    }
    const Account* const account = cluster.engine().find_account(key.account);
    if ((account == nullptr || !account->enabled()) && !LacksAccountByMistake(cluster, *assignment))
      continue;
    if (request.stream.empty() && cluster.new_replicas().Has(key)) continue;
    std::string error = ReplicaError(cluster, *assignment, *peer);
    if (error.empty() || AwaitsUnavailableStream(cluster, *assignment, *peer)) continue;
    error += CureFor(cluster, *assignment);
    found.push_back(
        {.account = key.account, .name = key.name, .reason = std::move(error), .is_replica = true});
  }
  return found;
}

void AddToReport(Cluster& cluster, const ReportRequest& request, Report& report) {
  report.meta_error = MetaError(cluster);
  if (!cluster.is_started()) return;
  report.meta_cluster = DescribeMeta(cluster);
  if (request.raft) report.raft_groups = DescribeAllGroups(cluster, request.account);
  const auto look = [request](Cluster& own) { return UnhealthyReplicas(own, request); };
  for (auto& streams : SurveyShards(cluster.engine(), look)) {
    if (!streams && report.meta_error.empty()) report.meta_error = kShardIsSilent;
    for (size_t i = 0; streams && i < streams->size() && report.offline.size() < kUnhealthyMax; ++i)
      report.offline.push_back(std::move((*streams)[i]));
  }
}

}  // namespace martlet::jetstream
