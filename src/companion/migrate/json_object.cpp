#include "companion/migrate/json_object.h"

#include <utility>

#include "json/reader.h"
#include "json/writer.h"

namespace martlet::migrate {

std::optional<JsonObject> JsonObject::Read(std::string_view text) {
  JsonObject object;
  const auto kind = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (value.kind != json::Kind::kNull) object.members_[std::string(name)] = MemberOf(value);
  });
  if (!kind.ok() || *kind != json::Kind::kObject) return std::nullopt;
  return object;
}

std::optional<uint64_t> JsonObject::Count(std::string_view name) const {
  const int64_t number = Number(name, -1);
  if (number < 0) return std::nullopt;
  return static_cast<uint64_t>(number);
}

JsonObject JsonObject::Object(std::string_view name) const {
  return Has(name) ? Read(Json(name)).value_or(JsonObject()) : JsonObject();
}

void JsonObject::SetText(std::string_view name, std::string_view text) {
  members_[std::string(name)] = {true, std::string(text)};
}

void JsonObject::SetJson(std::string_view name, std::string json) {
  members_[std::string(name)] = {false, std::move(json)};
}

void JsonObject::Erase(std::string_view name) { members_.erase(std::string(name)); }

void JsonObject::EraseWithPrefix(std::string_view prefix) {
  std::erase_if(members_, [&](const auto& member) { return member.first.starts_with(prefix); });
}

std::string JsonObject::Write() const {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  for (const auto& [name, member] : members_) {
    json.Key(name);
    member.is_string ? json.Value(std::string_view(member.text)) : json.Json(member.text);
  }
  json.EndObject();
  return text;
}

}  // namespace martlet::migrate
