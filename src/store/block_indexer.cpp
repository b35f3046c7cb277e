#include "store/block_indexer.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "store/block_row.h"
#include "store/block_summary.h"
#include "store/record.h"

namespace martlet::store {
namespace {

constexpr size_t kBlockBytesForIndexByte = 8;

}  // namespace

// Not worth it where messages are hardly larger than what is told of them.
void BlockIndexer::Summarize(LogBlock& block, bool for_row) {
  // Stubs are hardly larger than their summary.
  block.is_summarized |= block.has_stubs;
  if (block.has_stubs) return;
  const uint64_t last_sequence = blocks_[blocks_.BlockOf(block.first) + 1].first - 1;
  std::string begin = std::exchange(block.first_mark, {});
  if (block.damaged || block.cold != nullptr ||
      (begin.empty() && !files_.Load(block.first, begin, 0, RecordBytes({}, {}, {}))))
    return;
  // Compactions without compression can begin alike. Then only a row can name the right summary.
  if (CheckRecord(begin, files_.seed()) == 0 ||
      ReadMark(begin) != (block.packed ? Mark::kPacked : Mark::kReached)) {
    if (!for_row || block.written < kPageBytes) return;
    begin.assign(BlockSummary::kBeginBytes, '\xFE');
  }
  block.is_summarized = true;
  BlockSummary summary = {.begin = std::string_view(begin).substr(0, BlockSummary::kBeginBytes),
                          .covered = block.written,
                          .last_sequence = last_sequence,
                          .last_time_ns = block.last_time_ns.value_or(0),
                          .entries = {},
                          .subjects = {},
                          .saved_bytes = block.saved_bytes,
                          .deadline_ns = index_.DeadlineOf(block)};
  absl::flat_hash_map<uint32_t, uint32_t> places;  // of subjects, by their ids
  size_t subject_bytes = 0;
  const auto is_worth = [&](size_t entry_bytes) {
    return subject_bytes + block.messages * entry_bytes <= block.written / kBlockBytesForIndexByte;
  };
  summary.entries.reserve(block.messages);
  for (const LogEntry& entry : block.entries) {
    if (entry.subject == 0) continue;
    const uint32_t id = entry.subject >> 1U;
    const auto [place, is_new] = places.emplace(id, static_cast<uint32_t>(summary.subjects.size()));
    if (is_new) {
      summary.subjects.push_back(index_.subjects()[id].text());
      subject_bytes += summary.subjects.back().size();
      if (!is_worth(BlockSummary::kCompactEntryBytes)) return;
    }
    summary.entries.push_back(
        {.sequence = entry.sequence,
         .offset = entry.offset,
         .bytes = entry.bytes,
         .subject = place->second << 1U | (entry.subject & LogEntry::kHasHeaders)});
  }
  summary.is_compact = !is_worth(sizeof(BlockSummary::Entry));
  StoredMessage last;
  if (!block.last_time_ns && !summary.entries.empty()) {
    if (!index_.Read(block.first + summary.entries.back().sequence, last)) return;
    summary.last_time_ns = last.time_ns;
  }
  // Commits do not sync every removal, and a crash must not leave less than a summary covers.
  if (block.has_marks && !files_.SyncOne(block.first)) return;
  block.has_marks &= !block.unwritten().empty();
  std::string text = summary.Write(files_.seed());
  block.summary_checksum = BlockSummary::ChecksumOf(text);
  files_.SaveSummary(block.first, std::move(text));
}

// Otherwise the subjects take more memory than the entries, and make paging in slow.
bool BlockIndexer::IsWorthPaging() const {
  constexpr uint64_t kMessagesForSubject = 4;
  return index_.pager().is_enabled() &&
         index_.state().messages > kMessagesForSubject * index_.subjects().size();
}

void BlockIndexer::IndexOld(size_t count_max, bool writes, uint64_t below) {
  if (!IsWorthPaging()) return;
  for (size_t at = blocks_.BlockOf(passed_) + 1; IsOld(at) && count_max > 0; ++at, --count_max) {
    if (blocks_[at].first >= below) break;
    passed_ = blocks_[at].first;
    Index(blocks_[at], writes);
    sections_.OnOld(blocks_[at]);
  }
}

void BlockIndexer::FindOutdated(bool idle) {
  sections_.FindOutdated(idle);
  if (!IsWorthPaging()) return;
  for (size_t at = 1; IsOld(at); ++at) {
    LogBlock& block = blocks_[at];
    if (!block.is_indexed && (block.quiet_rounds++ >= index_.pager().QuietRounds(block) || idle))
      outdated_.insert(block.first);
  }
}

void BlockIndexer::IndexNow(LogBlock& block, bool writes) {
  block.has_marks = false;
  Summarize(block);
  if (IsOld(blocks_.BlockOf(block.first)) && IsWorthPaging()) Index(block, writes);
}

void BlockIndexer::IndexOutdated() {
  if (outdated_.empty()) return;
  const size_t at = blocks_.BlockOf(outdated_.extract(outdated_.begin()).value());
  if (IsOld(at) && IsWorthPaging()) Index(blocks_[at], true);
}

// A damaged block keeps its entries, and each start reports it.
void BlockIndexer::Index(LogBlock& block, bool writes) {
  if (block.is_indexed || block.changed || !block.unwritten().empty()) return;
  // Its section gets the new row without the entries.
  if (block.cold != nullptr && index_.pager().FindSection(block.first) != nullptr) {
    block.is_indexed = true;
    block.is_in_section = false;
    return;
  }
  const bool is_loaded = index_.pager().PageIn(block);
  block.is_indexed = writes;
  if (!is_loaded || block.damaged || block.messages == 0) return;
  BlockRow row = BlockRow::Of(block, index_.subjects(), blocks_.BlockBytes());
  if (writes) Save(block, row);
  index_.pager().PageOut(block, std::move(row));
}

void BlockIndexer::Save(LogBlock& block, BlockRow& row) {
  block.is_in_section = false;  // which may have an older TTL bound or summary
  // A small row spares a start more than it takes, unless the block is tiny.
  const uint64_t small_bytes = std::min<uint64_t>(block.live_bytes / 4, 1024);
  row.deadline_ns = index_.DeadlineOf(block);
  std::string text = row.Write();
  const uint64_t block_bytes = block.has_stubs ? block.live_bytes : block.written;
  if (text.size() > std::max(block_bytes / kBlockBytesForIndexByte, small_bytes)) return;
  // New blocks are stopped by a full disk, but the first start indexes a whole store.
  if (!block.is_summarized && !HasRoomForEachBlock(text.size())) return;
  const bool lacks_summary = !block.is_summarized && block.summary_checksum == 0;
  if (!block.is_durable() && !files_.SyncOne(block.first)) return;
  block.has_marks = false;
  if (lacks_summary && HasRoomForEachBlock(block.written / kBlockBytesForIndexByte)) {
    Summarize(block, /*for_row=*/true);
    row.summary_checksum = block.summary_checksum;
    text = row.Write();
  }
  block.has_row = true;
  manifest_.Add(block.first, text);
}

}  // namespace martlet::store
