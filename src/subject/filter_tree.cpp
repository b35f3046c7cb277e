#include "subject/filter_tree.h"

#include <algorithm>

#include "subject/subject.h"

namespace martlet::subject {
namespace {

bool EndsWithTail(std::string_view filter) { return filter == ">" || filter.ends_with(".>"); }

template <class Each>
void ForEachBranch(std::string_view filter, Each&& each) {
  if (filter == ">") return;
  if (EndsWithTail(filter)) filter.remove_suffix(2);
  ForEachToken(filter, [&](std::string_view token) {
    each(token);
    return true;
  });
}

}  // namespace

FilterNodes::FilterNodes() = default;

FilterNodes::~FilterNodes() {
  std::vector<std::unique_ptr<Node>> left;
  const auto take_children = [&](Node& node) {
    for (auto& [token, child] : node.literals) left.push_back(std::move(child));
    if (node.any != nullptr) left.push_back(std::move(node.any));
  };
  take_children(root_);
  while (!left.empty()) {
    const std::unique_ptr<Node> node = std::move(left.back());
    left.pop_back();
    take_children(*node);
  }
}

void FilterNodes::Add(std::string_view filter, uint64_t value) {
  Node* node = &root_;
  ForEachBranch(filter, [&](std::string_view token) {
    std::unique_ptr<Node>& child = token == "*" ? node->any : node->literals[token];
    if (child == nullptr) child = std::make_unique<Node>();
    node = child.get();
  });
  (EndsWithTail(filter) ? node->tails : node->values).push_back(value);
}

void FilterNodes::Remove(std::string_view filter, uint64_t value) {
  std::vector<std::pair<Node*, std::string_view>> path;
  Node* node = &root_;
  ForEachBranch(filter, [&](std::string_view token) {
    path.emplace_back(node, token);
    node = (token == "*" ? node->any : node->literals.find(token)->second).get();
  });
  std::vector<uint64_t>& values = EndsWithTail(filter) ? node->tails : node->values;
  *std::ranges::find(values, value) = values.back();
  values.pop_back();
  for (; !path.empty() && node->empty(); path.pop_back()) {
    node = path.back().first;
    if (path.back().second == "*") {
      node->any.reset();
    } else {
      node->literals.erase(path.back().second);
    }
  }
}

bool FilterNodes::ForEachOverlapping(std::string_view filter,
                                     absl::FunctionRef<bool(uint64_t)> visit) const {
  return Walk<true>(filter, visit);
}

}  // namespace martlet::subject
