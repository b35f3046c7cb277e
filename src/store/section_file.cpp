#include "store/section_file.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "s2/crc32c.h"
#include "store/cipher.h"

namespace martlet::store {
namespace {

static_assert(sizeof(SectionChunk) == 16);

std::string ChunkContext(const BlockFiles& files, uint64_t first, uint64_t offset) {
  return "section " + std::to_string(files.seed()) + " " + std::to_string(first) + " " +
         std::to_string(offset);
}

// With the name, because postings are relative to it.
uint32_t ChunkChecksum(const BlockFiles& files, uint64_t first, std::string_view text) {
  return s2::ExtendCrc32c(files.seed() ^ static_cast<uint32_t>(first), text);
}

}  // namespace

SectionWriter::SectionWriter(BlockFiles& files, uint64_t first)
    : files_(files), first_(first), file_(files.BeginSection()) {}

SectionChunk SectionWriter::Put(std::string& text) {
  const uint64_t offset = written_ + unwritten_.size();
  if (Cipher* const cipher = files_.cipher())
    cipher->Seal(ChunkContext(files_, first_, offset), text);
  const SectionChunk chunk = {offset, static_cast<uint32_t>(text.size()),
                              ChunkChecksum(files_, first_, text)};
  unwritten_ += text;
  text.clear();
  if (unwritten_.size() >= files_.block_bytes() / 8) Flush();
  return chunk;
}

void SectionWriter::Flush() {
  if (file_ != nullptr) file_->Write(written_, unwritten_) ? file_->SkipSync() : file_.reset();
  written_ += unwritten_.size();
  unwritten_.clear();
}

void SectionWriter::Add(std::string_view subject, const Postings& postings,
                        std::optional<SequenceSpan> span) {
  head_.postings += postings.size();
  if (span) {
    if (page_.empty()) head_.pages.push_back({{}, std::string(subject)});
    SectionEntry::Append(subject, false, postings, first_, page_);
    SectionEntry::Append(subject, true, {*span}, first_, directory_);
    if (page_.size() >= std::min(2 * kPageBytes, files_.block_bytes() / 16))
      head_.pages.back().chunk = Put(page_);
  } else {
    SectionEntry::Append(subject, false, postings, first_, directory_);
  }
  if (directory_.size() >= files_.block_bytes() / 16) head_.directory.push_back(Put(directory_));
}

bool SectionWriter::Finish() {
  if (!page_.empty()) head_.pages.back().chunk = Put(page_);
  if (!directory_.empty()) head_.directory.push_back(Put(directory_));
  std::string text = head_.Write();
  const SectionChunk chunk = Put(text);
  Flush();
  const bool is_written =
      file_ != nullptr && file_->Write(0, {reinterpret_cast<const char*>(&chunk), sizeof chunk});
  file_.reset();
  return is_written && files_.FinishSection(first_);
}

std::optional<SectionHead> SectionReader::ReadHead() {
  std::string text;
  SectionChunk chunk;
  if (file_ == nullptr || !file_->Read(0, sizeof chunk, text) || text.size() != sizeof chunk)
    return std::nullopt;
  std::memcpy(&chunk, text.data(), sizeof chunk);
  return Read(chunk, text) ? SectionHead::Read(text) : std::nullopt;
}

bool SectionReader::Read(const SectionChunk& chunk, std::string& text) {
  if (file_ == nullptr || !file_->Read(chunk.offset, chunk.bytes, text) ||
      ChunkChecksum(files_, first_, text) != chunk.checksum)
    return false;
  Cipher* const cipher = files_.cipher();
  return cipher == nullptr ||
         cipher->Open(ChunkContext(files_, first_, chunk.offset), std::exchange(text, {}), text);
}

bool SectionReader::Find(const std::vector<SectionHead::Page>& pages, std::string_view subject,
                         const SequenceSpan& span, Postings& postings) {
  const auto behind =
      std::ranges::upper_bound(pages, subject, {}, &SectionHead::Page::first_subject);
  if (behind == pages.begin()) return false;
  if (const SectionChunk& chunk = behind[-1].chunk; chunk.offset != page_offset_) {
    page_offset_ = found_until_ = 0;
    if (!Read(chunk, page_)) return false;
    page_offset_ = chunk.offset;
  }
  for (const size_t begin : {found_until_, size_t{0}}) {
    std::string_view rest = std::string_view(page_).substr(begin);
    for (SectionEntry entry; entry.Take(rest);) {
      if (entry.subject != subject) continue;
      found_until_ = page_.size() - rest.size();
      return ReadPostings(entry.encoded, first_, postings) && SpanOver(postings) == span;
    }
  }
  return false;
}

}  // namespace martlet::store
