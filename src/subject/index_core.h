// The order of steps in which the index changes.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>

#include "subject/reclaim.h"
#include "subject/split_ordered_list.h"

namespace martlet::subject {

/// A set of nodes with interest, and the order of the steps that begin and end an interest. The
/// guarantees of subject_index.h depend on this order. It is kept apart from the filters so that
/// the model checker in the tests can run this exact code.
///
///   begin   link or take interest, count the member | number | bump
///   end     count down | unlink                              | bump | retire
///   match               read the number, read the generations | walk
///
/// Numbering before linking would give a match that missed the node a number that claims otherwise.
/// Bumping before linking would let such a match look current forever. Retiring before unlinking
/// would let a reader find freed memory.
template <class Node, class Sync, class Buckets>
class IndexCore {
 public:
  using List = SplitOrderedList<Node, Sync, Buckets>;

  IndexCore(unsigned shards, size_t first_buckets, void* owner)
      : reclaimer_(shards, owner), nodes_(shards, first_buckets) {}

  /// Finds the node, or links what `make()` gives, which has its first member already; otherwise
  /// `enter(node)` counts the member. If it is the shard's first, `begun(node, number)` gets the
  /// number of its beginning, then `bump(node)` makes older matches stale. `place`, `held`,
  /// `discard`, `before`: see SplitOrderedList::Acquire.
  template <class PlaceOf, class Held, class Make, class Discard, class Enter, class Begun,
            class Bump>
  Node& Begin(unsigned shard, uint32_t key, PlaceOf&& place, Held&& held, Make&& make,
              Discard&& discard, Enter&& enter, Begun&& begun, Bump&& bump,
              Node* before = nullptr) {
    const auto [node, outcome] = nodes_.Acquire(shard, key, place, held, make, discard, before);
    if (outcome != List::Outcome::kInserted) enter(*node);
    if (outcome == List::Outcome::kHeld || is_loading_) return *node;
    // Release: ahead of it lie link and count. Pairs with Beginnings().
    begun(*node, beginnings_.fetch_add(1, std::memory_order_acq_rel) + 1);
    bump(*node);
    return *node;
  }

  /// The shard's last member has been counted out. `unlinked(node)` is called between unlinking and
  /// bumping, when it was the last of all; then `free` gets the node after its time.
  template <class Unlinked, class Bump>
  void End(unsigned shard, Node& node, Unlinked&& unlinked, Bump&& bump,
           typename BasicReclaimer<Sync>::Free free, Node* before = nullptr) {
    const bool last = nodes_.Release(shard, node, before);
    if (last) unlinked(node);
    bump(node);
    if (last) reclaimer_.Retire(shard, &node, free);
  }

  /// For nodes of one key for which List::Dismiss has returned true. Their interests counted for no
  /// match, so no reader's view changes. `unlinked` and `free` are as for End. Returns the number
  /// of other nodes with the key.
  template <class Unlinked>
  uint64_t Bury(unsigned shard, std::span<Node* const> dismissed, Unlinked&& unlinked,
                typename BasicReclaimer<Sync>::Free free) {
    const uint64_t others = nodes_.UnlinkDismissed(shard, dismissed.front()->key, dismissed.size());
    for (Node* node : dismissed) {
      unlinked(*node);
      reclaimer_.Retire(shard, node, free);
    }
    return others;
  }

  /// While it is set, Begin neither numbers nor bumps. REQUIRES: no other thread uses the index.
  void set_loading(bool is_loading) { is_loading_ = is_loading; }

  /// How many beginnings there were; to be read before a walk, which will see them all.
  uint64_t Beginnings() const { return beginnings_.load(std::memory_order_acquire); }

  List& nodes() { return nodes_; }
  const List& nodes() const { return nodes_; }
  BasicReclaimer<Sync>& reclaimer() { return reclaimer_; }

 private:
  BasicReclaimer<Sync> reclaimer_;
  List nodes_;
  bool is_loading_ = false;
  alignas(64) typename Sync::template Atomic<uint64_t> beginnings_{0};
};

}  // namespace martlet::subject
