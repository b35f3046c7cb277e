#include "store/section_pager.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "base/fiber.h"
#include "store/block_entries.h"
#include "store/block_row.h"

namespace martlet::store {

Section* SectionPager::Find(uint64_t sequence) {
  auto found = sections_.upper_bound(sequence);
  return found != sections_.begin() && sequence < (--found)->second.end ? &found->second : nullptr;
}

const SequenceSpan* SectionPager::WideSpan(const Subject& subject, const Section& section) const {
  const SequenceSpan* const span = subject.SpanFrom(section.first);
  return span != nullptr && span->first < section.end && IsWide(*span) ? span : nullptr;
}

// A pass over the subjects may count in several sections.
bool SectionPager::Read(const Subject& subject, const Section& section, SequenceSpan span) {
  constexpr size_t kReadersMax = 64;
  if (readers_.size() == kReadersMax && !readers_.contains(section.first))
    readers_.erase(std::prev(readers_.end()));
  SectionReader& reader =
      readers_.try_emplace(section.first, *blocks_.files(), section.first).first->second;
  return reader.Find(section.pages, subject.text(), span, postings_);
}

std::optional<uint64_t> SectionPager::CountFrom(const Subject& subject, uint64_t from) {
  const Section* const section = Find(from);
  const SequenceSpan* const span = section == nullptr ? nullptr : WideSpan(subject, *section);
  if (span == nullptr || from > span->last() || !Read(subject, *section, *span))
    return std::nullopt;
  uint64_t count = subject.CountFrom(from);
  for (auto at = postings_.begin(); at->first < from; ++at) {
    if (at->last() >= from) return std::nullopt;
    count -= at->messages;
  }
  return count;
}

bool SectionPager::Unfold(const Subject& subject, uint64_t sequence) {
  constexpr int kFoldsAtOnce = 8;
  Section* const section = Find(sequence);
  if (section == nullptr || WideSpan(subject, *section) == nullptr) return true;
  for (int left = kFoldsAtOnce; left > 0 && is_over_limit(); --left) FoldOldest();
  const SequenceSpan span = *WideSpan(subject, *section);
  CountRead();
  if (Read(subject, *section, span)) {
    Expand(subjects_.IdOf(subject.text()), postings_);
    if (!section->is_being_written)
      FoldLater({std::string(subject.text()), span, postings_.size()});
  } else {
    CloseFiles();
    if (!section->has_lost) UnfoldFromBlocks(*section);
  }
  const bool is_unfolded = WideSpan(subject, *section) == nullptr;
  if (!is_unfolded && section->has_lost) blocks_.files()->GiveUpSection(section->first);
  blocks_.files()->OnIndexRead(is_unfolded);
  return is_unfolded;
}

// A block that has its entries has no spans.
void SectionPager::Expand(uint32_t id, const Postings& postings) {
  SequenceSet& set = subjects_.SetOf(id);
  set.Unfold(postings.front().first, {});
  for (const SequenceSpan& posting : postings) {
    if (posting.messages == 1) {
      set.Insert(posting.first);
    } else if (const LogBlock& block = blocks_[blocks_.BlockOf(posting.first)];
               block.cold != nullptr) {
      set.Fold(posting);
    } else {
      for (const LogEntry& entry :
           std::span(block.entries).subspan(block.EntryFrom(posting.first))) {
        if (block.first + entry.sequence > posting.last()) break;
        if (entry.subject >> 1U == id) set.Insert(block.first + entry.sequence);
      }
    }
  }
}

void SectionPager::UnfoldFromBlocks(Section& section) {
  struct Found {
    uint64_t next = 0;
    std::string encoded;
  };
  // Or each retry would read all blocks before it.
  if (const LogBlock* const block = blocks_.Find(section.refused_block);
      block != nullptr && block->cold != nullptr &&
      !ReadEntries(*blocks_.files(), *block, subjects_, /*guesses=*/false))
    return;
  absl::flat_hash_map<uint32_t, Found> found;
  for (size_t at = blocks_.BlockOf(section.first);
       at < blocks_.size() && blocks_[at].first < section.end; ++at) {
    const LogBlock& block = blocks_[at];
    if (block.Next(section.first) == 0) continue;
    LogBlock loaded;
    if (block.cold != nullptr) {
      auto read = ReadEntries(*blocks_.files(), block, subjects_, /*guesses=*/false);
      if (!read) {
        section.refused_block = block.first;
        return;
      }
      loaded.entries = std::move(read->entries);
    }
    const BlockRow row =
        BlockRow::Of(block.cold != nullptr ? loaded : block, subjects_, blocks_.BlockBytes());
    for (const BlockRow::Part& part : row.parts) {
      Found& own = found[part.id];
      if (part.is_span) {
        AppendPosting(row.SpanOf(part, block.first), own.next, own.encoded);
        continue;
      }
      for (const uint32_t one : row.SequencesOf(part))
        AppendPosting({block.first + one, 0, 1}, own.next, own.encoded);
    }
    base::Fiber::Yield();
  }
  KeepUnfolded(section);
  Postings postings;
  subjects_.ForEachMatching({}, [&](const Subject& subject) {
    const SequenceSpan* const span = WideSpan(subject, section);
    if (span == nullptr) return true;
    const uint32_t id = subjects_.IdOf(subject.text());
    if (ReadPostings(found[id].encoded, 0, postings) && SpanOver(postings) == *span) {
      Expand(id, postings);
    } else {
      section.has_lost = true;
    }
    return true;
  });
}

bool SectionPager::UnfoldAll(Section& section) {
  KeepUnfolded(section);
  if (!section.is_full) return true;
  const bool was_being_written = std::exchange(section.is_being_written, true);
  bool is_unfolded = true;
  subjects_.ForEachMatching(
      {}, [&](const Subject& subject) { return is_unfolded = Unfold(subject, section.first); });
  section.is_being_written = was_being_written;
  return is_unfolded;
}

void SectionPager::KeepUnfolded(Section& section) {
  section.outdated = section.postings;
  if (!std::exchange(section.has_foldable, false)) return;
  std::erase_if(unfolded_, [&](const Unfolded& one) {
    const bool is_inside = section.first <= one.span.first && one.span.first < section.end;
    if (is_inside) foldable_ -= one.postings;
    return is_inside;
  });
}

// Or a later removal would make the count of its subject that of the file again.
void SectionPager::OnAdded(uint64_t sequence) {
  if (watched_ && watched_->first <= sequence && sequence < watched_->second) watched_.reset();
  if (Section* const section = Find(sequence)) KeepUnfolded(*section);
}

void SectionPager::FoldLater(Unfolded unfolded) {
  Find(unfolded.span.first)->has_foldable = true;
  foldable_ += unfolded.postings;
  unfolded_.push_back(std::move(unfolded));
}

void SectionPager::FoldOldest() {
  const Unfolded oldest = std::move(unfolded_.front());
  unfolded_.pop_front();
  foldable_ -= oldest.postings;
  Section* const section = Find(oldest.span.first);
  const uint32_t id = subjects_.IdOf(oldest.subject);
  if (section != nullptr && id != 0 &&
      (&subjects_[id] == pinned_ || !Fold(id, oldest.span, *section)))
    section->outdated += oldest.postings;
}

bool SectionPager::Fold(uint32_t id, const SequenceSpan& span, const Section& section) {
  const Subject& subject = subjects_[id];
  if (!subject.Has(span) || !IsWide(span) || section.MessagesOf(subject) != span.messages)
    return false;
  subjects_.SetOf(id).Fold(span);
  return true;
}

}  // namespace martlet::store
