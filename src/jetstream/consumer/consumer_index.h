// The consumers of a stream, by their filters.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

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
    return tree_.ForEachMatching(subject, [&](Entry* entry) {
      if (entry->walk == walks_) return true;  // its filters overlap
      entry->walk = walks_;
      ++steps;
      return visit(*entry->consumer);
    });
  }
  /// May visit a consumer more than once.
  template <class Visit>
  bool ForEachOverlapping(std::string_view filter, Visit&& visit) const {
    return tree_.ForEachOverlapping(filter, [&](Entry* entry) { return visit(*entry->consumer); });
  }

 private:
  struct Entry {
    Consumer* consumer = nullptr;
    std::vector<std::string> filters;
    uint64_t walk = 0;  // the last one that has visited it
  };

  absl::node_hash_map<const Consumer*, Entry> entries_;
  subject::FilterTree<Entry*> tree_;
  mutable uint64_t walks_ = 0;
};

}  // namespace martlet::jetstream
