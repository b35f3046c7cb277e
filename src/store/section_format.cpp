#include "store/section_format.h"

#include <initializer_list>

#include "base/varint.h"
#include "store/varint_reader.h"

namespace martlet::store {
namespace {

void AppendSized(std::string_view text, std::string& out) {
  base::AppendUvarint(text.size(), out);
  out += text;
}

}  // namespace

std::optional<SequenceSpan> SpanOver(const Postings& postings) {
  if (postings.empty()) return std::nullopt;
  const uint64_t length = postings.back().last() - postings.front().first;
  if (length >= UINT32_MAX) return std::nullopt;
  SequenceSpan span = {postings.front().first, static_cast<uint32_t>(length), 0};
  for (const SequenceSpan& one : postings) span.messages += one.messages;
  return span;
}

std::string SectionHead::Write() const {
  std::string text;
  const auto put = [&](std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) base::AppendUvarint(number, text);
  };
  put({end, postings, is_full, has_all_rows, directory.size(), pages.size(), rows.size()});
  for (const SectionChunk& chunk : directory) put({chunk.offset, chunk.bytes, chunk.checksum});
  for (const auto& [chunk, first_subject] : pages) {
    put({chunk.offset, chunk.bytes, chunk.checksum});
    AppendSized(first_subject, text);
  }
  for (const Row& row : rows) {
    put({row.block, row.version});
    AppendSized(row.text, text);
  }
  return text;
}

std::optional<SectionHead> SectionHead::Read(std::string_view text) {
  VarintReader in(text);
  const auto take_chunk = [&] { return SectionChunk{in.Take(), in.Take32(), in.Take32()}; };
  SectionHead head;
  head.end = in.Take();
  head.postings = in.Take();
  head.is_full = in.Take(1) != 0;
  head.has_all_rows = in.Take(1) != 0;
  head.directory.resize(in.TakeCount());
  head.pages.resize(in.TakeCount());
  head.rows.resize(in.TakeCount());
  for (SectionChunk& chunk : head.directory) chunk = take_chunk();
  for (Page& page : head.pages) page = {take_chunk(), std::string(in.TakeText())};
  for (Row& row : head.rows) row = {in.Take(), in.Take(), std::string(in.TakeText())};
  if (!in.is_valid() || !in.rest().empty()) return std::nullopt;
  return head;
}

void SectionEntry::Append(std::string_view subject, bool is_folded, const Postings& postings,
                          uint64_t base, std::string& out) {
  AppendSized(subject, out);
  out += is_folded ? '\1' : '\0';
  const size_t begin = out.size();
  for (const SequenceSpan& posting : postings) AppendPosting(posting, base, out);
  std::string size;
  base::AppendUvarint(out.size() - begin, size);
  out.insert(begin, size);
}

[[gnu::flatten]] bool SectionEntry::Take(std::string_view& text) {
  VarintReader in(text);
  subject = in.TakeText();
  is_folded = in.Take(1) != 0;
  encoded = in.TakeText();
  if (!in.is_valid() || subject.empty()) return false;
  text = in.rest();
  return true;
}

// A span begins with a zero, which no step is.
void AppendPosting(const SequenceSpan& posting, uint64_t& next, std::string& out) {
  if (posting.messages > 1) {
    for (const uint32_t number : {0U, posting.length, posting.messages})
      base::AppendUvarint(number, out);
  }
  base::AppendUvarint(posting.first - next + 1, out);
  next = posting.last() + 1;
}

[[gnu::flatten]] bool ReadPostings(std::string_view encoded, uint64_t base, Postings& postings) {
  postings.clear();
  for (VarintReader in(encoded); !in.rest().empty();) {
    SequenceSpan& posting = postings.emplace_back();
    posting.messages = 1;
    uint64_t step = in.Take();
    if (step == 0) {
      posting.length = in.Take32();
      posting.messages = in.Take32();
      in.Require(posting.messages > 1 && posting.messages - 1 <= posting.length);
      step = in.Take();
    }
    posting.first = base + step - 1;
    if (!in.is_valid() || step == 0 || posting.first < base || posting.last() + 1 <= posting.first)
      return false;
    base = posting.last() + 1;
  }
  return !postings.empty();
}

}  // namespace martlet::store
