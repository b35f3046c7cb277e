// The parts of a section's file. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/sequence_set.h"

namespace martlet::store {

/// Where the messages of a subject are, in order: single ones, and spans within a block.
using Postings = std::vector<SequenceSpan>;

/// One span for all of them. Nothing: there are none, or they do not fit.
std::optional<SequenceSpan> SpanOver(const Postings& postings);

/// A checksummed part of the file.
struct SectionChunk {
  uint64_t offset = 0;
  uint32_t bytes = 0;
  uint32_t checksum = 0;
};

/// Describes the sequences from the file's name up to `end`. See docs/internals/cold-blocks.md.
struct SectionHead {
  struct Page {
    SectionChunk chunk;
    std::string first_subject;
  };
  struct Row {
    uint64_t block = 0;
    uint64_t version = 0;
    std::string text;  // a BlockRow without parts
  };

  uint64_t end = 0;
  uint64_t postings = 0;
  bool is_full = false;  // it has pages, and is not merged any more
  bool has_all_rows = false;
  std::vector<SectionChunk> directory;
  std::vector<Page> pages;
  std::vector<Row> rows;

  std::string Write() const;
  static std::optional<SectionHead> Read(std::string_view text);
};

/// A subject in the directory or in a page.
struct SectionEntry {
  std::string_view subject;
  bool is_folded = false;    // its only posting is a span over those in a page
  std::string_view encoded;  // the postings

  /// `base` is the first sequence of the section.
  static void Append(std::string_view subject, bool is_folded, const Postings& postings,
                     uint64_t base, std::string& out);
  /// Takes one from the front. False: the text has ended, or is malformed.
  bool Take(std::string_view& text);
};

/// `next` begins as the base, and follows the postings.
void AppendPosting(const SequenceSpan& posting, uint64_t& next, std::string& out);
/// Replaces `postings`. False: there are none, or they are malformed.
bool ReadPostings(std::string_view encoded, uint64_t base, Postings& postings);

}  // namespace martlet::store
