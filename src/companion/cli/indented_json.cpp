#include "companion/cli/indented_json.h"

#include <algorithm>

#include "json/reader.h"
#include "json/writer.h"

namespace martlet::cli {
namespace {

bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

/// Valid JSON with a line for each member and element.
std::string Indented(std::string_view json) {
  constexpr size_t kIndentedMax = 64;  // deeper levels stay there: a hostile text would explode
  std::string out;
  size_t depth = 0;
  bool in_string = false;
  bool opened = false;  // whether the last character was a bracket that opens
  const auto break_line = [&] { out.append("\n").append(2 * std::min(depth, kIndentedMax), ' '); };
  for (size_t i = 0; i < json.size(); ++i) {
    const char c = json[i];
    if (in_string) {
      out += c;
      if (c == '\\') out += json[++i];
      if (c == '"') in_string = false;
      continue;
    }
    if (IsBlank(c)) continue;
    const bool closes = c == '}' || c == ']';
    if (closes) --depth;
    if (opened != closes) break_line();  // an empty pair stays together
    opened = c == '{' || c == '[';
    if (opened) ++depth;
    out += c;
    if (c == ':') out += ' ';
    if (c == ',') break_line();
    in_string = c == '"';
  }
  return out;
}

}  // namespace

std::string IndentedJson(std::string_view object) {
  std::string compact;
  json::Writer writer(compact);
  writer.BeginObject();
  // Whoever calls has read it before.
  (void)json::ReadObject(object, [&](std::string_view name, const json::Value& value) {
    if (name == "type" || name == "total" || name == "offset" || name == "limit") return;
    writer.Key(name);
    if (value.kind == json::Kind::kString) {
      writer.Value(value.text);
    } else if (value.kind == json::Kind::kBool) {
      writer.Value(value.boolean);
    } else if (value.kind == json::Kind::kNull) {
      writer.Null();
    } else {
      writer.Json(value.text);
    }
  });
  writer.EndObject();
  return Indented(compact) + "\n";
}

}  // namespace martlet::cli
