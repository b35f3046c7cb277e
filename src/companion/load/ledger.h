// Detects lost, duplicated, reordered and changed messages.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "companion/load/contents.h"
#include "companion/load/result.h"

namespace martlet::load {

/// Counts faults and describes the first few. One per worker thread.
class FaultBook {
 public:
  static constexpr size_t kNamedMax = 10;

  enum class Kind : uint8_t { kLost, kDuplicated, kReordered, kCorrupted };
  /// Adds a fault of `count` messages of `stream`, starting at `sequence`, seen by `who`.
  void Add(Kind kind, const std::string& who, uint32_t stream, uint64_t sequence,
           uint64_t count = 1);
  void AddCorrupted(const std::string& who, std::string_view what);
  void MergeInto(Faults& faults) const;

 private:
  void Name(std::string text);
  Faults faults_;
};

/// Checks one subscriber, which must receive every message of its streams once and in order.
///
/// A skipped sequence number counts as missing. If the message arrives later, it was reordered; if
/// it never does, it is lost. A repeated message that was not missing is a duplicate.
class OrderedLedger {
 public:
  /// Covers `count` streams from `first` on. `book` is borrowed.
  OrderedLedger(std::string who, uint32_t first, uint32_t count, FaultBook& book)
      : who_(std::move(who)), first_(first), next_(count), book_(book) {}

  /// Returns whether the message is new.
  bool Take(const Head& head) {
    const uint32_t index = head.stream - first_;
    if (index < next_.size() && head.sequence == next_[index]) [[likely]] {
      ++next_[index];
      return true;
    }
    return TakeOdd(head);
  }
  /// Call this at the end: `sent` messages were sent on `stream`.
  void Close(uint32_t stream, uint64_t sent);

  const std::string& who() const { return who_; }

 private:
  using Gaps = std::map<uint64_t, uint64_t>;  // first missing sequence → one after the last
  bool TakeOdd(const Head& head);

  std::string who_;
  uint32_t first_;
  std::vector<uint64_t> next_;     // by stream
  std::map<uint32_t, Gaps> gaps_;  // only for streams that have some
  FaultBook& book_;
};

/// Checks a queue group, whose members together must receive every message once, in any order.
class SharedLedger {
 public:
  SharedLedger(std::string who, uint32_t first, uint32_t count, FaultBook& book)
      : who_(std::move(who)), first_(first), streams_(count), book_(book) {}

  bool Take(const Head& head);
  void Close(uint32_t stream, uint64_t sent);

 private:
  /// One bit for each message from `base` on: whether it has arrived.
  struct Seen {
    uint64_t base = 0;  // all earlier ones have arrived or are lost; a multiple of 64
    uint64_t count = 0;
    uint64_t end = 0;  // one after the highest one that has arrived
    std::deque<uint64_t> words;
  };
  static constexpr size_t kWordsMax = size_t{1} << 20;  // 64 Mi messages of one stream
  void Slide(uint32_t stream, Seen& seen);
  void GiveUp(uint32_t stream, uint64_t first, uint64_t came, uint64_t limit);

  std::string who_;
  uint32_t first_;
  std::vector<Seen> streams_;
  FaultBook& book_;
};

/// Checks that a member of a queue group receives the messages of a stream in ascending order. Gaps
/// are allowed.
class RisingLedger {
 public:
  RisingLedger(std::string who, uint32_t first, uint32_t count, FaultBook& book)
      : who_(std::move(who)), first_(first), next_(count), book_(book) {}
  void Take(const Head& head);

 private:
  std::string who_;
  uint32_t first_;
  std::vector<uint64_t> next_;
  FaultBook& book_;
};

}  // namespace martlet::load
