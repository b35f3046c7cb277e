#include "monitor/system_requests.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/ascii.h"
#include "base/go_text.h"
#include "json/reader.h"
#include "json/writer.h"
#include "proto/event_source.h"

namespace martlet::monitor {
namespace {

std::string_view TakeToken(std::string_view& subject) {
  const size_t end = subject.find('.');
  const std::string_view token = subject.substr(0, end);
  subject.remove_prefix(end == subject.npos ? subject.size() : end + 1);
  return token;
}

std::string Escaped(std::string_view text) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string escaped;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    if (plain) {
      escaped += c;
    } else {
      escaped += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
    }
  }
  return escaped;
}

// The parameter of the monitoring port for a member of the options.
std::string ParameterOf(std::string_view path, std::string_view name, const json::Value& value) {
  const std::string text =
      value.kind == json::Kind::kBool ? (value.boolean ? "1" : "0") : std::string(value.text);
  if (path == "/healthz" && (name == "account" || name == "stream" || name == "consumer")) {
    return std::string(name) + "=" + Escaped(text);
  }
  if (path == "/jsz" && name == "consumer") return "consumers=" + Escaped(text);
  if (name == "leader_only") return "leader-only=" + Escaped(text);
  if (name == "subscriptions") return "subs=" + text;
  if (name == "subscriptions_detail") return value.boolean ? "subs=detail" : "";
  if (name == "account") return "acc=" + Escaped(text);
  if (name == "filter_subject") return "test=" + Escaped(text);
  if (name == "state") {
    return text == "1" ? "state=closed" : text == "2" ? "state=any" : "state=open";
  }
  constexpr std::array<std::string_view, 17> kSame = {"sort",
                                                      "auth",
                                                      "offset",
                                                      "limit",
                                                      "cid",
                                                      "user",
                                                      "acc",
                                                      "test",
                                                      "details",
                                                      "unused",
                                                      "js-enabled-only",
                                                      "js-server-only",
                                                      "js-meta-only",
                                                      "group",
                                                      "accounts",
                                                      "streams",
                                                      "config"};
  const bool known = std::find(kSame.begin(), kSame.end(), name) != kSame.end();
  return known ? std::string(name) + "=" + Escaped(text) : "";
}

void WriteSource(const ServerSnapshot& server, uint64_t sequence, json::Writer& json) {
  json.Key("server");
  proto::WriteEventSource(server.options, server.info, sequence, server.now_ns, json);
}

void WriteFlow(std::string_view name, uint64_t messages, uint64_t bytes, json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("msgs", messages);
  json.Member("bytes", bytes);
  json.EndObject();
}

// Pages are indented for people; messages are in one line.
std::string WithoutBlanks(std::string_view json) {
  std::string out;
  out.reserve(json.size());
  bool quoted = false;
  for (size_t i = 0; i < json.size(); ++i) {
    const char c = json[i];
    if (!quoted && (c == ' ' || c == '\n')) continue;
    out += c;
    if (c == '"') quoted = !quoted;
    if (quoted && c == '\\' && i + 1 < json.size()) out += json[++i];
  }
  return out;
}

}  // namespace

SystemTarget TargetOf(std::string_view subject) {
  TakeToken(subject);
  TakeToken(subject);
  const bool of_account = TakeToken(subject) == "ACCOUNT";
  const std::string_view whom = TakeToken(subject);
  SystemTarget target = {.what = subject.empty() ? std::string_view("STATSZ") : subject,
                         .account = {}};
  if (of_account && whom != "PING") target.account = whom;
  if (of_account && target.what == "STATZ") target.what = "ACCSTATZ";
  if (of_account && target.what == "INFO") target.what = "ACCOUNTZ";
  return target;
}

std::string PathOf(const SystemTarget& target, std::string_view options) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 9> kPaths = {{
      {"VARZ", "/varz"},
      {"CONNZ", "/connz"},
      {"ROUTEZ", "/routez"},
      {"SUBSZ", "/subsz"},
      {"HEALTHZ", "/healthz"},
      {"ACCOUNTZ", "/accountz"},
      {"ACCSTATZ", "/accstatz"},
      {"JSZ", "/jsz"},
      {"RAFTZ", "/raftz"},
  }};
  for (const auto& [what, path] : kPaths) {
    if (what != target.what) continue;
    const std::string_view endpoint = path;
    std::string query;
    const auto add = [&query](const std::string& parameter) {
      if (!parameter.empty()) query += (query.empty() ? "?" : "&") + parameter;
    };
    if (!target.account.empty()) add("acc=" + Escaped(target.account));
    (void)json::ReadObject(options, [&](std::string_view name, const json::Value& value) {
      add(ParameterOf(endpoint, name, value));
    });
    return std::string(path) + query;
  }
  return {};
}

std::optional<bool> Concerns(const ServerSnapshot& server, std::string_view options) {
  if (options.empty()) return true;
  const std::pair<std::string_view, std::string_view> own[] = {
      {"server_name", server.info.server_name},
      {"cluster", server.info.cluster},
      {"host", server.info.host}};
  std::vector<std::pair<std::string_view, std::string>> wanted;
  bool exact = false;
  bool concerns = true;
  const auto read = json::ReadObject(options, [&](std::string_view name, const json::Value& value) {
    if (name == "exact_match") exact = value.boolean;
    if (name == "domain" && value.kind == json::Kind::kString && !value.text.empty()) {
      concerns = concerns && value.text == server.info.domain;
    }
    for (const auto& [member, is] : own) {
      if (name == member && !value.text.empty()) wanted.emplace_back(is, std::string(value.text));
    }
    if (name != "tags" || value.kind != json::Kind::kArray) return;
    const std::vector<std::string>& tags = server.options.server_tags;
    (void)json::ReadArray(value.text, [&](const json::Value& tag) {
      concerns = concerns && std::any_of(tags.begin(), tags.end(), [&](const std::string& has) {
                   return base::EqualNoCase(base::Trim(tag.text, " \t\r\n"), has);
                 });
    });
  });
  if (!read.ok()) return std::nullopt;
  for (const auto& [is, text] : wanted) {
    concerns = concerns && (exact ? is == text : is.find(text) != is.npos);
  }
  return concerns;
}

std::string Idz(const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("name", std::string_view(server.info.server_name));
  json.Member("host", std::string_view(server.info.host));
  json.Member("id", std::string_view(server.info.server_id));
  json.EndObject();
  return body;
}

std::string Statsz(const ServerSnapshot& server, uint64_t sequence) {
  const Totals& totals = server.totals;
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  WriteSource(server, sequence, json);
  json.Key("statsz");
  json.BeginObject();
  json.Member("start", base::GoTime(server.start_ns));
  json.Member("mem", server.resident_bytes);
  json.Member("cores", server.cores);
  json.Member("cpu", server.cpu_percent);
  json.Member("connections", totals.connections);
  json.Member("total_connections", totals.total_connections);
  json.Member("active_accounts", server.active_accounts);
  json.Member("subscriptions", totals.subscriptions + totals.remote_subscriptions);
  WriteFlow("sent", totals.out_msgs + totals.route_out_msgs,
            totals.out_bytes + totals.route_out_bytes, json);
  WriteFlow("sent_to_clients", totals.out_msgs, totals.out_bytes, json);
  WriteFlow("received", totals.in_msgs + totals.route_in_msgs,
            totals.in_bytes + totals.route_in_bytes, json);
  WriteFlow("received_from_clients", totals.in_msgs, totals.in_bytes, json);
  json.Member("slow_consumers", totals.slow_consumers + totals.slow_routes);
  json.OptionalMember("stale_connections", totals.stale_connections + totals.stale_routes);
  json.OptionalMember("stalled_clients", totals.stalled_clients);
  json.Member("active_servers", server.cluster ? server.cluster->remotes + 1 : 1);
  json.Member("gomaxprocs", server.shards);
  json.EndObject();
  json.EndObject();
  return body;
}

std::string Enveloped(const ServerSnapshot& server, const http::Response& response,
                      uint64_t sequence) {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  WriteSource(server, sequence, json);
  // The answer of /healthz says by itself what is wrong.
  if (response.type == http::kJsonType) {
    json.Key("data");
    json.Json(WithoutBlanks(response.body));
  } else {
    json.Key("error");
    json.BeginObject();
    json.Member("code", response.status);
    json.Member("description", std::string_view(response.body));
    json.EndObject();
  }
  json.EndObject();
  return body;
}

}  // namespace martlet::monitor
