// Which subjects a reader of a log wants.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::subject {
template <class Value>
class FilterTree;
}

namespace martlet::store {

/// One filter or several, which may overlap. Pure.
class SubjectFilter {
 public:
  static constexpr size_t kNone = SIZE_MAX;

  /// All subjects.
  SubjectFilter() = default;
  /// None, or one that is empty: all subjects.
  explicit SubjectFilter(std::vector<std::string> filters);

  bool all() const { return filters_.empty(); }
  /// If a single subject is wanted, that one; else empty.
  std::string_view literal() const {
    return is_literal_ ? std::string_view(filters_.front()) : std::string_view();
  }
  const std::vector<std::string>& filters() const { return filters_; }

  bool Matches(std::string_view subject) const { return all() || FirstMatch(subject) != kNone; }
  /// The index of the first of filters() that matches, or kNone.
  size_t FirstMatch(std::string_view subject) const;

 private:
  std::vector<std::string> filters_;
  std::shared_ptr<const subject::FilterTree<size_t>> tree_;  // only for many filters
  bool is_literal_ = false;
};

}  // namespace martlet::store
