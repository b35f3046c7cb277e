#include "proto/pub_line.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "proto/control_line.h"
#include "proto/line_marks.h"

namespace martlet::proto {
namespace {

constexpr size_t kBytesMax = LineMarks::kBytes;
constexpr std::string_view kVerb = "PUB ";

}  // namespace

bool ScanPubLine(std::string_view in, PubLine& line) {
  if (!in.starts_with(kVerb)) return false;
  std::array<char, kBytesMax> padded;
  const char* bytes = in.data();
  if (in.size() < kBytesMax) {
    padded = {};
    std::copy(in.begin(), in.end(), padded.begin());
    bytes = padded.data();
  }
  const LineMarks marks = MarksOf(bytes);
  if (marks.line_ends == 0) return false;
  const auto newline = static_cast<size_t>(__builtin_ctzll(marks.line_ends));
  const size_t end = newline - 1;
  if (bytes[end] != '\r') return false;

  // The blanks between the parts, which follow on the one behind the verb.
  uint64_t blanks = marks.blanks & ((uint64_t{1} << end) - 1) & ~uint64_t{0xf};
  if (blanks == 0) return false;
  const size_t start = kVerb.size();
  const auto first = static_cast<size_t>(__builtin_ctzll(blanks));
  size_t last = first;
  blanks &= blanks - 1;
  if (blanks != 0) {
    last = static_cast<size_t>(__builtin_ctzll(blanks));
    if (last == first + 1 || (blanks & (blanks - 1)) != 0) return false;
  }
  if (first == start) return false;

  const auto part = [&](size_t from, size_t to) {
    return std::string_view(in.data() + from, to - from);
  };
  line.argument = part(start, end);
  line.subject = part(start, first);
  line.reply = last == first ? std::string_view() : part(first + 1, last);
  line.header_size = {};
  line.header_bytes = 0;
  line.size = part(last + 1, end);
  line.bytes = newline + 1;
  return ReadSize(line.size, line.payload_bytes);
}

[[gnu::flatten, gnu::noinline]] bool ScanLongPubLine(std::string_view in, bool headers,
                                                     PubLine& line) {
  const bool is_hpub = headers && in.starts_with("HPUB ");
  if (!is_hpub && !in.starts_with(kVerb)) return false;
  // Where the parts end: that of the verb first.
  std::array<size_t, 5> ends;
  size_t count = 0;
  size_t newline = 0;
  for (size_t at = 0; newline == 0; at += kBytesMax) {
    // Near the end of the input the marks overlap those before.
    if (at == 2 * kBytesMax || at >= in.size() || in.size() < kBytesMax) return false;
    const size_t overlap = at - std::min(at, in.size() - kBytesMax);
    const LineMarks marks = MarksOf(in.data() + at - overlap);
    uint64_t blanks = marks.blanks >> overlap;
    if (const uint64_t line_ends = marks.line_ends >> overlap; line_ends != 0) {
      newline = at + static_cast<size_t>(__builtin_ctzll(line_ends));
      blanks &= line_ends ^ (line_ends - 1);
    }
    for (; blanks != 0; blanks &= blanks - 1) {
      if (count == ends.size() - 1) return false;
      ends[count++] = at + static_cast<size_t>(__builtin_ctzll(blanks));
    }
  }
  if (in[newline - 1] != '\r') return false;
  ends[count] = newline - 1;
  const auto part = [&](size_t number) {
    return std::string_view(in.data() + ends[number] + 1, ends[number + 1] - ends[number] - 1);
  };
  const size_t without_reply = is_hpub ? 3 : 2;
  if (count < without_reply || count > without_reply + 1) return false;
  const bool has_reply = count > without_reply;
  line.argument = {in.data() + ends[0] + 1, ends[count] - ends[0] - 1};
  line.subject = part(0);
  line.reply = has_reply ? part(1) : std::string_view();
  line.header_size = is_hpub ? part(count - 2) : std::string_view();
  line.header_bytes = 0;
  line.size = part(count - 1);
  line.bytes = newline + 1;
  return !line.subject.empty() && line.reply.empty() != has_reply &&
         ReadSize(line.size, line.payload_bytes) &&
         (!is_hpub || (ReadSize(line.header_size, line.header_bytes) &&
                       line.header_bytes <= line.payload_bytes));
}

}  // namespace martlet::proto
