// A row of the manifest, and the summary of a block, behind their checksums.
//
// Held to be true: a row that is read can be written and read again, and its bitmap has its
// sequences. Each entry of a summary has a subject.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "s2/crc32c.h"
#include "store/block_row.h"
#include "store/block_summary.h"
#include "store/section_format.h"

namespace martlet::store {
namespace {

void CheckRow(std::string_view text) {
  const std::optional<BlockRow> row = BlockRow::Read(text);
  if (!row) return;
  for (const uint32_t sequence : row->sequences)
    CHECK(row->cold.live.Previous(sequence) == sequence);
  const std::string written = row->Write();
  const std::optional<BlockRow> again = BlockRow::Read(written);
  CHECK(again && again->Write() == written);
}

void CheckSummary(std::string_view rest, uint32_t form) {
  const uint32_t checksum = s2::ExtendCrc32c(0, rest) ^ form;
  const std::string text =
      std::string(reinterpret_cast<const char*>(&checksum), sizeof checksum).append(rest);
  if (const std::optional<BlockSummary> summary = BlockSummary::Read(text, 0)) {
    for (const BlockSummary::Entry& entry : summary->entries)
      CHECK(entry.subject / 2 < summary->subjects.size());
  }
}

void CheckSection(std::string_view text) {
  if (const std::optional<SectionHead> head = SectionHead::Read(text))
    CHECK(SectionHead::Read(head->Write()));
  Postings postings;
  Postings again;
  for (SectionEntry entry; entry.Take(text) && ReadPostings(entry.encoded, 1, postings);) {
    std::string written;
    SectionEntry::Append(entry.subject, entry.is_folded, postings, 1, written);
    std::string_view rest = written;
    CHECK(entry.Take(rest) && ReadPostings(entry.encoded, 1, again) && again == postings);
  }
}

}  // namespace
}  // namespace martlet::store

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text = martlet::fuzz::Input(data, size).Rest();
  martlet::store::CheckRow(text);
  martlet::store::CheckSection(text);
  for (const uint32_t form : {0U, 0x5A5A5A5AU}) martlet::store::CheckSummary(text, form);
  return 0;
}
