#include "monitor/diagz.h"

#include <string>

#include <martlet/version.h>

#include "monitor/diagnoses.h"
#include "monitor/pages.h"

namespace martlet::monitor {
namespace {

using Severity = metrics::Diagnosis::Severity;

// The gravest first.
void WriteDiagnoses(std::string_view name, const Diagnoses& diagnoses, json::Writer& json) {
  constexpr std::pair<Severity, std::string_view> kSeverities[] = {
      {Severity::kError, "error"}, {Severity::kWarning, "warning"}, {Severity::kInfo, "info"}};
  json.Key(name);
  json.BeginArray();
  for (const auto& [severity, word] : kSeverities) {
    for (const metrics::Diagnosis& one : diagnoses) {
      if (one.severity != severity) continue;
      json.BeginObject();
      json.Member("kind", one.kind);
      json.Member("severity", word);
      json.Member("text", one.text);
      json.Member("fix", one.fix);
      json.EndObject();
    }
  }
  json.EndArray();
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

}  // namespace

std::optional<DiagzQuery> ReadDiagz(Query& query) {
  constexpr uint64_t kRowsMax = 200;  // from each server
  DiagzQuery read;
  read.question.diagnoses = true;
  read.question.streams_max = query.Bool("streams") ? kRowsMax : 0;
  return query.error().empty() ? std::optional(read) : std::nullopt;
}

http::Response Diagz(const DiagzQuery& query, const Summary& summary,
                     const std::vector<PeerSum>& peers, const ServerSnapshot& server) {
  const std::string software = std::string("Martlet ") + kVersion;
  const StreamAnswer* const streams = server.stream_details;
  Diagnoses diagnoses = streams != nullptr ? streams->diagnoses : Diagnoses();
  Diagnoses stop_reasons = streams != nullptr ? streams->stop_reasons : Diagnoses();
  if (streams == nullptr && server.options.jetstream.enabled) {
    const metrics::Diagnosis stalled = {
        "unknown", Severity::kError, "JetStream does not answer on this server.",
        "Its disk may hang, or it is still loading streams. See the log."};
    diagnoses.push_back(stalled);
    stop_reasons.push_back(stalled);
  }
  DiagnoseServer(server, diagnoses);
  DiagnoseMesh(peers, server.info.server_name, software, diagnoses);
  DiagnoseReaders(summary, server.now_ns, diagnoses);

  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.Member("server_name", server.info.server_name);
  json.Member("software", software);
  if (server.cluster) json.Member("cluster", server.cluster->name);
  WriteDiagnoses("diagnoses", diagnoses, json);
  json.Member("can_stop", stop_reasons.empty());
  WriteDiagnoses("stop_reasons", stop_reasons, json);
  WritePeerList(peers, json);
  if (server.cluster) json.OptionalMember("jetstream_server", server.cluster->streams_elsewhere);
  if (query.question.streams_max > 0 && streams != nullptr && !streams->listing.empty()) {
    json.Key("streams");
    json.Json(streams->listing);
  }
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
