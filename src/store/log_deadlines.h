// When the messages of a log are due, without an entry for each.
#pragma once

#include <cstdint>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include "store/record.h"

namespace martlet::store {

/// Lists the messages that are due soon. For the others, each block has only a time before which
/// none is due; shortly before that, a scan of the block lists the next ones. Pure.
///
/// Size: about 40 bytes for each listed message and for each block.
class LogDeadlines {
 public:
  static constexpr int64_t kNone = INT64_MAX;
  /// The bound of a block that has to be scanned before anything can be said.
  static constexpr int64_t kUnknown = 0;

  /// For a message with headers. Files keep its results, so they must never change.
  using DeadlineOf = int64_t (*)(const StoredMessage&);
  struct Due {
    int64_t time_ns = kNone;
    uint64_t sequence = 0;  // of a message, or the first one of a block

    friend auto operator<=>(const Due&, const Due&) = default;
  };

  explicit LogDeadlines(DeadlineOf deadline_of) : deadline_of_(deadline_of) {}

  Due first_listed() const { return messages_.front(); }
  size_t listed() const { return messages_.by_sequence.size(); }
  /// The listed messages in that range that are due.
  std::vector<uint64_t> DueIn(uint64_t first, uint64_t last, int64_t now_ns) const;
  /// No message that is not listed is due before this time.
  int64_t unlisted_from() const { return blocks_.front().time_ns; }
  /// When the next scan should begin.
  int64_t scan_at() const { return unlisted_from() == kNone ? kNone : unlisted_from() - kLeadNs; }
  /// No message of the block, up to `last`, is due before this time.
  int64_t BoundOf(uint64_t block, uint64_t last) const;

  void Add(uint64_t block, const StoredMessage& message);
  /// The block has messages that were not added, and are not due before that time.
  void AddBound(uint64_t block, int64_t time_ns);
  void OnRemoved(uint64_t sequence) { messages_.Set(sequence, kNone); }
  void OnEmptied(uint64_t block);
  void Clear() { *this = LogDeadlines(deadline_of_); }

  struct Scan {
    uint64_t block = 0;  // 0: none is under way
    uint64_t next = 0;
    int64_t bound_ns = kNone;
    bool has_listed = false;
  };
  /// The one under way, or that of the earliest block. REQUIRES: scan_at() is not kNone.
  Scan& ResumeScan(int64_t now_ns);
  void OnScanned(const StoredMessage& message, int64_t now_ns);
  void EndScan() {
    blocks_.Set(scan_.block, scan_.bound_ns);
    scan_ = {};
  }

 private:
  static constexpr int64_t kLeadNs = 10'000'000'000;
  static constexpr int64_t kSoonNs = 6 * kLeadNs;

  struct Queue {
    absl::btree_set<Due> by_time;
    absl::btree_map<uint64_t, int64_t> by_sequence;

    Due front() const { return by_time.empty() ? Due() : *by_time.begin(); }
    int64_t TimeOf(uint64_t sequence) const;
    void Set(uint64_t sequence, int64_t time_ns);
  };

  DeadlineOf deadline_of_;
  Queue messages_;
  Queue blocks_;
  Scan scan_;
  int64_t scanned_at_ns_ = 0;
};

}  // namespace martlet::store
