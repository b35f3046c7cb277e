// The options of a request, from a URL or from a JSON object, with numbers parsed as in Go.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "json/reader.h"

namespace martlet::monitor {

/// An option whose name may differ between a URL and JSON. JSON may use either.
struct OptionName {
  // NOLINTNEXTLINE(google-explicit-constructor)
  OptionName(const char* both) : in_url(both), in_json(both) {}
  OptionName(std::string_view url, std::string_view json) : in_url(url), in_json(json) {}

  std::string_view in_url;
  std::string_view in_json;
};

/// The parameters of one request. If a value is not a valid number, error() gets the reason in the
/// reference's words. Only the first error is kept, and all values read after it are meaningless.
///
/// Source:     reference decodeBool, decodeInt, decodeUint64; Go's url.ParseQuery: it drops pairs
///             with an invalid escape or a semicolon, and of several pairs with the same name the
///             first one counts.
class Query {
 public:
  explicit Query(std::string_view text);
  /// As in Go, names match in any letter case, the last one counts, and null is like no value.
  static Query OfJson(std::string_view text);

  bool is_json() const { return is_json_; }
  /// Returns an empty text if the parameter is missing.
  std::string_view Text(OptionName name);
  bool Bool(OptionName name);
  int64_t Int(OptionName name);
  uint64_t Uint64(OptionName name);
  /// The option `search`, for metrics::Search. It is refused if it is too long.
  std::string_view SearchText();
  /// Only JSON has lists.
  std::vector<std::string> List(OptionName name);
  /// Sets the error for a parameter that the caller parses itself.
  void Refuse(std::string text);

  /// The text of the answer with status 400. Empty if all parameters are valid.
  const std::string& error() const { return error_; }

 private:
  struct Option {
    std::string name;
    std::string value;
    json::Kind kind = json::Kind::kString;
  };

  std::string_view Find(OptionName name, json::Kind kind);
  void RefuseNumber(std::string_view type, std::string_view function, std::string_view name,
                    std::string_view value, std::string_view why);

  std::vector<Option> options_;
  bool is_json_ = false;
  std::string error_;
};

}  // namespace martlet::monitor
