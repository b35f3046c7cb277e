// One entry of an account's subject mappings. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "martlet/options.h"
#include "subject/transform.h"

namespace martlet::accounts {

/// Thread: any; it never changes.
/// Source: docs/internals/spec/subjects-and-routing.md section 4.
class Mapping {
 public:
  /// What is wrong with it; empty: nothing.
  static std::string Check(const MappingOptions& options);
  /// REQUIRES: Check() has found nothing.
  explicit Mapping(const MappingOptions& options);

  /// Returns the new subject, which may lie in `buffer`. Empty: the message is to be lost.
  /// REQUIRES: the source matches.
  std::string_view Apply(std::string_view subject, std::string_view cluster, base::Random& random,
                         std::string& buffer) const;
  /// Whether messages with one subject can go different ways.
  bool is_random() const { return is_random_; }

 private:
  struct Destination {
    subject::Transform transform;
    int weight;
  };

  std::map<std::string, std::vector<Destination>, std::less<>> by_cluster_;  // "": all others
  bool loses_remainder_ = false;
  bool is_random_ = false;
};

}  // namespace martlet::accounts
