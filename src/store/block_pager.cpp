#include "store/block_pager.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "store/block_entries.h"

namespace martlet::store {

SectionPager& BlockPager::UseSections() {
  if (sections_ == nullptr) sections_ = std::make_unique<SectionPager>(blocks_, subjects_);
  return *sections_;
}

bool BlockPager::Load(LogBlock& block) {
  BlockFiles& files = *blocks_.files();
  Section* const section = FindSection(block.Next(0));
  std::optional<BlockEntries> read = ReadEntries(files, block, subjects_, section == nullptr);
  if (read && read->has_lost && section != nullptr) {
    if (!sections_->UnfoldAll(*section)) return false;
    read = ReadEntries(files, block, subjects_, /*guesses=*/true);
  }
  if (read) {
    for (const auto& [id, sequences] : read->spans)
      subjects_.SetOf(id).Unfold(block.first, sequences);
    block.entries = std::move(read->entries);
    block.cold.reset();
    block.has_removals = false;
    ++loads_;
    if (read->has_lost) {
      block.damaged = true;
      repaired_ = block.first;
      ++repairs_;
      if (sections_ != nullptr) sections_->OnAdded(block.first);  // by a guess
    }
    // The next search for waste then replaces the summary.
    if (!read->is_from_summary && std::exchange(block.summary_checksum, 0) != 0)
      block.is_indexed = block.is_summarized = false;
    cached_.push_back(block.first);
    Trim();
  }
  files.OnIndexRead(read.has_value());
  return read.has_value();
}

void BlockPager::PageOut(LogBlock& block, BlockRow row) {
  for (const BlockRow::Part& part : row.parts) {
    if (!part.is_span) continue;
    const SequenceSpan span = row.SpanOf(part, block.first);
    const SequenceSpan* const wide = subjects_[part.id].SpanFrom(span.first);
    if (wide == nullptr || wide->first > span.last()) subjects_.SetOf(part.id).Fold(span);
  }
  block.postings = row.postings();
  block.cold = std::make_unique<ColdBlock>(std::move(row.cold));
  block.FreeEntries();
  if (block.has_removals && block.evictions < kEvictionsMax) ++block.evictions;
  std::erase(cached_, block.first);
}

void BlockPager::PageOut(LogBlock& block) {
  PageOut(block, BlockRow::Of(block, subjects_, blocks_.BlockBytes()));
}

// One pass of a purge must not bring a whole log into memory.
bool BlockPager::IsBusy(const LogBlock& block) const {
  constexpr uint8_t kEvictionsMin = 3;
  return memory_ != nullptr && block.has_removals && block.evictions >= kEvictionsMin &&
         !memory_->is_short();
}

bool BlockPager::IsPaged(const LogBlock& block) const {
  return block.cold != nullptr || std::ranges::count(cached_, block.first) > 0;
}

LogBlock* BlockPager::FindCached(uint64_t first) const {
  LogBlock* const block = blocks_.Find(first);
  const bool stays = block == nullptr || !is_enabled_ || block->messages == 0 || block->damaged ||
                     block == &blocks_[0] || block == &blocks_.back() || IsBusy(*block);
  return stays ? nullptr : block;
}

void BlockPager::SortByUse() {
  std::erase_if(cached_, [&](uint64_t first) { return FindCached(first) == nullptr; });
  std::ranges::sort(cached_, {}, [&](uint64_t first) { return blocks_.Find(first)->used_at; });
}

void BlockPager::Trim() {
  constexpr size_t kBlocksMin = 4;  // a removal uses its block twice, and others in between
  constexpr size_t kBlockBytesForEntry = 8;
  SortByUse();
  size_t entries = 0;
  for (const uint64_t first : cached_) entries += blocks_.Find(first)->entries.size();
  while (cached_.size() > kBlocksMax || (cached_.size() > kBlocksMin + readers_ &&
                                         entries > blocks_.BlockBytes() / kBlockBytesForEntry)) {
    LogBlock& block = *blocks_.Find(cached_.front());
    entries -= block.entries.size();
    PageOut(block);
  }
}

size_t BlockPager::CachedBytes() const {
  size_t entries = 0;
  for (size_t at = 0; at < SpareBlocks(); ++at) {
    const LogBlock* const block = FindCached(cached_[at]);
    if (block != nullptr && block->is_indexed) entries += block->entries.size();
  }
  return entries * (sizeof(LogEntry) + sizeof(uint32_t));
}

void BlockPager::DropFirst(size_t count, uint64_t used_up_to) {
  for (size_t at = std::min(count, cached_.size()); at-- > 0;) {
    LogBlock& block = *blocks_.Find(cached_[at]);
    if (block.is_indexed && block.used_at <= used_up_to) PageOut(block);
  }
}

void BlockPager::DropCache(bool spares_readers) {
  if (sections_ != nullptr) sections_->CloseFiles();
  SortByUse();
  DropFirst(spares_readers ? SpareBlocks() : SIZE_MAX, uses_);
}

void BlockPager::DropUnused() {
  constexpr size_t kBlocksAtOnce = 16;
  SortByUse();
  DropFirst(kBlocksAtOnce, std::exchange(checked_at_, uses_));
}

}  // namespace martlet::store
