// Makes subjects out of others: "orders.*.new" to "new.$1".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"

namespace martlet::subject {

/// A mapping that CheckTransform has found right.
///
/// Source: reference server/subject_transform.go.
class Transform {
 public:
  Transform(std::string source, const std::string& destination);

  /// Nothing if the source does not match.
  std::optional<std::string> Apply(std::string_view subject, base::Random& random) const;
  /// Replaces `out`, which must not hold `subject`. REQUIRES: the source matches.
  void Write(std::string_view subject, base::Random& random, std::string& out) const;
  /// Whether one subject can give different results.
  bool is_random() const;

 private:
  struct Part {
    std::string text;               // the token, if there is no function
    std::string function;           // in lower case; empty: none
    std::vector<size_t> wildcards;  // places in the source
    int64_t number = 0;
    std::string separator;
  };
  using Tokens = std::vector<std::string_view>;

  static Part ReadPart(std::string_view token, const std::vector<size_t>& places);
  static std::string TextOf(const Part& part, const Tokens& tokens, std::string_view subject,
                            base::Random& random);

  const std::string source_;
  std::vector<Part> parts_;
  bool has_tail_ = false;  // ends with `>`
  size_t source_tokens_ = 0;
};

}  // namespace martlet::subject
