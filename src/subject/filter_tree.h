// Values under filters, for one thread. Pure.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include "base/hash.h"

namespace martlet::subject {

/// What every FilterTree consists of, whatever the type of its values.
class FilterNodes {
 public:
  FilterNodes();
  ~FilterNodes();
  FilterNodes(const FilterNodes&) = delete;
  FilterNodes& operator=(const FilterNodes&) = delete;

  bool empty() const { return root_.empty(); }
  void Add(std::string_view filter, uint64_t value);
  void Remove(std::string_view filter, uint64_t value);
  /// A template, because it runs for messages.
  template <class Visit>
  bool ForEachMatching(std::string_view subject, Visit visit) const {
    return Walk<false>(subject, visit);
  }
  bool ForEachOverlapping(std::string_view filter, absl::FunctionRef<bool(uint64_t)> visit) const;

 private:
  struct Node {
    absl::flat_hash_map<std::string, std::unique_ptr<Node>, base::TextHash, std::equal_to<>>
        literals;
    std::unique_ptr<Node> any;     // `*`
    std::vector<uint64_t> values;  // of filters that end here
    std::vector<uint64_t> tails;   // of filters that go on with `>`

    bool empty() const {
      return literals.empty() && any == nullptr && values.empty() && tails.empty();
    }
  };

  template <bool kWildcards, class Visit>
  bool Walk(std::string_view text, Visit& visit) const {
    constexpr size_t kEnd = std::string_view::npos;
    // Each node with the position of the token that leads on from it.
    absl::InlinedVector<std::pair<const Node*, size_t>, 8> open = {{&root_, 0}};
    while (!open.empty()) {
      const Node& node = *open.back().first;
      const size_t at = open.back().second;
      open.pop_back();
      for (const uint64_t value : at == kEnd ? node.values : node.tails) {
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

/// Finds the values whose filters match a subject or overlap a filter, without visiting the others.
/// Nothing recurses, because clients choose the number of tokens.
///
/// Thread: one. A visitor must not change the tree.
template <class Value>
class FilterTree {
  static_assert(std::is_integral_v<Value> || std::is_pointer_v<Value>);

 public:
  bool empty() const { return nodes_.empty(); }

  void Add(std::string_view filter, Value value) { nodes_.Add(filter, Pack(value)); }
  /// REQUIRES: the value was added under this filter.
  void Remove(std::string_view filter, Value value) { nodes_.Remove(filter, Pack(value)); }

  /// Calls `visit(value)` once for each filter that matches, until it returns false. Returns false
  /// if it was stopped.
  template <class Visit>
  bool ForEachMatching(std::string_view subject, Visit&& visit) const {
    return nodes_.ForEachMatching(subject, [&](uint64_t word) { return visit(Unpack(word)); });
  }
  /// The same for the filters that share a subject with this one.
  template <class Visit>
  bool ForEachOverlapping(std::string_view filter, Visit&& visit) const {
    return nodes_.ForEachOverlapping(filter, [&](uint64_t word) { return visit(Unpack(word)); });
  }

 private:
  static uint64_t Pack(Value value) {
    if constexpr (std::is_pointer_v<Value>) {
      return std::bit_cast<uint64_t>(value);
    } else {
      return static_cast<uint64_t>(value);
    }
  }
  static Value Unpack(uint64_t word) {
    if constexpr (std::is_pointer_v<Value>) {
      return std::bit_cast<Value>(word);
    } else {
      return static_cast<Value>(word);
    }
  }

  FilterNodes nodes_;
};

}  // namespace martlet::subject
