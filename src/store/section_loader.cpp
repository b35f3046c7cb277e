#include "store/section_loader.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fiber.h"

namespace martlet::store {

bool SectionLoader::Reach(uint64_t block) {
  if (reader_ && block >= head_.end) {
    const uint64_t first = reader_->first();
    const bool is_added = AddSubjects();
    reader_.reset();
    rows_.clear();
    if (!is_added) {
      files_.GiveUpSection(first);
      return false;
    }
  }
  for (; next_ < names_.sections.size() && names_.sections[next_] <= block; ++next_) {
    const uint64_t first = names_.sections[next_];
    if (!reader_) {
      if (index_.pager().is_enabled() && Open(first)) continue;
      reader_.reset();
      rows_.clear();
    }
    // An erasure would not find it.
    if (!files_.RemoveSection(first)) return false;
  }
  return true;
}

bool SectionLoader::Open(uint64_t first) {
  SectionPager* const pager = index_.pager().sections();
  if (pager != nullptr && pager->Find(first) != nullptr) return false;
  std::optional<SectionHead> head = reader_.emplace(files_, first).ReadHead();
  if (!head) return false;
  head_ = *std::move(head);
  const auto begin = std::ranges::lower_bound(names_.blocks, first);
  const auto end = std::ranges::lower_bound(names_.blocks, head_.end);
  if (begin >= end || end == names_.blocks.end() || first <= index_.state().last_sequence)
    return false;
  std::vector<uint64_t> blocks;
  blocks.reserve(head_.rows.size());
  for (const SectionHead::Row& row : head_.rows) blocks.push_back(row.block);
  const std::vector<uint64_t> versions = files_.Versions(blocks);
  for (size_t at = 0; at < blocks.size(); ++at) {
    if (versions[at] == 0 || versions[at] != head_.rows[at].version) continue;
    std::optional<BlockRow> row = BlockRow::Read(head_.rows[at].text, /*has_parts=*/false);
    if (!row) return false;
    rows_.emplace(blocks[at], *std::move(row));
  }
  is_unchanged_ =
      head_.has_all_rows && rows_.size() == blocks.size() && std::ssize(blocks) == end - begin;
  // Once a row is taken, there is no way back.
  std::string text;
  const auto is_intact = [&](const SectionChunk& chunk) { return reader_->Read(chunk, text); };
  if (!std::ranges::all_of(head_.directory, is_intact) ||
      (!is_unchanged_ && !std::ranges::all_of(head_.pages, is_intact, &SectionHead::Page::chunk)))
    return false;
  taken_.clear();
  index_.pager().UseSections().all()[first] = {first, head_.end, head_.postings, head_.is_full,
                                               std::move(head_.pages)};
  return true;
}

std::optional<BlockRow> SectionLoader::TakeRow(uint64_t block) {
  auto found = rows_.extract(block);
  if (!found) return std::nullopt;
  const uint64_t end = block + found.mapped().cold.live.Previous(UINT32_MAX).value_or(0) + 1;
  const auto before = taken_.extract(block);
  taken_[end] = before ? before.mapped() : block;
  return std::move(found.mapped());
}

bool SectionLoader::AddSubjects() {
  Section& section = *index_.pager().sections()->Find(reader_->first());
  is_unchanged_ &= rows_.empty();
  std::string text;
  for (const SectionChunk& chunk : head_.directory) {
    if (!reader_->Read(chunk, text)) return false;
    std::string_view rest = text;
    std::vector<SectionEntry> entries;
    for (SectionEntry entry; entry.Take(rest);) entries.push_back(entry);
    if (!rest.empty()) return false;
    for (size_t at = 0; at < entries.size(); ++at) {
      if (const size_t ahead = at + LogIndex::kPrefetched; ahead < entries.size())
        index_.subjects().Prefetch(entries[ahead].subject);
      if (!AddSubject(entries[at], section)) return false;
    }
    base::Fiber::Yield();
  }
  return true;
}

bool SectionLoader::AddSubject(const SectionEntry& entry, Section& section) {
  if (!ReadPostings(entry.encoded, section.first, postings_)) return false;
  if (is_unchanged_) {
    index_.AddPostings(entry.subject, postings_);
    return true;
  }
  const SequenceSpan span = postings_.front();
  if (entry.is_folded && !reader_->Find(section.pages, entry.subject, span, postings_))
    return false;
  Postings doubtful;
  std::erase_if(postings_, [&](const SequenceSpan& posting) {
    const auto range = taken_.upper_bound(posting.first);
    const bool is_taken = range != taken_.end() && range->second <= posting.first;
    if (!is_taken) doubtful.push_back(posting);
    return !is_taken;
  });
  const uint32_t id = index_.AddPostings(entry.subject, postings_);
  // An earlier release may have erased it.
  if (id == 0) section.stale_blocks = UINT64_MAX;
  if (id == 0 || !entry.is_folded) return true;
  // A crash can undo a removal, so equal counts prove nothing here.
  const auto is_there = [&](const SequenceSpan& posting) {
    return index_.subjects()[id].Has(posting) && !index_.pager().sections()->IsWide(posting);
  };
  if (!std::ranges::all_of(doubtful, is_there) ||
      !index_.pager().sections()->Fold(id, span, section))
    section.outdated += postings_.size() + doubtful.size();
  return true;
}

}  // namespace martlet::store
