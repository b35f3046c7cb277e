// The consumers of a stream, by their filters.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <absl/container/inlined_vector.h>
#include <absl/container/node_hash_map.h>

#include "subject/filter_tree.h"

namespace martlet::jetstream {

class Consumer;

/// Lets a message cost only the consumers that want it. One that still waits for messages of an
/// earlier filter is listed for all subjects, so visitors check the filter where it matters.
///
/// Ownership:  its ConsumerSet's; it borrows the consumers.
/// Thread:     that of the engine. A visitor returns false to stop, and must not come back here.
class ConsumerIndex {
 public:
  void Add(Consumer& consumer);
  void Remove(Consumer& consumer);

  /// Visits each consumer once, and adds their number to `steps`. False: it was stopped.
  template <class Visit>
  bool ForEachWanting(std::string_view subject, uint64_t& steps, Visit& visit) const {
    ++walks_;
    return tree_.ForEachMatching(subject, [&](const Group* group) {
      for (Entry* const entry : group->second) {
        if (entry->walk == walks_) continue;  // its filters overlap
        entry->walk = walks_;
        ++steps;
        if (!visit(*entry->consumer)) return false;
      }
      return true;
    });
  }
  /// Whether `test` is true for one of those consumers. Acks come in about the order of the
  /// deliveries, so in that order each of n acks would pass all earlier ones. This search is
  /// scattered, and takes log n steps on average.
  template <class Test>
  bool AnyWanting(std::string_view subject, uint64_t& steps, Test&& test) const {
    return !tree_.ForEachMatching(subject, [&](const Group* group) {
      const size_t size = group->second.size();
      const size_t stride = size <= 2 ? 1 : ScatteringStride(size);
      for (size_t i = 0, at = size - 1; i < size; ++i) {
        ++steps;
        if (test(*group->second[at]->consumer)) return false;
        at = at >= stride ? at - stride : at + size - stride;
      }
      return true;
    });
  }
  /// May visit a consumer more than once.
  template <class Visit>
  bool ForEachOverlapping(std::string_view filter, Visit&& visit) const {
    return tree_.ForEachOverlapping(filter, [&](const Group* group) {
      return std::ranges::all_of(group->second,
                                 [&](Entry* entry) { return visit(*entry->consumer); });
    });
  }

 private:
  struct Entry;
  using Groups = absl::node_hash_map<std::string, absl::InlinedVector<Entry*, 1>>;  // by filter
  using Group = Groups::value_type;

  struct Entry {
    Consumer* consumer = nullptr;
    absl::InlinedVector<Group*, 2> groups;
    uint64_t walk = 0;  // the last one that has visited it
  };

  /// Steps of this length visit each of `size` places once, evenly spread from the first step on.
  static size_t ScatteringStride(size_t size);

  absl::node_hash_map<const Consumer*, Entry> entries_;
  Groups groups_;
  subject::FilterTree<const Group*> tree_;
  mutable uint64_t walks_ = 0;
};

}  // namespace martlet::jetstream
