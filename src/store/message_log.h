// The messages of one stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/block_files.h"
#include "store/record.h"
#include "store/subject_filter.h"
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

/// What was found in the files of a log.
struct LoadReport {
  uint64_t damaged_bytes = 0;  // that belong to no whole record
  bool unreadable = false;     // a file as a whole
  std::vector<uint64_t> lost;  // sequences that were there, or may have been; kLostMax at most

  static constexpr size_t kLostMax = 10000;
  void AddLost(uint64_t first, uint64_t count);
};

/// Messages with increasing sequence numbers, which are never reused. Any message can be
/// removed.
///
/// Messages are stored in blocks as consecutive records. A block whose records are mostly removed
/// is rewritten, so that a log takes at most twice its size; an empty block is deleted. Each block
/// has an index by sequence, and each subject has the positions of its messages.
///
/// On disk, each block is one file. Changes accumulate until Commit(). Removals are marked in the
/// block's file, so each file fully describes its messages. Only the newest are in memory.
///
/// Thread:   one.
/// Lifetime: views of messages are valid until the next one is read or changed.
/// Size:     beside the messages, 16 bytes for each and what Subjects says.
class MessageLog {
 public:
  static constexpr size_t kRemovedMax = 4'000'000;

  /// In memory. `first` is the sequence of the first message.
  explicit MessageLog(uint64_t first = 1) { Restart(first); }
  /// In files. Load() reads their contents.
  MessageLog(std::unique_ptr<BlockFiles> files, uint64_t first) : files_(std::move(files)) {
    Restart(first);
  }

  /// Call it once, before any other function.
  LoadReport Load();
  /// Writes all changes. With `sync` they become durable, as do those of earlier calls. Returns
  /// false on failure; the messages after committed() then may or may not survive a restart, and
  /// the next call retries them.
  bool Commit(bool sync);
  /// Commit(true) through a journal that several logs share: Stage() on each, the journal's commit,
  /// Apply() on each with whether both went well, and then TidyUp() on each that was applied.
  void UseJournal(Journal& journal) { files_->set_journal(journal); }
  bool Stage();
  bool Apply(bool durable);
  /// Removes, summarizes and compacts files. False: removed messages may be back after a crash.
  bool TidyUp();
  /// Records the last committed sequence outside the blocks. Call it occasionally, after a sync.
  void SaveReached();
  /// The last sequence of the last successful Commit().
  uint64_t committed() const { return committed_; }

  /// For copies of another log. Copying resumes after the last message, so none may follow a lost
  /// one. From now on the log records where each sync ended. Also works before Load().
  void KeepOrder() { keeps_order_ = true; }
  /// Whether such a message would go to another file than those since the last commit.
  bool WouldSplit(std::string_view subject, std::string_view headers, std::string_view body) const;
  /// The last sequence before a gap that a crash has left. Nothing: there is
  /// no gap.
  std::optional<uint64_t> torn_behind() const {
    return torn_ ? std::optional(torn_->sequence) : std::nullopt;
  }
  /// Discards everything after the gap, so that its sequences are assigned again. Returns false on
  /// a disk error; the call must then be retried before the next message.
  bool CutBack();
  /// The gap stays.
  void AcceptGap() { torn_.reset(); }

  const LogState& state() const { return state_; }
  /// 0: there is no message.
  int64_t FirstTime() const;
  const Subjects& subjects() const { return subjects_; }
  /// How much such a message adds to the bytes of the state.
  uint64_t SizeOf(std::string_view subject, std::string_view headers, std::string_view body) const {
    return CountedBytes(subject.size() + headers.size() + body.size(), !headers.empty());
  }

  /// Returns the sequence.
  uint64_t Append(std::string_view subject, std::string_view headers, std::string_view body,
                  int64_t time_ns);
  /// Makes the given number of upcoming sequences atomic: all or none survive a crash. Only
  /// Append() and Skip() assign them. `bytes` is their approximate size.
  void BeginBatch(uint64_t messages, size_t bytes);
  /// Consumes the given number of sequences without messages. Returns the last one.
  uint64_t Skip(int64_t time_ns, uint64_t count = 1);
  /// The same for all up to this one, which is not before the last.
  void SkipTo(uint64_t sequence, int64_t time_ns);
  /// Returns false if there is no such message. Without `lasting` it may reappear after a machine
  /// crash; use that for removals that are decided again after a restart.
  bool Remove(uint64_t sequence, bool lasting = true);
  /// Removes all below a sequence. Returns their number.
  uint64_t RemoveBelow(uint64_t sequence);

  /// Finds nothing for sequence 0, a removed message or a future one, or if Has() reports a message
  /// that the disk has lost.
  bool Read(uint64_t sequence, StoredMessage& message) const;
  /// Null if there is no such message.
  const Subject* SubjectOf(uint64_t sequence) const;
  bool Has(uint64_t sequence) const { return Find(sequence) != nullptr; }
  /// Whether the last Read() failed for a possibly temporary reason rather than damage.
  bool read_refused() const { return files_ != nullptr && files_->read_refused(); }
  /// Known without reading it.
  bool HasHeaders(uint64_t sequence) const;

  /// The first message from a sequence on that the filter wants. 0: there is none.
  uint64_t Next(const SubjectFilter& filter, uint64_t from) const;
  /// The last message up to a sequence on a subject or filter. 0: there is none.
  uint64_t Last(std::string_view filter, uint64_t up_to = UINT64_MAX) const;
  /// The last message up to a sequence of each subject that matches one of the filters, in order.
  std::vector<uint64_t> LastOfEach(const std::vector<std::string>& filters,
                                   uint64_t up_to = UINT64_MAX) const;
  /// The number of messages from a sequence on.
  uint64_t Count(const SubjectFilter& filter, uint64_t from) const;
  /// The first message that is not older. If there is none, the sequence behind the last.
  uint64_t FromTime(int64_t time_ns) const;

  /// Gaps between the first message and the last.
  uint64_t removed() const {
    return state_.messages == 0
               ? 0
               : state_.last_sequence + 1 - state_.first_sequence - state_.messages;
  }
  /// Those in the gaps, the first kRemovedMax: a restored stream may have any gap.
  std::vector<uint64_t> RemovedSequences() const;

 private:
  struct Entry {
    uint32_t sequence;  // relative to the block's first
    uint32_t offset;    // of the record
    uint32_t bytes;     // of the record; the lowest bit of `subject` indicates headers
    uint32_t subject;   // its id, shifted; 0: removed
  };
  struct Block {
    uint64_t first = 0;
    std::vector<Entry> entries;  // by sequence
    std::string records;         // those at the end
    uint64_t begin = 0;          // where `records` begins in the file
    uint64_t written = 0;        // how much of the file has been written
    uint64_t live_bytes = 0;     // of the records
    uint32_t messages = 0;
    bool has_file = false;
    bool changed = false;  // since the last Commit()
    bool lasting = false;  // and one of the changes must be durable
    bool damaged = false;  // the file may have something else

    uint64_t bytes() const { return begin + records.size(); }
    std::string_view unwritten() const { return std::string_view(records).substr(written - begin); }
  };
  struct Batch {
    uint64_t first = 0;
    uint64_t messages = 0;
    uint64_t found = 0;
  };
  // Where the log can be cut off.
  struct End {
    uint64_t block = 0;  // its first sequence
    uint64_t offset = 0;
    uint64_t sequence = 0;
    int64_t time_ns = 0;
  };
  // The position of a search.
  struct Place {
    size_t block = 0;
    size_t entry = 0;
  };
  static constexpr size_t kBlockEntries = 65536;

  size_t BlockBytes() const { return files_ == nullptr ? size_t{1} << 20 : files_->block_bytes(); }
  // Smaller blocks are not compacted, and so much of the last one stays in memory for readers.
  size_t PartBytes() const { return BlockBytes() / 16; }
  uint64_t CountedBytes(size_t text_bytes, bool headers) const {
    return text_bytes + (files_ == nullptr ? 16 : headers ? 34 : 30);
  }
  uint64_t CountedBytes(const Entry& entry) const {
    return CountedBytes(entry.bytes - sizeof(RecordHead) - 2, (entry.subject & 1U) != 0);
  }
  void Restart(uint64_t first);
  bool NeedsBlock(size_t record_bytes) const;
  Block& Tail(size_t record_bytes);
  void NoteSync(Block& block);
  void StartBlock();
  static Entry EntryOf(uint64_t first, uint64_t offset, size_t bytes, const StoredMessage& message);
  void Index(Block& block, Entry entry, std::string_view subject, int64_t time_ns);
  void Change(Block& block, bool lasting);
  Block& AddLoaded(uint64_t first, LoadReport& report);
  bool LoadSummarized(uint64_t first, std::string& text, LoadReport& report);
  void LoadRecords(Block& block, uint64_t offset, std::string_view text, LoadReport& report);
  void Summarize(const Block& block, uint64_t last_sequence);
  void DropBroken(const std::vector<Batch>& batches);
  Block* FindBlock(uint64_t first) const;
  bool CreateFile(Block& block);
  bool WriteChanges();
  void NoteWritten(Block& block);
  bool Conclude(bool done, bool sync);
  void SkipLostEnd(LoadReport& report);
  void Release(Block& block);
  bool IsSparse(const Block& block) const;
  std::string_view RecordOf(const Block& block, const Entry& entry) const;
  size_t BlockOf(uint64_t sequence) const;
  static size_t EntryFrom(const Block& block, uint64_t sequence);
  Place From(uint64_t sequence) const;
  bool Advance(Place& place) const;
  const Entry* Find(uint64_t sequence, const Block** of = nullptr) const;
  uint64_t SequenceAt(const Place& place) const;
  void Forget(Subject& subject, uint64_t sequence);
  uint64_t NextOf(const Subject& subject, uint64_t from) const;
  uint64_t LastOf(const Subject& subject, uint64_t up_to) const;
  void MoveFirst();
  void Compact(Block& block);

  const std::unique_ptr<BlockFiles> files_;  // null: in memory
  LogState state_;
  Subjects subjects_;
  std::deque<std::unique_ptr<Block>> blocks_;
  uint64_t committed_ = 0;
  std::vector<uint64_t> changed_;  // blocks, by their first sequences
  std::vector<uint64_t> doomed_;   // blocks whose files go with the next sync
  std::set<uint64_t> sparse_;      // blocks that may be worth a compaction
  std::vector<uint64_t> full_;     // blocks without a summary
  uint64_t batch_left_ = 0;        // of a batch, which stays in one block
  bool needs_block_ = false;       // the end of the last block cannot be trusted
  uint64_t doubtful_ = 0;          // at a start: messages that damage behind the last one may hide
  uint64_t reached_ = 0;           // as SaveReached() has noted it
  // The changes have an atomic batch, or a removal that a crash must not keep without its cause,
  // such as the new value of a key.
  bool needs_journal_ = false;
  bool loading_ = false;
  bool keeps_order_ = false;
  bool is_synced_ = true;  // nothing was appended since the last sync
  std::optional<End> torn_;
  mutable uint64_t timed_ = 0;  // the message that first_time_ns_ belongs to
  mutable int64_t first_time_ns_ = 0;
};

}  // namespace martlet::store
