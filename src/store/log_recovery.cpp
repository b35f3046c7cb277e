#include "store/log_recovery.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "base/shrink.h"
#include "base/simulator_hooks.h"
#include "store/block_summary.h"
#include "store/frame.h"
#include "store/record.h"
#include "store/section_loader.h"

namespace martlet::store {
namespace {

// A message takes at least 8 bytes in a frame, and compression leaves a 22nd of them.
constexpr uint64_t kPackedMessagesPerByte = 3;

// How many records damaged bytes can have been. `next` is the sequence that was due there.
uint64_t RecordsAtMost(std::string_view damaged, uint64_t next) {
  RecordHead head;
  if (damaged.size() < sizeof head) return damaged.empty() ? 0 : 1;
  std::memcpy(&head, damaged.data(), sizeof head);
  const bool is_one =
      head.bytes == damaged.size() || (head.bytes > damaged.size() && head.sequence == next);
  return is_one ? 1 : 1 + damaged.size() / RecordBytes({}, {}, {});
}

// One pass over the files, oldest first.
class LogRecovery {
 public:
  LogRecovery(BlockFiles& files, LogBlocks& blocks, LogIndex& index, BlockIndexer& indexer,
              bool keeps_order, size_t scratch_bytes)
      : files_(files),
        blocks_(blocks),
        index_(index),
        indexer_(indexer),
        keeps_order_(keeps_order),
        scratch_bytes_(scratch_bytes) {}

  RecoveredLog Run() &&;

 private:
  struct Batch {
    uint64_t first = 0;
    uint64_t messages = 0;
    uint64_t found = 0;
  };

  const LogState& state() const { return index_.state(); }
  bool LoadAll();
  bool RemoveUnwritten(std::vector<uint64_t>& names);
  void CheckInventory(uint64_t below);
  void WriteSections(size_t spare_bytes);
  bool SyncTail();
  void SkipLostEnd();
  void ReachBlock(uint64_t first);
  LogBlock& AddLoaded(uint64_t first);
  bool LoadRow(uint64_t first, bool is_last, SectionLoader& sections);
  bool LoadSummarized(uint64_t first, uint64_t next, std::string& text);
  void LoadEntries(LogBlock& block, const BlockSummary& summary);
  void LoadRecords(LogBlock& block, uint64_t offset, std::string_view text);
  void LoadMessage(LogBlock& block, uint64_t offset, const StoredMessage& message);
  bool LoadFrame(LogBlock& block, uint64_t offset, std::string_view record);
  void ReportGap(uint64_t last);
  void CountInBatch(uint64_t sequence);
  void DropBrokenBatches();

  BlockFiles& files_;
  LogBlocks& blocks_;
  LogIndex& index_;
  BlockIndexer& indexer_;
  const bool keeps_order_;
  const size_t scratch_bytes_;
  RecoveredLog found_;
  Frame frame_;
  std::vector<Batch> batches_;  // of the present block
  uint64_t doubtful_ = 0;       // messages that damage behind the last one may hide
  uint64_t checked_below_ = 0;  // see CheckInventory()
};

RecoveredLog LogRecovery::Run() && {
  index_.BeginLoad(scratch_bytes_);
  found_.report.unreadable = !LoadAll();
  index_.EndLoad();
  return std::move(found_);
}

bool LogRecovery::LoadAll() {
  std::optional<BlockFiles::Names> names = files_.List();
  const std::optional<uint64_t> reached = names ? files_.LoadReached() : std::nullopt;
  if (!reached) return false;
  found_.reached = *reached;
  if (!RemoveUnwritten(names->blocks)) return false;
  indexer_.manifest().BeginLoad(*names);
  std::string text;
  SectionLoader sections(files_, index_, *names);
  for (size_t at = 0; at < names->blocks.size(); ++at) {
    const uint64_t first = names->blocks[at];
    const bool is_last = at + 1 == names->blocks.size();
    const uint64_t next = is_last ? UINT64_MAX : names->blocks[at + 1];
    // A crash has left a file whose messages the one before it has taken in: see LogStubs.
    if (first <= state().last_sequence && !blocks_.empty() && blocks_.back().has_stubs) {
      if (!files_.SyncNames() || !files_.Remove(first) || !files_.SyncNames()) return false;
      continue;
    }
    if (!sections.Reach(first)) return false;
    if (!sections.is_inside()) WriteSections(scratch_bytes_);
    if (!LoadRow(first, is_last, sections) && !LoadSummarized(first, next, text)) {
      if (!files_.Load(first, text)) return false;
      LoadRecords(AddLoaded(first), 0, text);
    }
    if (found_.report.locked) return false;
    // A row would hide a gap or a pending erasure from the next start.
    if (!keeps_order_ || !found_.torn)
      indexer_.IndexOld(SIZE_MAX, !found_.torn && found_.unerased.empty());
  }
  (void)indexer_.manifest().Take(UINT64_MAX);
  if (!sections.Reach(UINT64_MAX)) return false;
  WriteSections(0);
  CheckInventory(UINT64_MAX);
  SkipLostEnd();
  return SyncTail();
}

// A crash can come between the creation of a file and its commit. Its name would then use up the
// sequences that the same commit was to add to the block before.
bool LogRecovery::RemoveUnwritten(std::vector<uint64_t>& names) {
  const size_t before = names.size();
  for (std::string begin; names.size() > 1; names.pop_back()) {
    const uint64_t first = names.back();
    if (first <= found_.reached || files_.inventory().rows().contains(first)) break;
    if (!files_.Load(first, begin, 0, 1)) return false;
    if (!begin.empty()) break;
    if (!files_.Remove(first)) return false;
  }
  return names.size() == before || files_.SyncNames();
}

// The blocks before that one are loaded. What their rows have beyond that is lost.
void LogRecovery::CheckInventory(uint64_t below) {
  const BlockInventory::Rows& rows = files_.inventory().rows();
  for (auto row = rows.lower_bound(std::exchange(checked_below_, below));
       row != rows.end() && row->first < below; ++row) {
    const uint64_t last = std::min(row->second, below - 1);
    if (last <= state().last_sequence) continue;
    if (row->first > state().last_sequence) ReachBlock(row->first);
    const uint64_t count = last - std::min(last, state().last_sequence);
    found_.report.AddLost(state().last_sequence + 1, count);
    found_.report.has_lost_inside = true;
    doubtful_ -= std::min(doubtful_, count);
    index_.SkipTo(last, state().last_time_ns);
  }
}

// For a store without them. It needs the subjects in order, which slows the rest of the start down.
void LogRecovery::WriteSections(size_t spare_bytes) {
  constexpr size_t kPostingBytes = 16;  // with spare capacity, and room for the subjects
  SectionIndexer& sections = indexer_.sections();
  if (found_.torn || !found_.unerased.empty() ||
      sections.backlog() < std::max(sections.FullPostings(), spare_bytes / kPostingBytes))
    return;
  index_.EndLoad();
  while (sections.Work()) continue;
}

// Consumers are about to see what a killed process has written and not synced. A replica, which has
// no journal and notes no sequence, was cut back to its last sync.
bool LogRecovery::SyncTail() {
  constexpr size_t kAlways = 2;
  const size_t count_max = files_.has_journal() ? BlockFiles::kOpenMax + 1 : kAlways;
  for (size_t count = 1; count <= std::min(count_max, blocks_.size()); ++count) {
    const LogBlock& block = blocks_[blocks_.size() - count];
    if (!block.has_row && !files_.Adopt(block.first)) return false;
    if (count >= kAlways && block.first <= found_.reached) break;
  }
  return true;
}

// Better a gap than a sequence that stands for two messages.
void LogRecovery::SkipLostEnd() {
  const uint64_t last = std::max(state().last_sequence + doubtful_, found_.reached);
  if (last == state().last_sequence) return;
  found_.report.AddLost(state().last_sequence + 1, last - state().last_sequence);
  index_.SkipTo(last, state().last_time_ns);
}

void LogRecovery::ReachBlock(uint64_t first) {
  if (first > state().last_sequence) {
    found_.report.AddLost(state().last_sequence + 1,
                          std::min(doubtful_, first - 1 - state().last_sequence));
  }
  doubtful_ = 0;
  // No sequence of this block was given before, even if the mark at its beginning is lost.
  index_.Reach(first - 1);
}

LogBlock& LogRecovery::AddLoaded(uint64_t first) {
  CheckInventory(first);
  ReachBlock(first);
  if (!blocks_.empty()) base::ShrinkToFit(blocks_.back().entries);
  if (!blocks_.empty() && blocks_.back().messages == 0) blocks_.Drop(blocks_.size() - 1);
  LogBlock& block = blocks_.Add(first);
  block.has_file = true;
  return block;
}

bool LogRecovery::LoadRow(uint64_t first, bool is_last, SectionLoader& sections) {
  const std::string text = indexer_.manifest().Take(first);
  if (is_last || first <= state().last_sequence || !index_.pager().is_enabled()) return false;
  std::optional<BlockRow> row = sections.TakeRow(first);
  if (!row) row = BlockRow::Read(text);
  if (!row) return false;
  base::RareState("a cold block is loaded");
  index_.AddCold(AddLoaded(first), *std::move(row));
  found_.torn.reset();  // it was written after a sync
  // The row ends at the last message that is left, and a read finds what the file has lost.
  checked_below_ = first + 1;
  return true;
}

// Most of a full block can be known without reading it. What was removed since stands at its end.
bool LogRecovery::LoadSummarized(uint64_t first, uint64_t next, std::string& text) {
  const size_t few_bytes = base::SizeOf(base::Size::kBlock, 4096);
  std::string of_file;
  if (!files_.LoadSummary(first, text)) return false;
  const std::optional<BlockSummary> summary = BlockSummary::Read(text, files_.seed());
  if (!summary || !files_.Load(first, of_file, 0, BlockSummary::kBeginBytes) ||
      of_file != summary->begin || !files_.Load(first, of_file, summary->covered, few_bytes)) {
    return false;
  }
  const bool has_more = of_file.find_last_not_of('\0') != of_file.npos;
  if (has_more && !files_.Load(first, of_file, summary->covered)) return false;
  LogBlock& block = AddLoaded(first);
  block.entries.reserve(summary->entries.size());
  block.packed = ReadMark(summary->begin) == Mark::kPacked;
  block.saved_bytes = summary->saved_bytes;
  block.summary_checksum = BlockSummary::ChecksumOf(text);
  LoadEntries(block, *summary);
  if (index_.deadlines() != nullptr && block.messages > 0)
    index_.deadlines()->AddBound(block.first, summary->deadline_ns);
  found_.torn.reset();  // it was written after a sync
  // The summary also covers dropped blocks behind its own, whose files a crash may have left.
  index_.Reach(std::min(summary->last_sequence, next - 1), summary->last_time_ns);
  LoadRecords(block, summary->covered, of_file);
  return true;
}

// Each subject is searched once. They are listed in the order of their first messages.
void LogRecovery::LoadEntries(LogBlock& block, const BlockSummary& summary) {
  std::vector<uint32_t> ids(summary.subjects.size());
  for (const BlockSummary::Entry& one : summary.entries) {
    const size_t at = one.subject >> 1U;
    const LogEntry entry = {.sequence = one.sequence,
                            .offset = one.offset,
                            .bytes = one.bytes,
                            .subject = ids[at] << 1U | (one.subject & LogEntry::kHasHeaders)};
    if (ids[at] != 0) {
      index_.AddToSubject(block, entry, summary.last_time_ns);
      continue;
    }
    if (const size_t ahead = at + LogIndex::kPrefetched; ahead < ids.size())
      index_.subjects().Prefetch(summary.subjects[ahead]);
    index_.Add(block, entry, {.time_ns = summary.last_time_ns, .subject = summary.subjects[at]});
    ids[at] = block.entries.back().subject >> 1U;
  }
}

// The records of a file from an offset on.
void LogRecovery::LoadRecords(LogBlock& block, uint64_t offset, std::string_view text) {
  text = text.substr(0, text.find_last_not_of('\0') + 1);  // what a crash has left unwritten
  block.begin = block.written = offset + text.size();
  uint64_t whole = 0;  // up to here nothing is missing
  const auto check = [&](uint64_t at) {
    const std::string_view damaged = text.substr(whole, at - whole);
    doubtful_ += block.packed ? kPackedMessagesPerByte * damaged.size()
                              : RecordsAtMost(damaged, state().last_sequence + 1);
    if (at != whole && !found_.torn) {
      found_.torn = {block.first, offset + whole, state().last_sequence, state().last_time_ns};
    }
  };
  uint64_t passed = text.size();
  const std::vector<std::string_view> records = FindRecords(text, files_.seed());
  for (const std::string_view record : records) passed -= record.size();
  if (block.entries.empty()) block.entries.reserve(std::min(records.size(), LogBlock::kEntriesMax));
  size_t ahead = LogIndex::kPrefetched;
  for (const std::string_view record : records) {
    if (const size_t far = ahead + 2 * LogIndex::kPrefetched; far < records.size())
      __builtin_prefetch(records[far].data() + sizeof(RecordHead) - 1);
    if (ahead < records.size()) index_.subjects().Prefetch(ReadRecord(records[ahead++]).subject);
    const auto at = static_cast<uint64_t>(record.data() - text.data());
    check(at);
    whole = at + record.size();
    const StoredMessage message = ReadRecord(record);
    switch (ReadMark(record)) {
      case Mark::kBatch:
        if (message.sequence <= state().last_sequence) break;  // misplaced
        batches_.push_back({message.sequence, static_cast<uint64_t>(message.time_ns)});
        break;
      case Mark::kNone:
        LoadMessage(block, offset + at, message);
        break;
      case Mark::kFrame:
        if (LoadFrame(block, offset + at, record)) break;
        whole = at;
        passed += record.size();
        break;
      case Mark::kRemoved:
        if (message.time_ns == 1) found_.unerased.push_back(block.first);
        if (message.sequence >= block.first) index_.Remove(message.sequence);  // or misplaced
        break;
      case Mark::kReached:
        CountInBatch(message.sequence);
        if (doubtful_ > 0 && message.sequence > state().last_sequence) ReportGap(message.sequence);
        index_.Reach(message.sequence, message.time_ns);
        break;
      case Mark::kPacked:
        block.packed = true;
        [[fallthrough]];  // it was written after a sync
      case Mark::kSynced:
        found_.torn.reset();
        break;
    }
  }
  check(text.size());
  DropBrokenBatches();
  if (state().last_sequence > 0) index_.AlignFirst();
  found_.report.damaged_bytes += passed;
  blocks_.CountStubs(block);
  block.damaged = passed > 0;
  found_.needs_block = block.damaged || block.packed;
}

// A record behind damage shows which sequences that can have taken. A compacted block does not say
// which of them were removed.
void LogRecovery::ReportGap(uint64_t last) {
  doubtful_ = 0;
  const uint64_t gap = last - state().last_sequence;
  found_.report.AddLost(state().last_sequence + 1, gap);
  found_.report.has_lost_inside |= gap > 0;
}

[[gnu::flatten]] void LogRecovery::LoadMessage(LogBlock& block, uint64_t offset,
                                               const StoredMessage& message) {
  CountInBatch(message.sequence);
  if (message.sequence <= state().last_sequence || message.sequence < block.first ||
      message.sequence - block.first >= UINT32_MAX) {
    return;
  }
  if (doubtful_ > 0) ReportGap(message.sequence - 1);
  const size_t bytes = RecordBytes(message);
  index_.Add(block, LogEntry::Of(block.first, offset, bytes, message), message);
}

// False: it is damage, although its checksum is right.
bool LogRecovery::LoadFrame(LogBlock& block, uint64_t offset, std::string_view record) {
  const Frame::Result result = frame_.Read(record, files_.seed(), files_.cipher());
  found_.report.locked |= result == Frame::Result::kLocked;
  if (result != Frame::Result::kRead) return result == Frame::Result::kLocked;
  block.packed |= Frame::IsPacked(record);
  block.has_stubs |= frame_.messages().front().stub_bytes.has_value();
  block.saved_bytes -= static_cast<int64_t>(record.size());
  for (const StoredMessage& message : frame_.messages()) {
    block.saved_bytes += static_cast<int64_t>(RecordBytes(message));
    LoadMessage(block, offset, message);
  }
  return true;
}

void LogRecovery::CountInBatch(uint64_t sequence) {
  if (batches_.empty()) return;
  Batch& batch = batches_.back();
  if (sequence >= batch.first && sequence - batch.first < batch.messages) ++batch.found;
}

// Their sequences stay used up, or others could complete them later.
void LogRecovery::DropBrokenBatches() {
  for (const Batch& batch : std::exchange(batches_, {})) {
    if (batch.found == batch.messages) continue;
    const uint64_t end = batch.first + batch.messages;
    for (uint64_t sequence = batch.first; sequence < end; ++sequence) index_.Remove(sequence);
    index_.Reach(end - 1);
    found_.report.broken_batches.push_back({batch.first, end - 1});
  }
}

}  // namespace

void LoadReport::AddLost(uint64_t first, uint64_t count) {
  if (count == 0) return;
  lost_count += count;
  if (!lost_ranges.empty() && lost_ranges.back().last + 1 == first) {
    lost_ranges.back().last += count;
  } else if (lost_ranges.size() < kLostMax) {
    lost_ranges.push_back({first, first + count - 1});
  }
  for (; count > 0 && lost.size() < kLostMax; --count) lost.push_back(first++);
}

RecoveredLog RecoverLog(BlockFiles& files, LogBlocks& blocks, LogIndex& index,
                        BlockIndexer& indexer, bool keeps_order, size_t scratch_bytes) {
  return LogRecovery(files, blocks, index, indexer, keeps_order, scratch_bytes).Run();
}

}  // namespace martlet::store
