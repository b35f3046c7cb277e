#include "store/section_indexer.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/fiber.h"
#include "store/section_file.h"

namespace martlet::store {
namespace {

constexpr uint8_t kPauseAfterFailure = 8;
// Reaching a subject misses the cache, and costs as much as so many postings.
constexpr uint64_t kSubjectSteps = 12;

}  // namespace

struct SectionIndexer::Job {
  Job(BlockFiles& files, uint64_t its_first) : first(its_first), writer(files, first) {}

  const uint64_t first;
  SectionWriter writer;
  std::map<uint64_t, uint32_t> messages;  // of each block, at the beginning
  uint64_t posted = 0;                    // messages
  std::string next_subject;
  std::deque<SectionPager::Unfolded> foldable;
};

SectionIndexer::SectionIndexer(BlockFiles& files, LogBlocks& blocks, const LogIndex& index,
                               Manifest& manifest)
    : files_(files), blocks_(blocks), index_(index), manifest_(manifest) {}

SectionIndexer::~SectionIndexer() = default;

uint64_t SectionIndexer::CoveredEnd() const {
  return pager() == nullptr || pager()->all().empty() ? 0 : pager()->all().rbegin()->second.end;
}

// With few subjects, the row of a block is cheap enough.
uint64_t SectionIndexer::PostingsOf(const LogBlock& block) const {
  const uint64_t span_min = BlockRow::SpanMin(blocks_.BlockBytes());
  return block.postings > span_min * span_min ? block.postings : 0;
}

uint64_t SectionIndexer::FullPostings() const {
  const uint64_t bytes = blocks_.BlockBytes();
  return std::clamp(4 * BlockRow::SpanMin(bytes) * index_.subjects().size(), bytes / 4, 8 * bytes);
}

void SectionIndexer::OnOld(const LogBlock& block) {
  old_end_ = blocks_[blocks_.BlockOf(block.first) + 1].first;
  if (block.first >= CoveredEnd()) {
    backlog_ += PostingsOf(block);
  } else if (backlog_ > 0 && pager()->Find(block.first) != nullptr) {
    FillGap(pager()->Find(block.first)->first);
  }
  if (pause_ > 0) --pause_;
}

// A start has found no usable file for the blocks before a section.
void SectionIndexer::FillGap(uint64_t end) {
  SectionPager::Sections& all = pager()->all();
  const auto next = all.find(end);
  const uint64_t first = next == all.begin() ? blocks_[1].first : std::prev(next)->second.end;
  const uint64_t postings = std::exchange(backlog_, 0);
  if (first < end)
    all[first] = {.first = first,
                  .end = end,
                  .postings = postings,
                  .is_full = next->second.is_full || postings >= FullPostings() / 2,
                  .stale_blocks = UINT64_MAX};
}

// Limits take a message of each subject from the first one all the time.
bool SectionIndexer::IsOutdated(const Section& section) const {
  if (section.end > blocks_.back().first || section.has_lost) return false;
  return section.stale_blocks == UINT64_MAX ||
         (section.outdated > section.postings / 4 && section.first > index_.state().first_sequence);
}

void SectionIndexer::FindOutdated(bool idle) {
  constexpr uint64_t kRounds = 16;  // until a section of stale blocks is written again
  if (pause_ > 0) --pause_;
  if (pager() == nullptr || pause_ > 0 || blocks_.empty()) return;
  for (auto& [first, section] : pager()->all()) {
    uint64_t all = 0;
    uint64_t stale = 0;
    for (size_t at = blocks_.BlockOf(first - 1) + 1;
         at < blocks_.size() && blocks_[at].first < section.end; ++at, ++all)
      stale += blocks_[at].is_in_section ? 0 : 1;
    if (section.stale_blocks != UINT64_MAX)
      section.stale_blocks += stale * (idle ? kRounds * kRounds : 1);
    if (stale > 0 && section.stale_blocks >= kRounds * all) section.stale_blocks = UINT64_MAX;
    is_urgent_ |= IsOutdated(section);
  }
  is_urgent_ |= idle && (job_ != nullptr || pager()->is_over_limit());
}

bool SectionIndexer::AllowsJoin(uint64_t first, uint64_t last) const {
  if (pager() == nullptr) return true;
  if (job_ != nullptr && job_->first <= last && job_->writer.head().end > first) return false;
  const Section* const section = pager()->Find(first);
  if (section != nullptr) return !section->is_full && last < section->end;
  const auto next = pager()->all().lower_bound(first);
  return next == pager()->all().end() || next->first > last;
}

bool SectionIndexer::Work() {
  if (pager() != nullptr && pager()->is_over_limit()) {
    base::YieldEvery pace(1024);
    for (size_t left = 1 + blocks_.BlockBytes() / 512; left > 0 && pager()->is_over_limit();
         --left, pace.Step())
      pager()->FoldOldest();
    if (job_ == nullptr && !BeginNext()) return true;
  }
  if (job_ == nullptr && !BeginNext()) return is_urgent_ = false;
  if (!Continue()) {
    Abandon();
    pause_ = kPauseAfterFailure;
  }
  return true;
}

bool SectionIndexer::BeginNext() {
  if (pause_ > 0 || blocks_.empty() || !index_.pager().is_enabled()) return false;
  const uint64_t full = FullPostings();
  const uint64_t least = std::max(blocks_.BlockBytes(), full) / 16;
  if (backlog_ >= least) {
    Section range = {.first = CoveredEnd()};
    backlog_ = 0;
    for (size_t at = blocks_.BlockOf(range.first - std::min<uint64_t>(range.first, 1)) + 1;
         at + 1 < blocks_.size() && blocks_[at].first < old_end_; ++at) {
      backlog_ += PostingsOf(blocks_[at]);
      if (range.postings >= full) continue;
      if (range.end == 0) range.first = blocks_[at].first;
      range.end = blocks_[at + 1].first;
      range.postings = backlog_;
    }
    if (backlog_ >= least) {
      const SectionPager::Sections& all = index_.pager().UseSections().all();
      const auto open = std::find_if(all.rbegin(), all.rend(),
                                     [](const auto& one) { return one.second.is_full; });
      uint64_t total = range.postings;
      for (auto at = all.rbegin(); at != open; ++at) total += at->second.postings;
      range.is_full = total >= full;
      for (auto at = all.rbegin();
           at != open && (range.is_full || 2 * at->second.postings <= 3 * range.postings); ++at) {
        range.first = at->first;
        range.postings += at->second.postings;
      }
      return Begin(range);
    }
  }
  if (pager() == nullptr) return false;
  for (const auto& [first, section] : pager()->all()) {
    if (IsOutdated(section)) return Begin(section);
  }
  return false;
}

bool SectionIndexer::Begin(const Section& range) {
  constexpr uint64_t kBytesForPosting = 8;
  if (!files_.HasRoom(kBytesForPosting * range.postings)) {
    pause_ = kPauseAfterFailure;
    return false;
  }
  job_ = std::make_unique<Job>(files_, range.first);
  job_->writer.head().end = range.end;
  job_->writer.head().is_full = range.is_full;
  pager()->WatchAdditions(range.first, range.end);
  for (size_t at = blocks_.BlockOf(range.first);
       at < blocks_.size() && blocks_[at].first < range.end; ++at) {
    if (blocks_[at].first >= range.first) job_->messages[blocks_[at].first] = blocks_[at].messages;
  }
  if (Section* const old = pager()->Find(range.first)) {
    pager()->KeepUnfolded(*old);
    old->is_being_written = true;
  }
  return true;
}

bool SectionIndexer::Continue() {
  Job& job = *job_;
  if (pager()->has_additions()) return false;
  const SectionHead& head = job.writer.head();
  const size_t fold_min = head.is_full ? BlockRow::SpanMin(blocks_.BlockBytes()) : SIZE_MAX;
  Postings postings;
  uint64_t steps = 0;
  bool is_read = true;
  base::YieldEvery pace(2048);
  index_.subjects().ForEachFrom(std::exchange(job.next_subject, {}), [&](const Subject& subject) {
    if (steps >= blocks_.BlockBytes() / 8) {
      job.next_subject = subject.text();
      return false;
    }
    pace.Step();
    is_read = !head.is_full || pager()->Unfold(subject, job.first);
    subject.List(job.first, head.end, postings);
    steps += kSubjectSteps + postings.size();
    if (!is_read || postings.empty()) return is_read;
    for (const SequenceSpan& posting : postings) job.posted += posting.messages;
    std::optional<SequenceSpan> span =
        postings.size() >= fold_min ? SpanOver(postings) : std::nullopt;
    if (span && !pager()->IsWide(*span)) span.reset();
    job.writer.Add(subject.text(), postings, span);
    if (span) job.foldable.push_back({std::string(subject.text()), *span, postings.size()});
    return true;
  });
  return is_read && !job.writer.has_failed() && (!job.next_subject.empty() || Finish());
}

// Only for blocks whose durable file has just the messages that were posted.
bool SectionIndexer::AddRows() {
  SectionHead& head = job_->writer.head();
  std::vector<uint64_t> names;
  uint64_t in_rows = 0;
  for (const auto& [first, messages] : job_->messages) {
    LogBlock* const block = blocks_.Find(first);
    if (block == nullptr || block->messages != messages || block->changed ||
        !block->unwritten().empty())
      continue;
    block->is_in_section = true;
    if (messages == 0 || block->damaged || block->Previous(UINT64_MAX) >= head.end) continue;
    if (!block->is_durable() && !files_.SyncOne(first)) return false;
    block->has_marks = false;
    block->has_row = true;
    BlockRow row = BlockRow::WithoutParts(*block, blocks_.BlockBytes());
    row.deadline_ns = index_.DeadlineOf(*block);
    head.rows.push_back({first, 0, row.Write()});
    names.push_back(first);
    in_rows += messages;
  }
  const std::vector<uint64_t> versions = files_.Versions(names);
  for (size_t at = 0; at < names.size(); ++at) head.rows[at].version = versions[at];
  head.has_all_rows = in_rows == job_->posted;
  return true;
}

bool SectionIndexer::Finish() {
  SectionHead& head = job_->writer.head();
  const uint64_t first = job_->first;
  SectionPager::Sections& all = pager()->all();
  pager()->CloseFiles();
  if (!AddRows()) return false;
  // Each file that exists must be known, for an erasure. So the section is, whatever follows.
  for (auto at = all.upper_bound(first); at != all.end() && at->first < head.end;
       at = all.erase(at)) {
    if (!files_.RemoveSection(at->first)) return false;
  }
  Section& section = all[first] = {
      .first = first, .end = head.end, .postings = head.postings, .is_full = head.is_full};
  backlog_ = 0;
  for (size_t at = blocks_.BlockOf(CoveredEnd());
       at < blocks_.size() && blocks_[at].first < old_end_; ++at)
    backlog_ += PostingsOf(blocks_[at]);
  if (!job_->writer.Finish()) {
    section.stale_blocks = UINT64_MAX;
    return false;
  }
  section.pages = std::move(head.pages);
  manifest_.DropBetween(first, head.end);
  for (auto& spans = job_->foldable; !spans.empty(); spans.pop_front())
    pager()->FoldLater(std::move(spans.front()));
  job_.reset();
  return true;
}

bool SectionIndexer::Abandon() {
  if (Section* const old = job_ == nullptr ? nullptr : pager()->Find(job_->first))
    old->is_being_written = false;
  job_.reset();
  return files_.AbandonSection();
}

bool SectionIndexer::Erase(uint64_t block) {
  if (to_erase_.contains(block) && !RemoveFile(block)) return false;
  to_erase_.erase(block);
  return true;
}

bool SectionIndexer::RemoveFile(uint64_t block) {
  if (pager() == nullptr) return true;
  const bool job_lacks_it =
      job_ != nullptr && (block < job_->first || block >= job_->writer.head().end);
  if (!job_lacks_it && !Abandon()) return false;
  Section* const section = pager()->Find(block);
  if (section == nullptr) return true;
  if (!section->pages.empty() && !pager()->UnfoldAll(*section) && !section->has_lost) return false;
  pager()->CloseFiles();
  section->pages.clear();
  section->stale_blocks = UINT64_MAX;
  return files_.RemoveSection(section->first);
}

bool SectionIndexer::DropBehind(uint64_t block) {
  old_end_ = std::min(old_end_, block);
  if (job_ != nullptr) Abandon();
  while (CoveredEnd() > block) {
    const uint64_t first = pager()->all().rbegin()->first;
    if (!RemoveFile(first) || pager()->Find(first)->has_lost) return false;
    pager()->all().erase(first);
  }
  return true;
}

void SectionIndexer::DropUnused() {
  if (pager() == nullptr) return;
  const auto is_used = [&](uint64_t first, uint64_t end) {
    const uint64_t next = blocks_.Next(std::max(first, index_.state().first_sequence));
    return next != 0 && next < end;
  };
  if (job_ != nullptr && !is_used(job_->first, job_->writer.head().end)) Abandon();
  pager()->CloseFiles();
  SectionPager::Sections& all = pager()->all();
  for (auto at = all.begin(); at != all.end();)
    at = !is_used(at->first, at->second.end) && files_.RemoveSection(at->first) ? all.erase(at)
                                                                                : std::next(at);
}

}  // namespace martlet::store
