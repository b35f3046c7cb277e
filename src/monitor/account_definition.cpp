#include "monitor/account_definition.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <absl/strings/escaping.h>

#include "base/go_text.h"
#include "subject/transform_check.h"

namespace martlet::monitor {
namespace {

using MappedTo = MappingOptions::Destination;

// As in the reference, a weight includes those before it, and the source gets what is left.
void WriteDestinations(const MappingOptions& mapping, const std::string& cluster,
                       json::Writer& json) {
  std::vector<MappedTo> list;
  int left = 100;
  for (const MappedTo& one : mapping.destinations) {
    if (one.cluster != cluster) continue;
    list.insert(std::ranges::upper_bound(list, one.weight, {}, &MappedTo::weight), one);
    left -= one.weight;
  }
  if (left > 0 &&
      std::ranges::count(mapping.destinations, mapping.source, &MappedTo::subject) == 0) {
    list.insert(std::ranges::upper_bound(list, left, {}, &MappedTo::weight),
                {subject::WithPlaceholders(mapping.source), left, cluster});
  }
  int sum = 0;
  for (const MappedTo& one : list) {
    json.BeginObject();
    json.Member("subject", one.subject);
    json.Member("weight", sum += one.weight);
    json.OptionalMember("cluster", one.cluster);
    json.EndObject();
  }
}

void WriteMappings(const std::vector<MappingOptions>& mappings, json::Writer& json) {
  if (mappings.empty()) return;
  json.Key("mappings");
  json.BeginObject();
  for (const MappingOptions& mapping : mappings) {
    std::set<std::string> clusters = {""};
    for (const MappedTo& one : mapping.destinations) clusters.insert(one.cluster);
    json.Key(mapping.source);
    json.BeginArray();
    for (const std::string& cluster : clusters) WriteDestinations(mapping, cluster, json);
    json.EndArray();
  }
  json.EndObject();
}

void WriteLatency(std::string_view name, const std::string& subject, int64_t sampling,
                  json::Writer& json) {
  if (subject.empty()) return;
  json.Key(name);
  json.BeginObject();
  sampling == 0 ? json.Member("sampling", "headers") : json.Member("sampling", sampling);
  json.Member("results", subject);
  json.EndObject();
}

void WriteRevocations(std::string_view name, const auth::Revocations& revocations,
                      json::Writer& json) {
  if (revocations.empty()) return;
  constexpr int64_t kSecondNs = 1'000'000'000;
  json.Key(name);
  json.BeginObject();
  for (const auto& [key, time] : revocations) {
    json.Member(key, base::GoTime(std::clamp<int64_t>(time, 0, INT64_MAX / kSecondNs) * kSecondNs));
  }
  json.EndObject();
}

void WriteExports(const accounts::Version& account, json::Writer& json) {
  const std::vector<ExportOptions>& exports = account.options().exports;
  if (exports.empty()) return;
  constexpr const char* kResponses[] = {"Singleton", "Streamed", "Chunked"};
  json.Key("exports");
  json.BeginArray();
  for (size_t place = 0; place < exports.size(); ++place) {
    const ExportOptions& one = exports[place];
    json.BeginObject();
    json.Member("subject", one.subject);
    json.Member("type", one.is_service ? "service" : "stream");
    json.OptionalMember("token_req", one.token_required);
    if (one.is_service) json.Member("response_type", kResponses[static_cast<size_t>(one.response)]);
    WriteLatency("service_latency", one.latency_subject, one.latency_sampling, json);
    json.OptionalList("approved_accounts", one.accounts);
    if (account.claims() != nullptr && place < account.claims()->export_revocations.size()) {
      WriteRevocations("revoked_activations", account.claims()->export_revocations[place], json);
    }
    json.EndObject();
  }
  json.EndArray();
}

// `link` is null for an import without effect, and `error` then says why.
void WriteImport(const ImportOptions& import, const accounts::Link* link, std::string_view error,
                 json::Writer& json) {
  const std::string& local = link != nullptr     ? link->local()
                             : import.to.empty() ? import.subject
                                                 : import.to;
  json.BeginObject();
  json.Member("subject", import.subject);
  json.Member("account", import.account);
  if (import.is_service) json.Member("to", local);
  json.Member("local_subject", local);
  json.Member("type", import.is_service ? "service" : "stream");
  json.Member("invalid", link == nullptr);
  json.OptionalMember("error", error);
  json.Member("share", import.is_service && import.share);
  json.Member("tracking", false);
  if (link != nullptr) {
    WriteLatency("latency", link->terms().latency_subject, link->terms().latency_sampling, json);
  }
  json.EndObject();
}

void WriteImports(const accounts::Version& account, json::Writer& json) {
  const std::vector<ImportOptions>& imports = account.options().imports;
  if (imports.empty()) return;
  json.Key("imports");
  json.BeginArray();
  if (account.routing != nullptr) {
    for (const auto* links : {&account.routing->streams, &account.routing->services}) {
      for (const accounts::LinkPointer& link : *links)
        WriteImport(link->import(), link.get(), {}, json);
    }
  }
  for (const accounts::Version::Refusal& refusal : account.refusals) {
    WriteImport(imports[refusal.import], nullptr, refusal.reason, json);
  }
  if (account.is_expired) {
    for (const ImportOptions& import : imports)
      WriteImport(import, nullptr, "this account has expired", json);
  }
  json.EndArray();
}

}  // namespace

void WriteClaims(std::string_view jwt, json::Writer& json) {
  const size_t begin = jwt.find('.') + 1;
  const std::string_view chunk = jwt.substr(begin, jwt.rfind('.') - begin);
  std::string claims;
  const bool is_decoded = absl::WebSafeBase64Unescape({chunk.data(), chunk.size()}, &claims);
  is_decoded && !claims.empty() ? json.Json(claims) : json.Null();
}

void WriteDefinition(const accounts::Version& account, json::Writer& json) {
  WriteMappings(account.options().mappings, json);
  WriteExports(account, json);
  WriteImports(account, json);
  const auth::AccountClaims* const claims = account.claims();
  if (claims == nullptr) return;
  json.Member("jwt", claims->jwt);
  json.Member("issuer_key", claims->issuer);
  json.OptionalList("tags", claims->tags);
  json.Key("decoded_jwt");
  WriteClaims(claims->jwt, json);
  if (account.is_expired) {
    json.Key("validation_result_jwt");
    json.Json(R"([{"description":"claim is expired","blocking":false,"time_check":true}])");
  }
  WriteRevocations("revoked_user", claims->revocations, json);
}

}  // namespace martlet::monitor
