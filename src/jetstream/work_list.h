// A list of the objects that have work waiting.
#pragma once

#include <vector>

#include "base/linked_list.h"

namespace martlet::jetstream {

/// An object is listed through an Entry that it has as a member. So it is listed at most once, and
/// leaves the list when it is destroyed: the list cannot hold a dead object.
///
/// Thread: that of the engine.
template <class T>
class WorkList {
 public:
  class Entry : public base::ListNode {
   public:
    explicit Entry(T& owner) : owner_(owner) {}

   private:
    friend WorkList;
    T& owner_;
  };

  bool empty() { return list_.First() == nullptr; }
  /// Returns false if it was listed already.
  bool Add(Entry& entry) {
    if (entry.linked()) return false;
    list_.PushBack(entry);
    return true;
  }

  /// Removes each object from the list and calls `visit(object)`, which may add and destroy any
  /// object. Those that it adds wait for the next call.
  template <class Visit>
  void Drain(Visit&& visit) {
    Walk(false, visit);
  }
  /// The same, but the objects stay listed.
  template <class Visit>
  void ForEach(Visit&& visit) {
    Walk(true, visit);
  }
  /// Empties the list, for work in several steps during which no object is destroyed.
  std::vector<T*> TakeAll() {
    std::vector<T*> all;
    Drain([&](T& object) { all.push_back(&object); });
    return all;
  }

 private:
  template <class Visit>
  void Walk(bool keep, Visit& visit) {
    while (base::ListNode* const node = list_.First()) {
      node->Unlink();
      unvisited_.PushBack(*node);
    }
    while (base::ListNode* const node = unvisited_.First()) {
      node->Unlink();
      if (keep) list_.PushBack(*node);
      visit(static_cast<Entry*>(node)->owner_);
    }
  }

  base::LinkedList list_;
  base::LinkedList unvisited_;  // empty outside Walk()
};

}  // namespace martlet::jetstream
