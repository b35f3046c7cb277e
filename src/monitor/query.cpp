#include "monitor/query.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/go_text.h"
#include "base/text.h"
#include "http/escape.h"
#include "metrics/search.h"

namespace martlet::monitor {
namespace {

constexpr std::string_view kSyntax = "invalid syntax";
constexpr std::string_view kRange = "value out of range";

/// Decimal digits and nothing else; null when they are a number that fits.
template <typename T>
const std::string_view* ReadDecimal(std::string_view digits, T& out) {
  const bool plain = !digits.empty() && std::all_of(digits.begin(), digits.end(),
                                                    [](char c) { return c >= '0' && c <= '9'; });
  if (!plain) return &kSyntax;
  const auto result = std::from_chars(digits.data(), digits.data() + digits.size(), out);
  return result.ec == std::errc() ? nullptr : &kRange;
}

}  // namespace

Query::Query(std::string_view text) {
  while (!text.empty()) {
    const size_t end = text.find('&');
    const std::string_view pair = text.substr(0, end);
    text.remove_prefix(end == text.npos ? text.size() : end + 1);
    if (pair.empty() || pair.find(';') != pair.npos) continue;
    const size_t equals = pair.find('=');
    std::string name;
    std::string value;
    if (!http::Unescape(pair.substr(0, equals), http::EscapeRules::kQuery, name)) continue;
    if (equals != pair.npos &&
        !http::Unescape(pair.substr(equals + 1), http::EscapeRules::kQuery, value)) {
      continue;
    }
    options_.push_back({std::move(name), std::move(value)});
  }
}

Query Query::OfJson(std::string_view text) {
  Query query({});
  query.is_json_ = true;
  if (text.empty()) return query;
  const auto kind = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (value.kind == json::Kind::kNull) return;
    const std::string_view as_bool = value.boolean ? "true" : "false";
    query.options_.push_back({base::Lower(name),
                              std::string(value.kind == json::Kind::kBool ? as_bool : value.text),
                              value.kind});
  });
  std::ranges::reverse(query.options_);
  if (!kind.ok()) {
    query.Refuse(std::string(kind.status().message()));
  } else if (*kind != json::Kind::kObject && *kind != json::Kind::kNull) {
    query.Refuse("json: cannot unmarshal " + std::string(json::KindName(*kind)) +
                 " into the options of a request");
  }
  return query;
}

std::string_view Query::Find(OptionName name, json::Kind kind) {
  auto found = std::ranges::find(options_, is_json_ ? name.in_json : name.in_url, &Option::name);
  if (found == options_.end()) found = std::ranges::find(options_, name.in_url, &Option::name);
  if (found == options_.end()) return {};
  if (!is_json_ || found->kind == kind) return found->value;
  Refuse("json: cannot unmarshal " + std::string(json::KindName(found->kind)) + " into field " +
         found->name + " of type " + std::string(json::KindName(kind)));
  return {};
}

std::string_view Query::Text(OptionName name) { return Find(name, json::Kind::kString); }

std::string_view Query::SearchText() {
  const std::string_view text = Text("search");
  if (text.size() <= metrics::Search::kBytesMax) return text;
  Refuse("search has more than " + std::to_string(metrics::Search::kBytesMax) + " bytes");
  return {};
}

std::vector<std::string> Query::List(OptionName name) {
  std::vector<std::string> texts;
  if (!is_json_) return texts;
  (void)json::ReadArray(Find(name, json::Kind::kArray), [&](const json::Value& value) {
    if (value.kind != json::Kind::kString) {
      return Refuse("json: field " + std::string(name.in_json) + " must be a list of strings");
    }
    texts.emplace_back(value.text);
  });
  return texts;
}

bool Query::Bool(OptionName name) {
  const std::string_view value = Find(name, json::Kind::kBool);
  if (value.empty()) return false;
  for (const std::string_view yes : {"1", "t", "T", "TRUE", "true", "True"}) {
    if (value == yes) return true;
  }
  for (const std::string_view no : {"0", "f", "F", "FALSE", "false", "False"}) {
    if (value == no) return false;
  }
  RefuseNumber("boolean", "ParseBool", name.in_url, value, kSyntax);
  return false;
}

int64_t Query::Int(OptionName name) {
  const std::string_view value = Find(name, json::Kind::kNumber);
  if (value.empty()) return 0;
  const bool negative = value.front() == '-';
  const bool sign = negative || value.front() == '+';
  uint64_t size = 0;
  const std::string_view* why = ReadDecimal(value.substr(sign ? 1 : 0), size);
  const uint64_t limit = (uint64_t{1} << 63) - (negative ? 0 : 1);
  if (why == nullptr && size > limit) why = &kRange;
  if (why == nullptr) return static_cast<int64_t>(negative ? 0 - size : size);
  RefuseNumber("int", "Atoi", name.in_url, value, *why);
  return 0;
}

uint64_t Query::Uint64(OptionName name) {
  const std::string_view value = Find(name, json::Kind::kNumber);
  if (value.empty()) return 0;
  uint64_t number = 0;
  const std::string_view* why = ReadDecimal(value, number);
  if (why == nullptr) return number;
  RefuseNumber("uint64", "ParseUint", name.in_url, value, *why);
  return 0;
}

void Query::RefuseNumber(std::string_view type, std::string_view function, std::string_view name,
                         std::string_view value, std::string_view why) {
  std::string text = "Error decoding ";
  text.append(type).append(" for '").append(name).append("': strconv.").append(function);
  text.append(": parsing ").append(base::GoQuote(value)).append(": ").append(why);
  Refuse(std::move(text));
}

void Query::Refuse(std::string text) {
  if (error_.empty()) error_ = std::move(text);
}

}  // namespace martlet::monitor
