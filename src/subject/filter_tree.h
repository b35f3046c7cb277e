// Values under filters, for one thread. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include "base/hash.h"
#include "subject/subject.h"

namespace martlet::subject {

/// Finds the values whose filters match a subject or overlap a filter, without visiting the others.
/// Nothing recurses, because clients choose the number of tokens.
///
/// Thread: one. A visitor must not change the tree.
template <class Value>
class FilterTree {
 public:
  FilterTree() = default;
  ~FilterTree() {
    std::vector<std::unique_ptr<Node>> left;
    TakeChildren(root_, left);
    while (!left.empty()) {
      const std::unique_ptr<Node> node = std::move(left.back());
      left.pop_back();
      TakeChildren(*node, left);
    }
  }
  FilterTree(const FilterTree&) = delete;
  FilterTree& operator=(const FilterTree&) = delete;

  bool empty() const { return root_.empty(); }

  void Add(std::string_view filter, Value value) {
    Node* node = &root_;
    ForEachBranch(filter, [&](std::string_view token) {
      std::unique_ptr<Node>& child = token == "*" ? node->any : node->literals[token];
      if (child == nullptr) child = std::make_unique<Node>();
      node = child.get();
    });
    (HasTail(filter) ? node->tails : node->values).push_back(value);
  }

  /// REQUIRES: the value was added under this filter.
  void Remove(std::string_view filter, Value value) {
    std::vector<std::pair<Node*, std::string_view>> path;
    Node* node = &root_;
    ForEachBranch(filter, [&](std::string_view token) {
      path.emplace_back(node, token);
      node = (token == "*" ? node->any : node->literals.find(token)->second).get();
    });
    std::vector<Value>& values = HasTail(filter) ? node->tails : node->values;
    *std::find(values.begin(), values.end(), value) = values.back();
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

  /// Calls `visit(value)` once for each filter that matches, until it returns false. Returns false
  /// if it was stopped.
  template <class Visit>
  bool ForEachMatching(std::string_view subject, Visit&& visit) const {
    return Walk<false>(subject, visit);
  }
  /// The same for the filters that share a subject with this one.
  template <class Visit>
  bool ForEachOverlapping(std::string_view filter, Visit&& visit) const {
    return Walk<true>(filter, visit);
  }

 private:
  struct Node {
    absl::flat_hash_map<std::string, std::unique_ptr<Node>, base::TextHash, std::equal_to<>>
        literals;
    std::unique_ptr<Node> any;  // `*`
    std::vector<Value> values;  // of filters that end here
    std::vector<Value> tails;   // of filters that go on with `>`

    bool empty() const {
      return literals.empty() && any == nullptr && values.empty() && tails.empty();
    }
  };

  static bool HasTail(std::string_view filter) { return filter == ">" || filter.ends_with(".>"); }

  template <class Each>
  static void ForEachBranch(std::string_view filter, Each&& each) {
    if (filter == ">") return;
    if (HasTail(filter)) filter.remove_suffix(2);
    ForEachToken(filter, [&](std::string_view token) {
      each(token);
      return true;
    });
  }

  static void TakeChildren(Node& node, std::vector<std::unique_ptr<Node>>& into) {
    for (auto& [token, child] : node.literals) into.push_back(std::move(child));
    if (node.any != nullptr) into.push_back(std::move(node.any));
  }

  template <bool kWildcards, class Visit>
  bool Walk(std::string_view text, Visit& visit) const {
    constexpr size_t kEnd = std::string_view::npos;
    // Each node with the position of the token that leads on from it.
    absl::InlinedVector<std::pair<const Node*, size_t>, 8> open = {{&root_, 0}};
    while (!open.empty()) {
      const Node& node = *open.back().first;
      const size_t at = open.back().second;
      open.pop_back();
      for (const Value& value : at == kEnd ? node.values : node.tails) {
        if (!visit(value)) return false;
      }
      if (at == kEnd || (node.any == nullptr && node.literals.empty())) continue;
      const size_t dot = text.find('.', at);
      const std::string_view token = text.substr(at, dot - at);
      const bool is_tail = kWildcards && token == ">";
      const auto follow = [&](const Node* child) {
        if (is_tail) open.emplace_back(child, at);
        open.emplace_back(child, is_tail || dot == kEnd ? kEnd : dot + 1);
      };
      if (node.any != nullptr) follow(node.any.get());
      if (is_tail || (kWildcards && token == "*")) {
        for (const auto& [literal, child] : node.literals) follow(child.get());
      } else if (const auto found = node.literals.find(token); found != node.literals.end()) {
        follow(found->second.get());
      }
    }
    return true;
  }

  Node root_;
};

}  // namespace martlet::subject
