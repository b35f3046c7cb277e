#include "session/trace/trace_event.h"

#include <algorithm>
#include <map>

#include "base/clock.h"
#include "base/go_text.h"
#include "json/writer.h"

namespace martlet::session {
namespace {

void BeginStep(std::string_view type, json::Writer& json) {
  json.BeginObject();
  json.Member("type", type);
  json.Member("ts", base::GoTime(base::UnixNanoseconds()));
}

void WriteTraced(const TracedConnection& connection, json::Writer& json) {
  enum Kind : uint8_t {
    kClient = 0,
    kRoute = 1,
    kGateway = 2,
    kLink = 4
  };  // the reference's numbers
  Kind kind = connection.is_route ? kRoute : kClient;
  if (connection.is_gateway) kind = kGateway;
  if (connection.is_link) kind = kLink;
  json.Member("kind", int{kind});
  json.Member("cid", connection.id);
  json.OptionalMember("name", connection.name);
}

}  // namespace

void TraceSteps::AddIngress(const TracedConnection& from, std::string_view account,
                            std::string_view subject, std::string_view error) {
  json::Writer json(text_ += ',');
  BeginStep("in", json);
  WriteTraced(from, json);
  json.Member("acc", account);
  json.Member("subj", subject);
  json.OptionalMember("error", error);
  json.EndObject();
}

void TraceSteps::AddEgress(const Egress& egress) {
  if (!egress.to.is_route && !egress.to.is_gateway && ++count_ > kMax) return;
  json::Writer json(text_ += ',');
  BeginStep("eg", json);
  WriteTraced(egress.to, json);
  json.OptionalMember("hop", egress.hop);
  json.OptionalMember("acc", egress.account);
  json.OptionalMember("sub", egress.subscription);
  json.OptionalMember("queue", egress.queue);
  json.OptionalMember("error", egress.error);
  json.EndObject();
}

void TraceSteps::AddMapping(std::string_view to) {
  json::Writer json(text_ += ',');
  BeginStep("sm", json);
  json.Member("to", to);
  json.EndObject();
}

void TraceSteps::AddStreamExport(std::string_view account, std::string_view to) {
  if (++count_ > kMax) return;
  json::Writer json(text_ += ',');
  BeginStep("se", json);
  json.Member("acc", account);
  json.Member("to", to);
  json.EndObject();
}

void TraceSteps::AddServiceImport(std::string_view account, std::string_view from,
                                  std::string_view to) {
  if (++count_ > kMax) return;
  json::Writer json(text_ += ',');
  BeginStep("si", json);
  json.Member("acc", account);
  json.Member("from", from);
  json.Member("to", to);
  json.EndObject();
}

void TraceSteps::AddStream(const proto::StreamTrial& trial) {
  json::Writer json(text_ += ',');
  BeginStep("js", json);
  json.Member("stream", trial.stream);
  if (trial.error.empty()) json.Member("subject", trial.subject);
  json.OptionalMember("nointerest", trial.no_interest);
  json.OptionalMember("error", trial.error);
  json.EndObject();
}

void TraceSteps::Append(const TraceSteps& more) {
  const size_t room = kBytesMax - std::min(kBytesMax, text_.size());
  // Quotes within strings are escaped, so this is the start of a step.
  const size_t end =
      more.text_.size() <= room ? more.text_.size() : more.text_.rfind(R"(,{"type")", room);
  text_.append(more.text_, 0, end);
}

std::string TraceEvent(std::string_view server, const delivery::Message& message,
                       uint64_t message_bytes, uint64_t hops, const TraceSteps& steps) {
  std::multimap<std::string_view, std::string_view> headers;
  proto::ForEachHeader(
      message.payload.substr(0, message.header_bytes),
      [&](std::string_view name, std::string_view value) { headers.emplace(name, value); });
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Key("server");
  json.Json(server);
  json.Key("request");
  json.BeginObject();
  json.Key("header");
  json.BeginObject();
  for (auto at = headers.begin(); at != headers.end();) {
    json.Key(at->first);
    json.BeginArray();
    for (const auto end = headers.upper_bound(at->first); at != end; ++at) json.Value(at->second);
    json.EndArray();
  }
  json.EndObject();
  json.Member("msgsize", message_bytes);
  json.EndObject();
  json.OptionalMember("hops", hops);
  json.Key("events");
  json.Json("[" + steps.text().substr(1) + "]");
  json.EndObject();
  return body;
}

}  // namespace martlet::session
