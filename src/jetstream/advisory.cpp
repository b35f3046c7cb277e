#include "jetstream/advisory.h"

#include "base/go_text.h"
#include "jetstream/headers.h"
#include "json/reader.h"
#include "proto/trace_headers.h"

namespace martlet::jetstream {

void BeginAdvisory(Context& context, std::string_view type, json::Writer& json) {
  json.BeginObject();
  json.Member("type", std::string_view("io.nats.jetstream." + std::string(type)));
  json.Member("id", std::string_view(context.NewId()));
  json.Member("timestamp", std::string_view(base::GoTime(context.now())));
}

std::string_view ClientOf(std::string_view headers) {
  return HeaderOf(headers, proto::kClientHeader);
}

void WriteClient(std::string_view account, std::string_view client, json::Writer& json) {
  json.Key("client");
  const auto kind = json::ReadObject(client, [](std::string_view, const json::Value&) {});
  if (kind.ok() && *kind == json::Kind::kObject) return json.Json(client);
  json.BeginObject();
  json.Member("acc", account);
  json.EndObject();
}

void EndAdvisory(Context& context, json::Writer& json) {
  json.OptionalMember("domain", context.settings.options.domain);
  json.EndObject();
}

}  // namespace martlet::jetstream
