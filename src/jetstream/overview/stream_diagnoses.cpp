#include "jetstream/overview/stream_diagnoses.h"

#include <algorithm>
#include <map>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/overview/rows.h"
#include "jetstream/overview/shared_subjects.h"
#include "jetstream/overview/stop_check.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/replica.h"
#include "jetstream/replication/replica_survey.h"
#include "jetstream/replication/wire.h"
#include "json/reader.h"
#include "json/writer.h"

namespace martlet::jetstream {
namespace {

using Severity = metrics::Diagnosis::Severity;

enum OverviewPart : uint8_t { kLedStreams, kMetaError, kUnhealthyGroups, kOverviewParts };
constexpr size_t kNamedMax = 8;

std::string StreamLabel(std::string_view account, std::string_view name) {
  return "stream " + std::string(name) + " of account " + std::string(account);
}

void WriteRow(const StreamRow& row, json::Writer& json) {
  json.BeginObject();
  json.Member("account", row.account);
  json.Member("name", row.name);
  json.OptionalMember("leader", row.leader);
  json.Member("replicas", row.replicas);
  json.Member("messages", row.messages);
  json.Member("bytes", row.bytes);
  json.Member("consumer_count", row.consumer_count);
  json.Key("followers");
  json.BeginArray();
  for (const PeerRow& peer : row.peers) {
    json.BeginObject();
    json.Member("name", peer.server);
    json.Member("lag", peer.lag);
    json.Member("current", peer.is_current);
    json.EndObject();
  }
  json.EndArray();
  json.Key("consumers");
  json.BeginArray();
  for (const ConsumerRow& consumer : row.consumers) {
    json.BeginObject();
    json.Member("name", consumer.name);
    json.Member("num_pending", consumer.undelivered);
    json.Member("num_ack_pending", consumer.unacknowledged);
    json.Member("num_redelivered", consumer.redelivered);
    json.Member("num_waiting", consumer.waiting);
    json.EndObject();
  }
  json.EndArray();
  json.EndObject();
}

std::string LedStreams(Context& asker, uint64_t rows_max) {
  std::vector<StreamRow> rows;
  if (rows_max > 0) rows = CollectRows(asker);
  std::erase_if(rows, [](const StreamRow& row) { return !row.is_led_here; });
  LimitRows(rows, rows_max, rows_max);
  std::string text;
  json::Writer json(text);
  json.BeginArray();
  for (const StreamRow& row : rows) WriteRow(row, json);
  json.EndArray();
  return text;
}

/// What the other servers have said of themselves.
class Absences {
 public:
  Absences(Cluster& cluster, const Questions::Answers& answers)
      : cluster_(cluster), answers_(answers) {
    for (const auto& [server, texts] : answers) {
      if (texts.size() >= kOverviewParts &&
          !FromWire(texts[kUnhealthyGroups], unhealthy_[server])) {
        unhealthy_.erase(server);
      }
    }
  }

  /// Empty if the group can count on that server. Group 0 is the meta group.
  std::string Of(ServerId server, GroupId group) const {
    const std::string name = ServerName(cluster_, server);
    if (!cluster_.servers().IsOnline(server)) return name + " is offline";
    const auto answer = answers_.find(server);
    if (answer == answers_.end()) return name + " does not answer";
    if (!cluster_.servers().CanLead(server, 0)) return name + " is stopping or cannot write";
    // An earlier release does not know the question, and only its status tells.
    const auto unhealthy = unhealthy_.find(server);
    const bool is_current =
        cluster_.servers().CanLead(server, group) &&
        (unhealthy == unhealthy_.end() || (answer->second[kMetaError].empty() &&
                                           !std::ranges::binary_search(unhealthy->second, group)));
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
    if (std::string why = absences.Of(server, id); !why.empty())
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

// False: a shard has not told its groups.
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
  CheckGroup(cluster, absences, cluster.meta().group().applied().members.voters, 0,
             {.label = "meta group, which creates and changes streams,"}, check);
  for (const auto& [stream, voters] : groups) {
    CheckGroup(cluster, absences, voters, stream->group,
               {.label = StreamLabel(stream->key.account, stream->key.name),
                .in_memory = stream->in_memory()},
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

void DiagnoseServers(Cluster& cluster, std::vector<metrics::Diagnosis>& out) {
  for (const auto& [id, server] : cluster.state().servers()) {
    if (server.removed_ns != 0) continue;
    const note::Status* const status = cluster.servers().StatusOf(id);
    if (!cluster.servers().IsOnline(id)) {
      out.push_back(
          {"member_offline", Severity::kError,
           "Server " + server.name + " is a member of the JetStream cluster and is offline.",
           "Start it. Only if it is gone for good, with the streams that it alone has, "
           "run: nats server cluster peer-remove " +
               server.name});
    } else if (status != nullptr && status->tick_ms >= 3 * raft::Node::kTickMs) {
      out.push_back(
          {"overload", Severity::kWarning,
           "JetStream on server " + server.name + " runs " + std::to_string(status->tick_ms / 2) +
               " ms late. The cluster has lengthened its timeouts, so a failover takes longer.",
           "Give that server more CPU, or less work."});
    }
  }
}

void DiagnoseUnavailable(Cluster& cluster, std::vector<metrics::Diagnosis>& out) {
  const std::vector<const Assignment*> streams = UnavailableStreams(cluster);
  for (size_t i = 0; i < std::min(streams.size(), kNamedMax); ++i) {
    const Assignment& stream = *streams[i];
    const std::vector<MemberId>& voters = stream.voters.empty() ? stream.first : stream.voters;
    std::string away;
    for (const MemberId member : voters) {
      if (cluster.servers().IsOnline(raft::ServerOf(member))) continue;
      away += (away.empty() ? "" : ", ") + ServerName(cluster, raft::ServerOf(member));
    }
    out.push_back({"stream_unavailable", Severity::kError,
                   "The " + StreamLabel(stream.key.account, stream.key.name) + " is unavailable: " +
                       (voters.size() == 1 ? "its only copy is on " + away + "."
                                           : "it has no majority without " + away + "."),
                   "Start " + away + " with its store, or restore the stream from a backup."});
  }
  if (streams.size() > kNamedMax) {
    out.push_back(
        {"stream_unavailable", Severity::kError,
         "More streams are unavailable: " + std::to_string(streams.size() - kNamedMax) + ".",
         "Start the servers that are offline."});
  }
}

void DiagnoseOwn(const Report& report, std::vector<metrics::Diagnosis>& out) {
  if (!report.meta_error.empty()) {
    out.push_back({"meta_group", Severity::kError, report.meta_error + ".",
                   "If this lasts, check the disk, and that a majority of the servers is running "
                   "and connected."});
  }
  for (size_t i = 0; i < std::min(report.offline.size(), kNamedMax); ++i) {
    const OfflineStream& stream = report.offline[i];
    out.push_back(
        {"stream", Severity::kError, stream.Describe() + ".",
         stream.is_replica
             ? "A replica catches up by itself once a majority of the stream's servers is there."
             : "Make its files readable, or delete the stream; the log has the details."});
  }
  if (report.offline.size() > kNamedMax) {
    out.push_back({"stream", Severity::kError, "More streams are not healthy.",
                   "/healthz?details=true lists them."});
  }
}

}  // namespace

std::vector<std::string> AnswerOverview(Context& asker, uint64_t rows_max) {
  constexpr uint64_t kRowsMax = 1000;
  std::vector<std::string> texts(kOverviewParts);
  texts[kLedStreams] = LedStreams(asker, std::min(rows_max, kRowsMax));
  Cluster& cluster = *asker.engine.cluster;
  texts[kMetaError] = MetaError(cluster);
  std::vector<GroupId> unhealthy;
  for (const auto& groups : SurveyShards(asker.engine, &UnhealthyGroups)) {
    if (groups) {
      unhealthy.insert(unhealthy.end(), groups->begin(), groups->end());
    } else if (texts[kMetaError].empty()) {
      texts[kMetaError] = kShardIsSilent;
    }
  }
  std::ranges::sort(unhealthy);
  texts[kUnhealthyGroups] = ToWire(unhealthy);
  return texts;
}

void Diagnose(Context& asker, const ReportRequest& request, Report& report) {
  DiagnoseOwn(report, report.diagnoses);
  if (!asker.settings.gateway_name.empty()) {
    std::shared_ptr<SharedSubjects>& shared = asker.engine.shared_subjects;
    if (shared == nullptr) shared = std::make_shared<SharedSubjects>();
    shared->Diagnose(asker, report.diagnoses);
  }
  Cluster* const cluster = asker.engine.cluster;
  StopCheck check;
  if (cluster == nullptr) {
    for (const Account* const account : asker.engine.enabled_accounts()) {
      for (const std::string& name : account->catalog().Names({})) {
        const auto config = account->catalog().Find(name).config;
        check.Add({.label = StreamLabel(account->name(), name),
                   .in_memory = config != nullptr && config->storage == Storage::kMemory});
      }
    }
    report.stop_reasons = check.Finish();
    report.listing = LedStreams(asker, request.streams_max);
    return;
  }
  Questions::Answers answers;
  if (cluster->is_started()) {
    answers = cluster->questions().Ask(
        cluster->servers().Online(),
        {.kind = note::Question::Kind::kOverview, .revision = request.streams_max});
    DiagnoseServers(*cluster, report.diagnoses);
    DiagnoseUnavailable(*cluster, report.diagnoses);
    if (!CheckGroups(*cluster, answers, check) && report.meta_error.empty())
      report.meta_error = kShardIsSilent;
  }
  report.stop_reasons = check.Finish();
  if (!report.meta_error.empty()) {
    report.stop_reasons.push_back(
        {"unknown", Severity::kError,
         "This server may not know all its streams. " + report.meta_error + ".",
         "Wait, or ask the other servers whether they are healthy."});
  }
  json::Writer json(report.listing);
  json.BeginArray();
  for (const auto& [server, texts] : answers) {
    if (texts.empty()) continue;
    (void)json::ReadArray(texts[kLedStreams], [&](const json::Value& row) {
      if (row.kind == json::Kind::kObject) json.Json(row.text);
    });
  }
  json.EndArray();
}

}  // namespace martlet::jetstream
