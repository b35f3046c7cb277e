#include "jetstream/fields.h"

#include <charconv>

namespace martlet::jetstream {
namespace {

template <class T>
bool ReadInteger(const json::Value& value, T& out) {
  if (value.kind != json::Kind::kNumber) return false;
  const char* const end = value.text.data() + value.text.size();
  const auto result = std::from_chars(value.text.data(), end, out);
  return result.ec == std::errc() && result.ptr == end;
}

}  // namespace

void FieldWriter::WriteContainer(const std::map<std::string, std::string>& values) {
  json_.BeginObject();
  for (const auto& [name, value] : values) json_.Member(name, std::string_view(value));
  json_.EndObject();
}

std::string FieldReader::ReadObject(std::string_view text, const ReadingRules& rules,
                                    Fields fields) {
  std::string wrong;
  const auto read = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (!wrong.empty()) return;
    FieldReader reader(name, value, rules, wrong);
    fields(reader);
    if (!reader.found_ && rules.strict) wrong.append("json: unknown field \"").append(name) += '"';
  });
  if (!read.ok()) return std::string(read.status().message());
  if (*read != json::Kind::kObject && *read != json::Kind::kNull)
    return "json: cannot unmarshal " + std::string(json::KindName(*read)) + " into Go value";
  return wrong;
}

bool FieldReader::HasValueFor(std::string_view field) {
  if (found_ || !json::NameMatches(name_, field)) return false;
  found_ = true;
  return value_.kind != json::Kind::kNull;
}

// An error from within the value says more.
void FieldReader::RefuseKind(std::string_view field) {
  if (!wrong_.empty()) return;
  wrong_.append("json: cannot unmarshal ").append(json::KindName(value_.kind));
  wrong_.append(" into Go struct field ").append(field);
}

bool FieldReader::ReadNested(const json::Value& value, Fields fields) {
  if (value.kind != json::Kind::kObject) return false;
  wrong_ = ReadObject(value.text, rules_, fields);
  return wrong_.empty();
}

std::optional<size_t> FieldReader::ReadName(const json::Value& value,
                                            std::span<const std::string_view> names) {
  if (value.kind != json::Kind::kString) return std::nullopt;
  for (size_t i = 0; i < names.size(); ++i) {
    if (names[i] == value.text) return i;
  }
  wrong_.assign("json: can not unmarshal \"").append(value.text) += '"';
  return std::nullopt;
}

bool FieldReader::Read(const json::Value& value, std::string& out) {
  if (value.kind == json::Kind::kString) out = value.text;
  return value.kind == json::Kind::kString;
}

bool FieldReader::Read(const json::Value& value, bool& out) {
  if (value.kind == json::Kind::kBool) out = value.boolean;
  return value.kind == json::Kind::kBool;
}

bool FieldReader::Read(const json::Value& value, int64_t& out) { return ReadInteger(value, out); }

bool FieldReader::Read(const json::Value& value, uint64_t& out) { return ReadInteger(value, out); }

bool FieldReader::Read(const json::Value& value, std::map<std::string, std::string>& out) {
  if (value.kind != json::Kind::kObject) return false;
  bool right = true;
  (void)json::ReadObject(value.text, [&](std::string_view name, const json::Value& element) {
    const bool is_null = element.kind == json::Kind::kNull;
    right = right && (is_null || element.kind == json::Kind::kString);
    if (right) out[std::string(name)] = is_null ? "" : element.text;
  });
  return right;
}

bool FieldReader::ReadElements(const json::Value& array,
                               absl::FunctionRef<bool(const json::Value&)> read) {
  bool right = true;
  (void)json::ReadArray(array.text,
                        [&](const json::Value& element) { right = right && read(element); });
  return right;
}

}  // namespace martlet::jetstream
