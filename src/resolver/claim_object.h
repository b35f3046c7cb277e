// Typed access to the members of a JSON object in a JWT. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "json/reader.h"

namespace martlet::resolver {

/// Reads as Go does into a struct: names match without case, the last one counts, and a member that
/// is missing or null has the zero value. A member of the wrong type has that value too, and the
/// first such fault is written to `fault`, which nested objects share.
class ClaimObject {
 public:
  struct Item {
    std::string name;  // empty in an array
    json::Kind kind = json::Kind::kNull;
    bool boolean = false;
    std::string text;
  };

  /// `text` is a JSON object, or empty.
  ClaimObject(std::string_view text, std::string& fault);

  /// Null: it is missing or null.
  const Item* Find(std::string_view name) const;
  std::string Text(std::string_view name) const { return TextOf(name, json::Kind::kString); }
  int64_t Number(std::string_view name) const;
  bool Flag(std::string_view name) const;
  /// An object as it is written. Empty: it is missing.
  std::string Json(std::string_view name) const { return TextOf(name, json::Kind::kObject); }
  ClaimObject Object(std::string_view name) const { return {Json(name), fault_}; }
  std::vector<std::string> Texts(std::string_view name) const;
  std::vector<Item> List(std::string_view name) const { return ListOf(Find(name)); }

  // For maps and arrays.
  const std::vector<Item>& items() const { return items_; }
  int64_t NumberOf(const Item* item) const;
  std::vector<Item> ListOf(const Item* item) const;
  ClaimObject ObjectOf(const Item& item) const;

  void Fail(std::string_view why) const;

 private:
  bool Is(const Item* item, json::Kind kind) const;
  std::string TextOf(std::string_view name, json::Kind kind) const;

  std::vector<Item> items_;
  std::string& fault_;
};

}  // namespace martlet::resolver
