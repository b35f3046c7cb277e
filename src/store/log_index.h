// Which messages a log has, by sequence and subject.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "store/block_pager.h"
#include "store/log_blocks.h"
#include "store/log_deadlines.h"
#include "store/record.h"
#include "store/subjects.h"

namespace martlet::store {

/// The totals of a log.
struct LogState {
  uint64_t messages = 0;
  uint64_t bytes = 0;  // as the reference counts them, whatever they take here
  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  int64_t last_time_ns = 0;  // of the last message ever
};

/// Finds messages, and keeps the totals and the subjects in step with the entries of the blocks.
/// It writes no record and no file.
///
/// Ownership:  owns the totals and the subjects; borrows the blocks.
/// Thread:     one.
/// Invariants: each entry that is not removed counts once in its block, its subject and state().
class LogIndex {
 public:
  static constexpr size_t kRemovedMax = 4'000'000;

  /// `first` is the sequence of the first message.
  LogIndex(LogBlocks& blocks, uint64_t first);

  const LogState& state() const { return state_; }
  const Subjects& subjects() const { return subjects_; }
  /// Paging changes no answer, so queries may do it.
  BlockPager& pager() const { return pager_; }
  /// How much a message adds to the bytes of the state.
  uint64_t CountedBytes(size_t text_bytes, bool headers) const {
    return text_bytes + (blocks_.in_memory() ? 16 : headers ? 34 : 30);
  }

  /// See MessageLog.
  void TrackDeadlines(LogDeadlines::DeadlineOf deadline_of);
  LogDeadlines* deadlines() const { return deadlines_.get(); }
  /// For its summary or row.
  int64_t DeadlineOf(const LogBlock& block) const {
    return deadlines_ == nullptr ? LogDeadlines::kUnknown
                                 : deadlines_->BoundOf(block.first, block.Previous(UINT64_MAX));
  }

  /// See Subjects.
  void set_discarded(const std::weak_ptr<SubjectPool::Discarded>& list) {
    subjects_.set_discarded(list);
  }
  void BeginLoad(size_t scratch_bytes = SIZE_MAX) { subjects_.BeginLoad(scratch_bytes); }
  void EndLoad() { subjects_.EndLoad(); }
  /// How many messages ahead a loader calls Subjects::Prefetch().
  static constexpr size_t kPrefetched = 12;

  /// Enters the newest message, whose record is in the last block.
  void Add(LogBlock& block, LogEntry entry, const StoredMessage& message);
  /// The same without a search, if the entry has the id of a subject with messages.
  void AddToSubject(LogBlock& block, LogEntry entry, int64_t time_ns);
  /// While it loads: enters all messages of the last block, which is empty and becomes cold.
  void AddCold(LogBlock& block, BlockRow row);
  /// The messages of a subject in such blocks, if their rows have no parts. See Subjects::Insert().
  uint32_t AddPostings(std::string_view subject, const Postings& postings) {
    return subjects_.Insert(subject, postings);
  }
  /// False if there is no such message, or after a read error. Calls `removed_from` with its block,
  /// which may be dropped right afterwards.
  template <class RemovedFrom>
  bool Remove(uint64_t sequence, RemovedFrom&& removed_from) {
    LogBlock* const block = Erase(sequence);
    if (block == nullptr) return false;
    removed_from(*block);
    if (sequence == state_.first_sequence) MoveFirst();
    return true;
  }
  bool Remove(uint64_t sequence) {
    return Remove(sequence, [](const LogBlock&) {});
  }

  /// Undoes Remove(). False: its entry has gone, or its record cannot be read.
  bool Restore(uint64_t sequence);

  /// Removes all messages and drops their blocks. REQUIRES: the last file has no message.
  void Clear();

  /// Spares FirstTime() its read.
  void SetFirstTime(int64_t time_ns) {
    timed_ = state_.first_sequence;
    first_time_ns_ = time_ns;
  }
  /// Raises the last sequence and the last time to at least these.
  void Reach(uint64_t sequence, int64_t time_ns = INT64_MIN) {
    state_.last_sequence = std::max(state_.last_sequence, sequence);
    state_.last_time_ns = std::max(state_.last_time_ns, time_ns);
  }
  /// Lets a log without messages begin after its last sequence.
  void AlignFirst() {
    if (state_.messages == 0) state_.first_sequence = state_.last_sequence + 1;
  }
  /// Sets the last sequence and time, and aligns the first.
  void SkipTo(uint64_t sequence, int64_t time_ns);
  /// The same backwards, after all later messages were removed. At 0 the log is like a new one.
  void RewindTo(uint64_t sequence, int64_t time_ns);

  // Queries: see the functions of MessageLog with the same names.
  bool Has(uint64_t sequence) const { return Find(sequence).block != nullptr; }
  bool Read(uint64_t sequence, StoredMessage& message) const;
  bool HasHeaders(uint64_t sequence) const;
  const Subject* SubjectOf(uint64_t sequence) const;
  const Subject* PrepareRemoval(uint64_t sequence) const;
  int64_t FirstTime() const;
  bool knows_first_time() const { return state_.messages == 0 || timed_ == state_.first_sequence; }
  int64_t known_first_time() const { return state_.messages == 0 ? 0 : first_time_ns_; }
  std::vector<uint64_t> RemovedSequences() const;

 private:
  struct Found {
    LogBlock* block = nullptr;  // null: there is no such message
    LogEntry* entry = nullptr;  // null also in a cold block
  };

  uint64_t CountedBytes(const LogEntry& entry) const {
    return CountedBytes(entry.bytes - sizeof(RecordHead) - 2,
                        (entry.subject & LogEntry::kHasHeaders) != 0);
  }
  void Count(LogBlock& block, LogEntry entry, int64_t time_ns);
  LogBlock* Erase(uint64_t sequence);
  void MoveFirst();
  Found Find(uint64_t sequence) const;
  /// Pages its block in, unless the disk refuses.
  Found FindEntry(uint64_t sequence) const;
  /// The same, with the subject's sequence in memory. The block may stay cold.
  Found FindToRemove(uint64_t sequence) const;
  bool ReadLoneEntry(const LogBlock& block, uint64_t sequence) const;

  LogBlocks& blocks_;
  LogState state_;
  Subjects subjects_;
  mutable BlockPager pager_{blocks_, subjects_};
  std::unique_ptr<LogDeadlines> deadlines_;
  mutable uint64_t lone_sequence_ = 0;
  mutable LogEntry lone_entry_ = {};  // of that message, in a cold block
  mutable uint64_t timed_ = 0;        // the message that first_time_ns_ belongs to
  mutable int64_t first_time_ns_ = 0;
};

}  // namespace martlet::store
