// Keeps the sequences of rare subjects in files.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/log_blocks.h"
#include "store/section_file.h"
#include "store/subjects.h"

namespace martlet::store {

/// Consecutive old blocks whose postings are in a file, by subject.
struct Section {
  uint64_t first = 0;
  uint64_t end = 0;
  uint64_t postings = 0;
  bool is_full = false;
  std::vector<SectionHead::Page> pages = {};
  /// Postings that stay in memory until the file is written again.
  uint64_t outdated = 0;
  /// Blocks that a start would not find in it, summed over the rounds of housekeeping.
  /// UINT64_MAX: the file is due.
  uint64_t stale_blocks = 0;
  uint64_t refused_block = 0;  // the last one that could not be read in the place of the file
  bool has_foldable = false;
  bool is_being_written = false;
  bool has_lost = false;  // neither the file nor the blocks tell what some spans stand for

  uint64_t MessagesOf(const Subject& subject) const {
    return subject.CountFrom(first) - subject.CountFrom(end);
  }
};

/// In a full section, a subject has one *wide* span, which crosses blocks, in the place of its
/// postings. Unfolding reads them; they are folded again later, unless a message has gone. Both
/// work on one subject, whichever blocks are cold.
///
/// Ownership:  borrows the blocks and the subjects, and adds or removes none of either.
/// Thread:     one.
/// Invariants: a wide span has all messages of its subject in its section, as the file lists them.
/// Bound:      about a million postings that could be folded.
class SectionPager {
 public:
  using Sections = std::map<uint64_t, Section>;

  SectionPager(LogBlocks& blocks, Subjects& subjects) : blocks_(blocks), subjects_(subjects) {}

  Sections& all() { return sections_; }
  /// The one with that sequence, or null.
  Section* Find(uint64_t sequence);
  bool IsWide(const SequenceSpan& span) const {
    return span.messages > 1 && blocks_.BlockOf(span.first) != blocks_.BlockOf(span.last());
  }

  /// In the section with that sequence. It may suspend, and fold others. False: a read error.
  bool Unfold(const Subject& subject, uint64_t sequence);
  /// Of pages for Unfold(), and of single records for removals.
  uint64_t reads() const { return reads_; }
  void CountRead() { ++reads_; }
  /// Subject::CountFrom() inside a wide span, which stays. Nothing: it takes Unfold().
  std::optional<uint64_t> CountFrom(const Subject& subject, uint64_t from);
  /// The subject is not folded until the next call.
  void Pin(const Subject& subject) { pinned_ = &subject; }
  /// None is folded again until the section has a new file.
  bool UnfoldAll(Section& section);
  void KeepUnfolded(Section& section);
  /// The section with that sequence, or one that is being written, may not list a message.
  void OnAdded(uint64_t sequence);
  void WatchAdditions(uint64_t first, uint64_t end) { watched_ = {first, end}; }
  /// In that range, since then.
  bool has_additions() const { return !watched_; }

  struct Unfolded {
    std::string subject;
    SequenceSpan span;
    uint64_t postings = 0;
  };
  /// The file has these postings, and since then messages can only have gone.
  void FoldLater(Unfolded unfolded);
  bool is_over_limit() const { return foldable_ > blocks_.BlockBytes() / 4; }
  void FoldOldest();
  /// False: the subject has other messages in the section than the span says.
  bool Fold(uint32_t id, const SequenceSpan& span, const Section& section);

  /// Also before a file is replaced or removed.
  void CloseFiles() { readers_.clear(); }

 private:
  const SequenceSpan* WideSpan(const Subject& subject, const Section& section) const;
  bool Read(const Subject& subject, const Section& section, SequenceSpan span);
  void Expand(uint32_t id, const Postings& postings);
  void UnfoldFromBlocks(Section& section);

  LogBlocks& blocks_;
  Subjects& subjects_;
  Sections sections_;
  std::map<uint64_t, SectionReader> readers_;
  std::deque<Unfolded> unfolded_;
  uint64_t foldable_ = 0;  // their postings
  uint64_t reads_ = 0;
  std::optional<std::pair<uint64_t, uint64_t>> watched_;
  Postings postings_;                // of Read()
  const Subject* pinned_ = nullptr;  // only compared
};

}  // namespace martlet::store
