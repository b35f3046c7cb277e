// Gives a start the blocks and subjects of sections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "store/block_files.h"
#include "store/block_row.h"
#include "store/log_index.h"
#include "store/section_file.h"

namespace martlet::store {

/// If no block of a section has changed, it reads only the directory. Otherwise the start indexes
/// those blocks in another way, and the postings of the others come from the pages.
///
/// Use: Reach() and TakeRow() for each block in order, and then Reach(UINT64_MAX).
class SectionLoader {
 public:
  SectionLoader(BlockFiles& files, LogIndex& index, const BlockFiles::Names& names)
      : files_(files), index_(index), names_(names) {}

  /// False: the disk has refused, and the log is incomplete.
  bool Reach(uint64_t block);
  /// The caller must add the block. Its subjects follow at the end of the section.
  std::optional<BlockRow> TakeRow(uint64_t block);
  /// Whether blocks still lack their subjects.
  bool is_inside() const { return reader_.has_value(); }

 private:
  bool Open(uint64_t first);
  bool AddSubjects();
  bool AddSubject(const SectionEntry& entry, Section& section);

  BlockFiles& files_;
  LogIndex& index_;
  const BlockFiles::Names& names_;
  size_t next_ = 0;  // of the names
  // Of the present section.
  std::optional<SectionReader> reader_;
  SectionHead head_;
  std::map<uint64_t, BlockRow> rows_;   // valid, and not taken yet
  std::map<uint64_t, uint64_t> taken_;  // ranges of sequences: the first by the end
  bool is_unchanged_ = false;
  Postings postings_;
};

}  // namespace martlet::store
