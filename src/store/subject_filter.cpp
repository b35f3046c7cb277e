#include "store/subject_filter.h"

#include <algorithm>
#include <utility>

#include "subject/filter_tree.h"
#include "subject/subject.h"

namespace martlet::store {

SubjectFilter::SubjectFilter(std::vector<std::string> filters) : filters_(std::move(filters)) {
  constexpr size_t kFewFilters = 4;
  const bool all = std::any_of(filters_.begin(), filters_.end(),
                               [](const std::string& one) { return one.empty() || one == ">"; });
  if (all) filters_.clear();
  is_literal_ = filters_.size() == 1 && !subject::HasWildcard(filters_.front());
  if (filters_.size() <= kFewFilters) return;
  auto tree = std::make_shared<subject::FilterTree<size_t>>();
  for (size_t i = 0; i < filters_.size(); ++i) tree->Add(filters_[i], i);
  tree_ = std::move(tree);
}

size_t SubjectFilter::FirstMatch(std::string_view subject) const {
  if (is_literal_) return subject == filters_.front() ? 0 : kNone;
  if (tree_ == nullptr) {
    for (size_t i = 0; i < filters_.size(); ++i) {
      if (subject::Matches(filters_[i], subject)) return i;
    }
    return kNone;
  }
  size_t first = kNone;
  tree_->ForEachMatching(subject, [&](size_t index) {
    first = std::min(first, index);
    return true;
  });
  return first;
}

}  // namespace martlet::store
