// What is wrong with an account's claims. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "resolver/claim_object.h"

namespace martlet::resolver {

/// Collects the errors of one JWT, and has the checks that several of its parts share.
///
/// Source: the jwt library, types.go.
class Findings {
 public:
  static constexpr size_t kBytesMax = 2048;

  void Add(std::string_view error);
  /// Adds `before`, the quoted `value`, and `after`.
  void Add(std::string_view before, std::string_view value, std::string_view after = {});
  void CheckSubject(std::string_view subject);
  /// The members `description` and `info_url`.
  void CheckInfo(const ClaimObject& object);
  /// Returns `subject` with placeholders such as {{account-hash()}} replaced.
  std::string Expand(const std::string& subject, std::string_view account,
                     std::string_view exporter = {});

  bool empty() const { return text_.empty(); }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace martlet::resolver
