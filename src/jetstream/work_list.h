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

  /// Not during a visit.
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
    DrainWhile([&](T& object) {
      visit(object);
      return true;
    });
  }
  /// The same until `visit` returns false. The rest stay in front of those that it has added.
  template <class Visit>
  void DrainWhile(Visit&& visit) {
    base::ListNode end;
    list_.PushBack(end);
    for (base::ListNode* node = list_.First(); node != &end; node = list_.First()) {
      node->Unlink();
      if (!visit(static_cast<Entry*>(node)->owner_)) return;
    }
  }
  /// Moves all objects of another list to the end of this one.
  void TakeFrom(WorkList& other) {
    while (base::ListNode* const node = other.list_.First()) {
      node->Unlink();
      list_.PushBack(*node);
    }
  }
  /// Empties the list, for work in several steps during which no object is destroyed.
  std::vector<T*> TakeAll() {
    std::vector<T*> all;
    Drain([&](T& object) { all.push_back(&object); });
    return all;
  }

 private:
  base::LinkedList list_;
};

}  // namespace martlet::jetstream
