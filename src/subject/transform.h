// Makes subjects out of others: "orders.*.new" to "new.$1".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"

namespace martlet::subject {

/// One piece of a destination.
struct TransformStep {
  enum class Function : uint8_t {
    kLiteral,
    kWildcard,
    kTail,  // `>`
    kPartition,
    kRandom,
    kSplit,
    kSplitFromLeft,
    kSplitFromRight,
    kSliceFromLeft,
    kSliceFromRight,
    kLeft,
    kRight,
  };

  Function function = Function::kLiteral;
  int32_t number = 0;
  std::string text;            // kLiteral: one or more tokens; kSplit: the separator
  std::vector<size_t> places;  // of the subject's tokens that it takes, from 0
};

/// A mapping that CheckTransform has found right. transform_check.cpp has the parser of both.
///
/// Source: reference server/subject_transform.go. Unlike there, no result has an empty token.
class Transform {
 public:
  Transform(std::string source, const std::string& destination);

  /// Nothing if the source does not match.
  std::optional<std::string> Apply(std::string_view subject, base::Random& random) const;
  /// Replaces `out`, which must not hold `subject`. Allocates only to grow `out`. REQUIRES: the
  /// source matches.
  void Write(std::string_view subject, base::Random& random, std::string& out) const;
  /// Whether one subject can give different results.
  bool is_random() const;

 private:
  const std::string source_;
  std::vector<TransformStep> steps_;
};

}  // namespace martlet::subject
