// Reads the members of the JSON objects in a JWT. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "json/reader.h"

namespace martlet::auth {

/// One member of an object. Each Take() acts only if the member has that name.
class ClaimField {
 public:
  /// Visits the members that are not null. Returns false unless `text` is an object and all that
  /// were taken have the right type.
  static bool ReadAll(std::string_view text, absl::FunctionRef<void(ClaimField&)> visit);

  void Take(std::string_view name, std::string& out, json::Kind kind = json::Kind::kString);
  void Take(std::string_view name, int64_t& out);
  void Take(std::string_view name, bool& out);
  void Take(std::string_view name, std::vector<std::string>& out);
  /// Visits the members of an object.
  void TakeObject(std::string_view name, absl::FunctionRef<void(ClaimField&)> visit);

  bool Is(std::string_view name) const { return json::NameMatches(name_, name); }
  const json::Value& value() const { return value_; }
  void Refuse() { is_good_ = false; }

 private:
  ClaimField(std::string_view name, const json::Value& value) : name_(name), value_(value) {}

  const std::string_view name_;
  const json::Value& value_;
  bool is_good_ = true;
};

}  // namespace martlet::auth
