// A hash set that never has to move many elements at once.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include <absl/container/flat_hash_set.h>

namespace martlet::base {

/// A hash set for elements that strangers add by the million.
///
/// A hash table that grows moves all its elements, and has to hash each of them again: a million
/// subscriptions take 50 ms, during which all other connections wait. This one divides itself into
/// 256 tables when it has more than kOnePartMax elements. Each grows on its own, so a single
/// insertion moves only a small part.
///
/// Iterators stay valid while nothing is inserted and the set does not move.
///
/// Thread: its owner's.
template <class T, class Hash, class Equal>
class SpreadSet {
  using Part = absl::flat_hash_set<T, Hash, Equal>;

 public:
  static constexpr size_t kOnePartMax = 4096;

  class Iterator {
   public:
    Iterator() = default;
    const T& operator*() const { return *at_; }
    Iterator& operator++() {
      ++at_;
      SkipEmpty();
      return *this;
    }
    Iterator operator++(int) {
      Iterator before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const Iterator& a, const Iterator& b) {
      return a.part_ == b.part_ && (a.part_ == a.end_ || a.at_ == b.at_);
    }

   private:
    friend class SpreadSet;
    Iterator(const Part* part, const Part* end) : part_(part), end_(end) {
      if (part_ == end_) return;
      at_ = part_->begin();
      SkipEmpty();
    }
    void SkipEmpty() {
      while (at_ == part_->end() && ++part_ != end_) at_ = part_->begin();
    }

    const Part* part_ = nullptr;  // end_: the end
    const Part* end_ = nullptr;
    typename Part::const_iterator at_;
  };

  SpreadSet() = default;
  SpreadSet(SpreadSet&& other) noexcept { *this = std::move(other); }
  SpreadSet& operator=(SpreadSet&& other) noexcept {
    one_ = std::exchange(other.one_, {});
    many_ = std::move(other.many_);
    size_ = std::exchange(other.size_, 0);
    return *this;
  }

  Iterator begin() const { return {parts(), parts() + count()}; }
  Iterator end() const { return {parts() + count(), parts() + count()}; }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  template <class Key>
  Iterator find(const Key& key) const {
    const Part& part = parts()[PlaceOf(key)];
    Iterator found = end();
    const auto at = part.find(key);
    if (at == part.end()) return found;
    found.part_ = &part;
    found.at_ = at;
    return found;
  }
  void reserve(size_t elements) {
    if (many_ == nullptr && elements <= kOnePartMax) one_.reserve(elements);
  }
  void insert(const T& element) {
    if (many_ == nullptr && size_ >= kOnePartMax) Divide();
    if (part(PlaceOf(element)).insert(element).second) ++size_;
  }
  void erase(const Iterator& at) {
    part(static_cast<size_t>(at.part_ - parts())).erase(at.at_);
    --size_;
  }

 private:
  static constexpr size_t kParts = 256;

  const Part* parts() const { return many_ == nullptr ? &one_ : many_.get(); }
  size_t count() const { return many_ == nullptr ? 1 : kParts; }
  Part& part(size_t place) { return many_ == nullptr ? one_ : many_[place]; }
  template <class Key>
  size_t PlaceOf(const Key& key) const {
    constexpr int kShift = 8 * sizeof(size_t) - 8;  // the tables themselves use the lower bits
    return many_ == nullptr ? 0 : Hash()(key) >> kShift;
  }
  void Divide() {
    many_ = std::make_unique<Part[]>(kParts);
    for (const T& element : one_) many_[PlaceOf(element)].insert(element);
    one_ = {};
  }

  Part one_;
  std::unique_ptr<Part[]> many_;  // null: there is one
  size_t size_ = 0;
};

}  // namespace martlet::base
