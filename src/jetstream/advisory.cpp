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

std::string_view ClientOf(const Incoming& request) {
  return HeaderOf(request.headers,
                  request.is_imported() ? kRequestInfoHeader : proto::kClientHeader);
}

void WriteClient(std::string_view account, std::string_view client, json::Writer& json) {
  json.Key("client");
  json.BeginObject();
  const auto kind = json::ReadObject(client, [](std::string_view, const json::Value&) {});
  if (!kind.ok() || *kind != json::Kind::kObject) {
    json.Member("acc", account);
    return json.EndObject();
  }
  (void)json::ReadObject(client, [&](std::string_view name, const json::Value& value) {
    // Whoever reads advisories must not learn a bearer token, or where to send a forged answer.
    if (name == "jwt" || name == "reply" || value.kind == json::Kind::kNull) return;
    json.Key(name);
    if (value.kind == json::Kind::kString) return json.Value(value.text);
    value.kind == json::Kind::kBool ? json.Value(value.boolean) : json.Json(value.text);
  });
  json.EndObject();
}

void EndAdvisory(Context& context, json::Writer& json) {
  json.OptionalMember("domain", context.settings.options.domain);
  json.EndObject();
}

}  // namespace martlet::jetstream
