#include "store/block_summary.h"

#include <cstring>

#include "base/varint.h"
#include "s2/crc32c.h"

namespace martlet::store {
namespace {

// Little endian. Behind it: `begin`, the entries, the sizes of the subjects, and their texts.
// `saved_bytes` and `deadline_ns` follow, as far as they are not 0.
struct SummaryHead {
  uint32_t checksum = 0;  // CRC-32C of all that follows it
  uint32_t entries = 0;
  uint64_t covered = 0;
  uint64_t last_sequence = 0;
  int64_t last_time_ns = 0;
  uint64_t subjects = 0;
};
static_assert(sizeof(SummaryHead) == 40);

template <class Value>
void Put(const Value* values, size_t count, std::string& out) {
  out.append(reinterpret_cast<const char*>(values), count * sizeof(Value));
}

/// False: there are not so many.
template <class Value>
bool Take(std::string_view& from, size_t count, std::vector<Value>& values) {
  if (count > from.size() / sizeof(Value)) return false;
  values.resize(count);
  if (count > 0) std::memcpy(values.data(), from.data(), count * sizeof(Value));
  from.remove_prefix(count * sizeof(Value));
  return true;
}

// The checksum tells the two forms apart.
constexpr uint32_t kCompactChecksumMask = 0x5A5A5A5A;

// Four varints for each: the step of the sequence; 0 if the record follows the one before, or else
// the step of the offset plus one; the size; the subject.
void PutCompact(const std::vector<BlockSummary::Entry>& entries, std::string& out) {
  BlockSummary::Entry before = {};
  for (const BlockSummary::Entry& entry : entries) {
    const uint64_t step = entry.offset - before.offset;
    base::AppendUvarint(entry.sequence - before.sequence, out);
    base::AppendUvarint(step == before.bytes ? 0 : step + 1, out);
    base::AppendUvarint(entry.bytes, out);
    base::AppendUvarint(entry.subject, out);
    before = entry;
  }
}

[[gnu::flatten]] bool TakeCompact(std::string_view& from, size_t count,
                                  std::vector<BlockSummary::Entry>& entries) {
  if (count > from.size() / BlockSummary::kCompactEntryBytes) return false;
  entries.resize(count);
  bool is_valid = true;
  std::string_view rest = from;  // stays in registers
  const auto take = [&] {
    // Nearly all have one byte, and a reader of old messages spends its time here.
    if (!rest.empty() && static_cast<uint8_t>(rest.front()) < 0x80) {
      const auto number = static_cast<uint8_t>(rest.front());
      rest.remove_prefix(1);
      return uint32_t{number};
    }
    uint64_t number = 0;
    from = rest;
    is_valid &= base::TakeUvarint(from, number) && number <= UINT32_MAX;
    rest = from;
    return static_cast<uint32_t>(number);
  };
  BlockSummary::Entry before = {};
  for (BlockSummary::Entry& entry : entries) {
    entry.sequence = before.sequence + take();
    const uint32_t step = take();
    entry.offset = before.offset + (step == 0 ? before.bytes : step - 1);
    entry.bytes = take();
    entry.subject = take();
    before = entry;
  }
  from = rest;
  return is_valid;
}

}  // namespace

std::string BlockSummary::Write(uint32_t seed) const {
  SummaryHead head = {.entries = static_cast<uint32_t>(entries.size()),
                      .covered = covered,
                      .last_sequence = last_sequence,
                      .last_time_ns = last_time_ns,
                      .subjects = subjects.size()};
  std::string text;
  Put(&head, 1, text);
  text += begin;
  is_compact ? PutCompact(entries, text) : Put(entries.data(), entries.size(), text);
  for (const std::string_view subject : subjects) {
    const auto bytes = static_cast<uint32_t>(subject.size());
    Put(&bytes, 1, text);
  }
  for (const std::string_view subject : subjects) text += subject;
  if (saved_bytes != 0 || deadline_ns != 0) Put(&saved_bytes, 1, text);
  if (deadline_ns != 0) Put(&deadline_ns, 1, text);
  head.checksum = s2::ExtendCrc32c(seed, std::string_view(text).substr(sizeof head.checksum));
  if (is_compact) head.checksum ^= kCompactChecksumMask;
  std::memcpy(text.data(), &head.checksum, sizeof head.checksum);
  return text;
}

uint32_t BlockSummary::ChecksumOf(std::string_view text) {
  uint32_t checksum = 0;
  text.copy(reinterpret_cast<char*>(&checksum), sizeof checksum);
  return checksum;
}

std::optional<BlockSummary> BlockSummary::Read(std::string_view text, uint32_t seed) {
  SummaryHead head;
  if (text.size() < sizeof head + kBeginBytes) return std::nullopt;
  std::memcpy(&head, text.data(), sizeof head);
  const uint32_t mask = s2::ExtendCrc32c(seed, text.substr(sizeof head.checksum)) ^ head.checksum;
  if (mask != 0 && mask != kCompactChecksumMask) return std::nullopt;
  text.remove_prefix(sizeof head);
  BlockSummary summary = {.begin = text.substr(0, kBeginBytes),
                          .covered = head.covered,
                          .last_sequence = head.last_sequence,
                          .last_time_ns = head.last_time_ns,
                          .entries = {},
                          .subjects = {},
                          .is_compact = mask != 0};
  text.remove_prefix(kBeginBytes);
  std::vector<uint32_t> sizes;
  const bool has_entries = summary.is_compact ? TakeCompact(text, head.entries, summary.entries)
                                              : Take(text, head.entries, summary.entries);
  if (!has_entries || !Take(text, head.subjects, sizes)) return std::nullopt;
  for (const uint32_t bytes : sizes) {
    if (bytes > text.size()) return std::nullopt;
    summary.subjects.push_back(text.substr(0, bytes));
    text.remove_prefix(bytes);
  }
  for (int64_t* const field : {&summary.saved_bytes, &summary.deadline_ns}) {
    if (text.size() < sizeof *field) break;
    std::memcpy(field, text.data(), sizeof *field);
    text.remove_prefix(sizeof *field);
  }
  for (const Entry& entry : summary.entries) {
    if (entry.subject >> 1U >= sizes.size()) return std::nullopt;
  }
  return summary;
}

}  // namespace martlet::store
