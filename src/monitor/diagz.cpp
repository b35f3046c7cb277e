#include "monitor/diagz.h"

#include <string>

#include <martlet/version.h>

#include "base/net_address.h"
#include "monitor/diagnoses.h"
#include "monitor/gateway_health.h"
#include "monitor/pages.h"
#include "monitor/remotes.h"

namespace martlet::monitor {
namespace {

using Severity = metrics::Diagnosis::Severity;

// The gravest first.
void WriteDiagnoses(std::string_view name, const Diagnoses& diagnoses, json::Writer& json) {
  json.Key(name);
  json.BeginArray();
  for (const Severity severity : {Severity::kError, Severity::kWarning, Severity::kInfo}) {
    for (const metrics::Diagnosis& one : diagnoses) {
      if (one.severity != severity) continue;
      json.BeginObject();
      json.Member("kind", one.kind);
      json.Member("severity", one.severity_name());
      json.Member("text", one.text);
      json.Member("fix", one.fix);
      json.OptionalMember("account", one.account);
      json.OptionalMember("stream", one.stream);
      json.OptionalMember("consumer", one.consumer);
      json.OptionalMember("cid", one.cid);
      json.OptionalMember("server", one.server);
      json.EndObject();
    }
  }
  json.EndArray();
}

// Credentials that would refuse new routes are no longer only a risk when every route is missing.
void EscalateIfIsolated(const std::vector<PeerSum>& peers, Diagnoses& diagnoses) {
  if (peers.empty()) return;
  for (const PeerSum& peer : peers) {
    if (peer.member.is_connected()) return;
  }
  for (metrics::Diagnosis& one : diagnoses) {
    if (one.kind == "route_credentials") one.severity = Severity::kError;
  }
}

void WritePeerList(const std::vector<PeerSum>& peers, json::Writer& json) {
  constexpr std::string_view kStates[] = {"connected", "leaving", "silent",
                                          "missing",   "lost",    "unreachable"};
  json.Key("peers");
  json.BeginArray();
  for (const PeerSum& peer : peers) {
    json.BeginObject();
    json.OptionalMember("name", peer.member.name);
    json.Member("address", peer.member.address);
    json.Member("state", kStates[static_cast<size_t>(peer.member.state)]);
    json.OptionalMember("software", peer.member.software);
    json.OptionalMember("rtt", peer.rtt_ns);
    json.Member("pending_bytes", peer.pending_bytes);
    json.EndObject();
  }
  json.EndArray();
}

void WriteLinkList(const Summary& summary, const std::vector<RemoteState>& remotes,
                   json::Writer& json) {
  json.Key("links");
  json.BeginArray();
  size_t down = 0;
  for (const RemoteState& remote : remotes) {
    if (remote.is_connected || ++down > Summary::kLinksMax) continue;
    json.BeginObject();
    json.Member("role", "remote");
    json.Member("account", remote.account);
    json.Member("address", AddressesOf(remote));
    json.Member("state", "down");
    json.Member("pending_bytes", 0);
    json.EndObject();
  }
  for (const auto* const list : {&summary.hubs, &summary.leaves}) {
    for (const ConnectionInfo& link : *list) {
      json.BeginObject();
      json.OptionalMember("name", link.link->peer_name);
      json.Member("role", link.link->is_spoke ? "hub" : "leaf");
      json.Member("account", link.account);
      json.Member("address", base::JoinHostPort(link.ip, link.port));
      json.Member("state", "connected");
      json.OptionalMember("rtt", link.rtt_ns);
      json.Member("pending_bytes", link.pending_bytes);
      json.EndObject();
    }
  }
  json.EndArray();
}

}  // namespace

std::optional<DiagzQuery> ReadDiagz(Query& query) {
  constexpr uint64_t kRowsMax = 200;  // from each server
  DiagzQuery read;
  read.question.diagnoses = true;
  read.checks_restart = query.Bool("restart");
  read.wants_history = query.Bool("history");
  read.question.storage = query.Bool("storage");
  metrics::Selection& selection = read.question.selection;
  selection = {.account = std::string(query.Text({"acc", "account"})),
               .stream = std::string(query.Text("stream")),
               .consumer = std::string(query.Text("consumer")),
               .search = std::string(query.SearchText())};
  read.question.streams_max = query.Bool("streams") || !selection.empty() ? kRowsMax : 0;
  if (selection.account.empty() && !selection.stream.empty()) query.Refuse("stream requires acc");
  if (selection.stream.empty() && !selection.consumer.empty())
    query.Refuse("consumer requires stream");
  return query.error().empty() ? std::optional(read) : std::nullopt;
}

http::Response Diagz(const DiagzQuery& query, const Summary& summary,
                     const std::vector<PeerSum>& peers, const std::vector<RemoteState>& remotes,
                     const ServerSnapshot& server, const OwnDiagnoses& own) {
  const std::string software = std::string("Martlet ") + kVersion;
  const StreamAnswer* const streams = server.stream_details;
  // Routes come first: without them, healthy streams seem to need a rescue.
  Diagnoses diagnoses;
  // Causes come first: one expired certificate explains missing routes and unavailable streams.
  DiagnoseServer(server, diagnoses);
  EscalateIfIsolated(peers, diagnoses);
  DiagnoseMesh(peers, server.info.server_name, software, diagnoses);
  if (streams != nullptr)
    diagnoses.insert(diagnoses.end(), streams->diagnoses.begin(), streams->diagnoses.end());
  Diagnoses stop_reasons = streams != nullptr ? streams->stop_reasons : Diagnoses();
  if (streams == nullptr && server.options.jetstream.enabled) {
    const metrics::Diagnosis stalled = {
        "unknown", Severity::kError, "JetStream does not answer on this server.",
        "Its disk may hang, or it is still loading streams. See the log."};
    diagnoses.push_back(stalled);
    stop_reasons.push_back(stalled);
  }
  const std::vector<ClusterLinks> clusters = ByCluster(summary.gateways, server);
  DiagnoseGateways(clusters, server, diagnoses);
  DiagnoseRemotes(remotes, diagnoses);
  diagnoses.insert(diagnoses.end(), own.refusals.begin(), own.refusals.end());
  DiagnoseReaders(summary, server.now_ns, diagnoses);
  if (server.options.console) own.history.Add(diagnoses, own.now_ns);

  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.Member("server_name", server.info.server_name);
  json.Member("software", software);
  if (server.cluster || server.gateway) json.Member("cluster", server.cluster_name());
  WriteDiagnoses("diagnoses", diagnoses, json);
  json.Member("can_stop", stop_reasons.empty());
  WriteDiagnoses("stop_reasons", stop_reasons, json);
  if (query.checks_restart) WriteDiagnoses("restart_reasons", own.restart_reasons, json);
  WritePeerList(peers, json);
  WriteClusterList(clusters, server, json);
  json.Member("leafnodes", server.totals.leaves);
  WriteLinkList(summary, remotes, json);
  if (server.cluster) json.OptionalMember("jetstream_server", server.cluster->streams_elsewhere);
  if (streams != nullptr && !streams->storage.empty()) {
    json.Key("storage");
    json.Json(streams->storage);
  }
  if (query.wants_history) {
    json.Key("history");
    own.history.Write(own.now_ns, json);
  }
  if (query.question.streams_max > 0 && streams != nullptr && !streams->listing.empty()) {
    json.Key("streams");
    json.Json(streams->listing);
    json.Member("unlisted_streams", streams->unlisted.streams);
    json.Member("unlisted_consumers", streams->unlisted.consumers);
    json.OptionalList("incomplete_servers", streams->unlisted.servers);
  }
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
