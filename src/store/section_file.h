// Writes and reads the file of a section.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/block_files.h"
#include "store/section_format.h"

namespace martlet::store {

/// The file is not synced: a reader checks each chunk, and the blocks can replace it.
class SectionWriter {
 public:
  SectionWriter(BlockFiles& files, uint64_t first);

  SectionHead& head() { return head_; }
  bool has_failed() const { return file_ == nullptr; }
  /// In the order of the subjects. With a `span` over them, the postings go to a page.
  void Add(std::string_view subject, const Postings& postings, std::optional<SequenceSpan> span);
  /// Gives the file its name, in the place of an earlier one.
  bool Finish();

 private:
  SectionChunk Put(std::string& text);
  void Flush();

  BlockFiles& files_;
  const uint64_t first_;
  std::unique_ptr<File> file_;
  SectionHead head_;
  std::string directory_;
  std::string page_;
  std::string unwritten_;
  uint64_t written_ = sizeof(SectionChunk);  // which leads to the head
};

/// Errors: a refused read counts as damage, since the caller turns to the blocks either way.
class SectionReader {
 public:
  SectionReader(BlockFiles& files, uint64_t first)
      : files_(files), first_(first), file_(files.OpenSection(first)) {}

  uint64_t first() const { return first_; }
  std::optional<SectionHead> ReadHead();
  bool Read(const SectionChunk& chunk, std::string& text);
  /// The postings that a folded span stands for. Subjects in order read each page once.
  bool Find(const std::vector<SectionHead::Page>& pages, std::string_view subject,
            const SequenceSpan& span, Postings& postings);

 private:
  BlockFiles& files_;
  const uint64_t first_;
  const std::unique_ptr<File> file_;
  uint64_t page_offset_ = 0;
  std::string page_;
  size_t found_until_ = 0;  // in the page
};

}  // namespace martlet::store
