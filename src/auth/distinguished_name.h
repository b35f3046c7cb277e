// Names of certificates, and of the users that are named after them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet::auth {

/// A name like "CN=alice,OU=eng,O=Acme".
///
/// Source: RFC 4514; reference internal/ldap.
class DistinguishedName {
 public:
  struct Attribute {
    std::string type;  // in capital letters
    std::string value;
    friend auto operator<=>(const Attribute&, const Attribute&) = default;
  };
  /// The part between two commas: nearly always one attribute.
  using Part = std::vector<Attribute>;

  explicit DistinguishedName(std::vector<Part> parts) : parts_(std::move(parts)) {}
  /// Returns nothing if `text` is no such name, or has a value in binary form.
  static std::optional<DistinguishedName> Parse(std::string_view text);

  const std::vector<Part>& parts() const { return parts_; }
  /// The same text for names that are equal.
  std::string Key() const;
  /// The same text for names that have the same parts in any order.
  std::string KeyOfAnyOrder() const;

 private:
  std::vector<Part> parts_;
};

}  // namespace martlet::auth
