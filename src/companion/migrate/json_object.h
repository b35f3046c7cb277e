// A JSON object that can be changed without knowing all of its members.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "companion/client/jetstream_answers.h"

namespace martlet::migrate {

/// A value. Members that are null count as missing, and are dropped. It has names instead of
/// paths, because the keys of metadata contain dots and nested objects are written back unchanged.
class JsonObject : private client::Members {
 public:
  /// Nothing if `text` is not one JSON object.
  static std::optional<JsonObject> Read(std::string_view text);

  using Members::Has;
  using Members::IsTrue;
  using Members::List;
  using Members::Text;
  /// A whole number that is not negative. Limits use -1 for none.
  std::optional<uint64_t> Count(std::string_view name) const;
  JsonObject Object(std::string_view name) const;

  void SetText(std::string_view name, std::string_view text);
  void SetCount(std::string_view name, uint64_t count) { SetJson(name, std::to_string(count)); }
  void SetJson(std::string_view name, std::string json);
  void Erase(std::string_view name);
  void EraseWithPrefix(std::string_view prefix);

  /// With sorted members, so equal objects have equal texts.
  std::string Write() const;
};

}  // namespace martlet::migrate
