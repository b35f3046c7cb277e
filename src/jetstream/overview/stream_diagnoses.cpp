#include "jetstream/overview/stream_diagnoses.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/gather.h"
#include "jetstream/overview/closed_accounts.h"
#include "jetstream/overview/group_quorums.h"
#include "jetstream/overview/offload_overview.h"
#include "jetstream/overview/rows.h"
#include "jetstream/overview/shared_subjects.h"
#include "jetstream/overview/stop_check.h"
#include "jetstream/overview/storage_overview.h"
#include "jetstream/overview/stream_listing.h"
#include "jetstream/overview/stuck_consumers.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/replica/replica_survey.h"
#include "jetstream/shared/wire.h"
#include "jetstream/supercluster/supercluster.h"
#include "json/reader.h"
#include "json/writer.h"
#include "metrics/search.h"

namespace martlet::jetstream {
namespace {

using Severity = metrics::Diagnosis::Severity;

constexpr size_t kNamedMax = 8;
// No purge is advised, because a cluster whose disks have no space at all cannot commit one.
constexpr std::string_view kFreeDisk =
    "Enlarge the volume, or move other programs' files off it. Remove no file in store_dir.";

struct SelectionNote {
  using IsObject = void;
  metrics::Selection selection;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.selection.account);
    field("stream", self.selection.stream);
    field("consumer", self.selection.consumer);
    field("search", self.selection.search);
  }
};

struct QueuesNote {
  using IsObject = void;
  StuckConsumers stuck;
  uint64_t unlisted_streams = 0;
  uint64_t unlisted_consumers = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("stuck", self.stuck);
    field("unlisted_streams", self.unlisted_streams);
    field("unlisted_consumers", self.unlisted_consumers);
  }
};

void DiagnoseServers(Cluster& cluster, std::vector<metrics::Diagnosis>& out) {
  for (const auto& [id, server] : cluster.state().servers()) {
    if (server.removed_ns != 0) continue;
    const note::Status* const status = cluster.servers().StatusOf(id);
    if (!cluster.servers().IsOnline(id)) {
      out.push_back(
          {"member_offline", Severity::kError,
           "Server " + server.name + " is a member of the JetStream cluster and is offline.",
           "Start it or, if it runs, check the routes and run martlet diagnose there. Removing it "
           "gives up the messages that it alone has, so only if it is gone for good, run: nats "
           "server cluster peer-remove " +
               server.name});
      out.back().server = server.name;
    } else if (status != nullptr && status->tick_ms >= 3 * raft::Node::kTickMs) {
      out.push_back(
          {"overload", Severity::kWarning,
           "JetStream on server " + server.name + " runs " + std::to_string(status->tick_ms / 2) +
               " ms late. The cluster has lengthened its timeouts, so a failover takes longer.",
           "Give that server more CPU, or less work."});
    }
    if (id != cluster.self() && cluster.servers().IsOnline(id) && status != nullptr &&
        status->disk_is_full) {
      out.push_back({"disk_space", Severity::kWarning,
                     "The disk of server " + server.name +
                         " is nearly full, so its replicas will fall behind.",
                     "On " + server.name + ": " + std::string(kFreeDisk)});
    }
    const std::string& domain = cluster.engine().settings.options.domain;
    if (status != nullptr && status->domain && *status->domain != domain) {
      out.push_back(
          {"domain", Severity::kWarning,
           "Server " + server.name + " has the JetStream domain '" + *status->domain +
               "', and this server has '" + domain +
               "'. Requests with a domain fail while a server with another one leads their stream.",
           "Set the same jetstream.domain on all members, and restart those that have changed."});
    }
  }
}

metrics::Diagnosis DiagnoseLostMajority(Cluster& cluster, const Assignment& stream) {
  const std::vector<MemberId>& voters = stream.voters.empty() ? stream.first : stream.voters;
  std::string away;
  std::string full;
  bool is_replaced = false;
  for (const MemberId member : voters) {
    const ServerId server = raft::ServerOf(member);
    const bool is_full = cluster.servers().IsOutOfSpace(server);
    if (!is_full && cluster.servers().IsOnline(server)) continue;
    std::string& names = is_full ? full : away;
    names += (names.empty() ? "" : ", ") + ServerName(cluster, server);
    is_replaced |= cluster.state().FindServer(server) == nullptr;
  }
  metrics::Diagnosis found = {
      "stream_unavailable",
      Severity::kError,
      "The " + StreamLabel(stream.key.account, stream.key.name) + " is unavailable: ",
      {},
      stream.key.account,
      stream.key.name};
  const std::string missing = away + (away.empty() || full.empty() ? "" : ", ") + full;
  found.text +=
      (voters.size() == 1 ? "its only copy is on " : "it has no majority without ") + missing + ".";
  if (missing.find(", ") == std::string::npos) found.server = away;
  if (!full.empty()) {
    found.text += " No disk space is left on " + full + ".";
    found.fix = "On " + full + ": " + std::string(kFreeDisk);
  } else {
    found.fix =
        (is_replaced ? "A server was removed or has a new disk. Start it with the earlier one, or"
                     : "Start " + away +
                           " with its store or, if it runs, check the routes and run martlet "
                           "diagnose there. Only if the store is lost,") +
        " restore the stream from a backup, which loses the messages that are newer than "
        "that.";
  }
  return found;
}

void DiagnoseUnavailable(Cluster& cluster, std::vector<metrics::Diagnosis>& out) {
  const std::vector<const Assignment*> streams = UnavailableStreams(cluster);
  for (size_t i = 0; i < std::min(streams.size(), kNamedMax); ++i)
    out.push_back(DiagnoseLostMajority(cluster, *streams[i]));
  if (streams.size() > kNamedMax) {
    out.push_back(
        {"stream_unavailable", Severity::kError,
         "More streams are unavailable: " + std::to_string(streams.size() - kNamedMax) + ".",
         "Start the servers that are offline, check the routes to them, and free full disks."});
  }
}

// The removal of a server succeeds even if no other one can take its replicas.
void DiagnoseMissingReplicas(Cluster& cluster, std::vector<metrics::Diagnosis>& out) {
  const Assignment* first = nullptr;
  size_t count = 0;
  for (const auto& [key, stream] : cluster.state().streams()) {
    if (std::ssize(stream->peers) < stream->config.replicas && count++ == 0) first = stream.get();
  }
  if (first == nullptr) return;
  out.push_back(
      {"missing_replicas", Severity::kWarning,
       "The " + StreamLabel(first->key.account, first->key.name) + " has only " +
           std::to_string(first->peers.size()) + " of its " +
           std::to_string(first->config.replicas) + " replicas." +
           (count == 1 ? "" : " More streams lack replicas: " + std::to_string(count - 1) + "."),
       "Add a server with the room and the tags for them, which then gets the missing replicas.",
       first->key.account, first->key.name});
}

// In a cluster a name stands for all replicas, and need not stand for these files at all.
std::string FixOfOffline(const OfflineStream& stream, bool is_member) {
  if (stream.is_replica) {
    return "A replica catches up by itself once a majority of the stream's servers is there, and "
           "its account has JetStream. If all replicas are damaged, start all its servers. If all "
           "are up and most have lost their files, send $JS.API.STREAM.RESCUE." +
           stream.name + " in its account, which gives up the messages that only those files had.";
  }
  if (stream.id.empty()) return "Make store_dir/martlet/streams readable; the server retries.";
  const std::string set_aside =
      "stop this server and move martlet/streams/" + stream.id +
      " out of store_dir. Keep that directory: it may have the only copy of its messages.";
  const std::string by_name =
      is_member ? " Deleting by name would destroy the cluster's stream on all servers." : "";
  if (stream.name.empty() && !stream.may_have_any_name)
    return "To go on without these files, " + set_aside + by_name;
  return "Make its files readable; the server retries. To go on without them, " + set_aside +
         by_name;
}

// A full disk explains the other problems, and a rescue would give up data for nothing.
std::string UnlessDiskIsFull(Cluster* cluster, std::string fix) {
  const auto is_full = [&](ServerId id) { return cluster->servers().IsOutOfSpace(id); };
  if (cluster != nullptr &&
      (cluster->disk().is_full() || std::ranges::any_of(cluster->servers().Online(), is_full)))
    return "Free space on the full disks first. The servers then catch up by themselves.";
  return fix;
}

std::string FixOfMeta(std::string_view error, Cluster* cluster) {
  if (error == kServerIsRemoved)
    return "If you have removed it on purpose, stop it, and keep it from starting again.";
  if (cluster != nullptr && error == cluster->status().WhyKeptOut())
    return "First check that the volume of store_dir is mounted.";
  return UnlessDiskIsFull(
      cluster,
      "If this lasts, check the disk, and that a majority of the servers is running and "
      "connected. If all are up and most have lost their record of the cluster, send "
      "$JS.API.META.RESCUE in the system account, which gives up the changes that only those "
      "servers knew.");
}

void DiagnoseOwn(const Report& report, Cluster* cluster, std::vector<metrics::Diagnosis>& out) {
  if (cluster != nullptr && cluster->disk().is_full()) {
    out.push_back(
        {"disk_space", Severity::kWarning,
         "The disk of store_dir is nearly full, so this server's replicas will fall behind.",
         std::string(kFreeDisk)});
  }
  if (!report.meta_error.empty()) {
    out.push_back({"meta_group", Severity::kError, report.meta_error + ".",
                   FixOfMeta(report.meta_error, cluster)});
  }
  for (size_t i = 0; i < std::min(report.offline.size(), kNamedMax); ++i) {
    const OfflineStream& stream = report.offline[i];
    out.push_back({"stream", Severity::kError, stream.Describe() + ".",
                   UnlessDiskIsFull(cluster, FixOfOffline(stream, cluster != nullptr))});
  }
  if (report.offline.size() > kNamedMax) {
    out.push_back({"stream", Severity::kError, "More streams are not healthy.",
                   "/healthz?details=true lists them."});
  }
}

void DiagnoseSyncs(EngineContext& engine, std::vector<metrics::Diagnosis>& out) {
  const auto of_shard = [](EngineContext& own) {
    return own.host.IsSyncBound() ? own.host.SyncMicroseconds() : 0;
  };
  const uint64_t sync_us = std::ranges::max(Gather(engine, of_shard)).value_or(0);
  if (sync_us == 0) return;
  out.push_back(
      {"slow_sync", Severity::kInfo,
       "The disk takes " + base::GoDuration(std::chrono::microseconds(sync_us / 100 * 100)) +
           " for a sync, and syncs most of the time. A publisher that waits for each ack stores at "
           "most " +
           std::to_string((1'000'000 + sync_us - 1) / sync_us) + " messages a second here.",
       "Publish with several messages in flight, which share a sync, or use a disk with a lower "
       "latency."});
}

// Adds up the streams and the stuck consumers of all servers.
void TakeAnswers(Cluster& cluster, const Questions::Answers& answers, Report& report) {
  StuckConsumers stuck;
  json::Writer json(report.listing);
  json.BeginArray();
  for (const auto& [server, texts] : answers) {
    QueuesNote queues;
    if (texts.size() <= kQueues || !FromWire(texts[kQueues], queues)) {
      report.unlisted.servers.push_back(ServerName(cluster, server));
      continue;
    }
    stuck.Add(std::move(queues.stuck));
    report.unlisted.streams += queues.unlisted_streams;
    report.unlisted.consumers += queues.unlisted_consumers;
    (void)json::ReadArray(texts[kLedStreams], [&](const json::Value& row) {
      if (row.kind == json::Kind::kObject) json.Json(row.text);
    });
  }
  json.EndArray();
  stuck.AppendTo(report.diagnoses);
}

void DiagnoseAlone(Context& asker, const ReportRequest& request, Report& report) {
  StopCheck check;
  for (const Account* const account : asker.engine.enabled_accounts()) {
    for (const std::string& name : account->catalog().Names({})) {
      const auto config = account->catalog().Find(name).config;
      check.Add({.label = StreamLabel(account->name(), name),
                 .in_memory = config != nullptr && config->storage == Storage::kMemory});
    }
  }
  report.stop_reasons = check.Finish();
  StuckConsumers::Find(asker.engine).AppendTo(report.diagnoses);
  StreamListing listing = ListLedStreams(asker, request.selection, request.streams_max);
  report.listing = std::move(listing.streams);
  report.unlisted = {listing.unlisted_streams, listing.unlisted_consumers};
}

}  // namespace

std::vector<std::string> AnswerOverview(Context& asker, uint64_t rows_max,
                                        std::string_view selection) {
  constexpr uint64_t kRowsMax = 1000;
  std::vector<std::string> texts(kOverviewParts);
  SelectionNote wanted;
  if (!FromWire(selection, wanted) || wanted.selection.search.size() > metrics::Search::kBytesMax)
    wanted = {};
  StreamListing listing = ListLedStreams(asker, wanted.selection, std::min(rows_max, kRowsMax));
  texts[kLedStreams] = std::move(listing.streams);
  texts[kQueues] = ToWire(QueuesNote{StuckConsumers::Find(asker.engine), listing.unlisted_streams,
                                     listing.unlisted_consumers});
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
  DiagnoseOwn(report, asker.engine.cluster, report.diagnoses);
  if (request.storage) report.storage = DescribeStorage(asker.engine);
  DiagnoseClosedAccounts(asker.engine, report.diagnoses);
  DiagnoseSyncs(asker.engine, report.diagnoses);
  DiagnoseOffload(asker.engine, report.diagnoses);
  if (!asker.settings.gateway_name.empty()) {
    std::shared_ptr<SharedSubjects>& shared = asker.engine.shared_subjects;
    if (shared == nullptr) shared = std::make_shared<SharedSubjects>();
    shared->Diagnose(asker, report.diagnoses);
  }
  if (asker.engine.supercluster != nullptr) asker.engine.supercluster->Diagnose(report.diagnoses);
  Cluster* const cluster = asker.engine.cluster;
  if (cluster == nullptr) return DiagnoseAlone(asker, request, report);
  StopCheck check;
  Questions::Answers answers;
  if (cluster->is_started()) {
    answers = cluster->questions().Ask(cluster->servers().Online(),
                                       {.kind = note::Question::Kind::kOverview,
                                        .text = ToWire(SelectionNote{request.selection}),
                                        .revision = request.streams_max});
    for (const ServerId server : cluster->servers().Online()) {
      if (!answers.contains(server))
        report.unlisted.servers.push_back(ServerName(*cluster, server));
    }
    DiagnoseServers(*cluster, report.diagnoses);
    DiagnoseUnavailable(*cluster, report.diagnoses);
    DiagnoseMissingReplicas(*cluster, report.diagnoses);
    if (!CheckGroups(*cluster, answers, check) &&
        (report.meta_error.empty() || report.meta_error == kServerIsRemoved))
      report.meta_error = kShardIsSilent;
  }
  report.stop_reasons = check.Finish();
  // A removed server gets no further streams, and would join again if it were to wait.
  if (!report.meta_error.empty() && report.meta_error != kServerIsRemoved) {
    report.stop_reasons.push_back(
        {"unknown", Severity::kError,
         "This server may not know all its streams. " + report.meta_error + ".",
         "Wait, or ask the other servers whether they are healthy."});
  }
  TakeAnswers(*cluster, answers, report);
}

}  // namespace martlet::jetstream
