// A JSON object that can be changed without knowing all of its members.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::migrate {

/// A value. Members that are null count as missing, and are dropped. A member of another type than
/// the caller expects reads like a missing one.
class JsonObject {
 public:
  /// Nothing if `text` is not one JSON object.
  static std::optional<JsonObject> Read(std::string_view text);

  bool Has(std::string_view name) const { return members_.contains(name); }
  std::string_view Text(std::string_view name) const;
  /// A whole number that is not negative. Limits use -1 for none.
  std::optional<uint64_t> Count(std::string_view name) const;
  bool IsTrue(std::string_view name) const { return Json(name) == "true"; }
  JsonObject Object(std::string_view name) const;
  /// The elements of an array: strings decoded, all others as written.
  std::vector<std::string> List(std::string_view name) const;

  void SetText(std::string_view name, std::string_view text);
  void SetCount(std::string_view name, uint64_t count) { SetJson(name, std::to_string(count)); }
  void SetJson(std::string_view name, std::string json);
  void Erase(std::string_view name);
  void EraseWithPrefix(std::string_view prefix);

  /// With sorted members, so equal objects have equal texts.
  std::string Write() const;

 private:
  struct Member {
    bool is_string = false;
    std::string text;  // a string decoded, all else as JSON
  };
  std::string_view Json(std::string_view name) const;

  std::map<std::string, Member, std::less<>> members_;
};

}  // namespace martlet::migrate
