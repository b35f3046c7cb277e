// Short ways to one queue group or link among thousands of the same subject.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>

#include "base/hash.h"
#include "base/random.h"
#include "subject/filter.h"

namespace martlet::subject {

/// Filters with the same key form one sorted chain in the index. Most of them are queue groups of
/// one subject, or links that want it. To add or remove one of them, a shard has to walk to its
/// place. If that is far, the shard remembers some filters of the chain, and starts later walks at
/// the nearest one.
///
/// A shard remembers only filters in which it has an interest, because those stay in the chain. It
/// chooses them at random, so that an attacker cannot remove exactly those. A shard that is
/// interested in n of the N filters of a chain passes about N/n times kFar of them on each walk.
///
/// Thread: its shard's.
class Signposts {
 public:
  /// A walk that passes more filters than this is far.
  static constexpr uint64_t kFar = 32;

  /// Returns the nearest remembered filter that sorts before `order` under this key, or null.
  Filter* Before(uint32_t key, const Filter::Order& order) const {
    if (posts_.empty()) [[likely]]
      return nullptr;
    return Nearest(key, order);
  }
  /// For a filter in which the shard has an interest, after a walk past `passed` others.
  void Reached(Filter& filter, uint64_t passed) {
    if (passed > kFar) [[unlikely]]
      Consider(filter);
  }
  /// To be called before the shard's interest in the filter ends.
  void Forget(const Filter& filter) {
    if (!posts_.empty()) [[unlikely]]
      Erase(filter);
  }

  size_t size() const { return posts_.size(); }

 private:
  struct Key {
    uint32_t key;
    Filter::Order order;
  };
  struct Order {
    using is_transparent = void;
    static Key KeyOf(const Filter* filter) { return {filter->key, filter->order()}; }
    static Key KeyOf(const Key& key) { return key; }
    template <class One, class Other>
    bool operator()(const One& one, const Other& other) const {
      const Key a = KeyOf(one);
      const Key b = KeyOf(other);
      return a.key != b.key ? a.key < b.key : a.order < b.order;
    }
  };

  Filter* Nearest(uint32_t key, const Filter::Order& order) const;
  void Consider(Filter& filter);
  void Erase(const Filter& filter);

  std::set<Filter*, Order> posts_;
  base::Random random_{base::TableHash("signposts", 0)};
};

}  // namespace martlet::subject
