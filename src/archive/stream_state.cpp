#include "archive/stream_state.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "archive/field_reader.h"
#include "archive/highway_hash.h"

namespace martlet::archive {
namespace {

using Range = StreamState::Range;

// Higher bits are flags in a record.
constexpr uint64_t kSequenceLimit = uint64_t{1} << 62U;
// Two bits of a delete map can become a range of 16 bytes.
constexpr size_t kRangesMax = size_t{1} << 25U;

// Bit i stands for the deleted sequence base + i.
struct DeletedWord {
  uint64_t base;
  uint64_t bits;
};

// The nodes of a tree in pre-order, each with a bitmap. Source: reference avl.Decode.
bool ReadDeleteMap(FieldReader& fields, std::vector<DeletedWord>& deleted) {
  constexpr uint8_t kMagic = 22;
  if (fields.NextFixed<uint8_t>() != kMagic) return false;
  const auto version = fields.NextFixed<uint8_t>();
  if (version != 1 && version != 2) return false;
  const uint64_t words = version == 1 ? 64 : 32;
  auto nodes = fields.NextFixed<uint32_t>();
  fields.Skip(sizeof(uint32_t));  // the number of sequences
  for (; nodes > 0 && !fields.failed(); --nodes) {
    const auto base = fields.NextFixed<uint64_t>();
    for (uint64_t word = 0; word < words; ++word) {
      const auto bits = fields.NextFixed<uint64_t>();
      if (bits != 0 && base < kSequenceLimit) deleted.push_back({base + word * 64, bits});
    }
    fields.Skip(sizeof(uint16_t));  // the height
  }
  return !fields.failed();
}

// Appends the sequences of a block that are not deleted. Its map may have others as well.
bool AddRanges(Range block, std::vector<DeletedWord> deleted, StreamState& state) {
  if (block.first == 0 || block.first > block.last) return true;
  if (block.last >= kSequenceLimit) return false;
  std::sort(deleted.begin(), deleted.end(),
            [](const DeletedWord& a, const DeletedWord& b) { return a.base < b.base; });
  uint64_t next = block.first;
  for (auto [base, bits] : deleted) {
    for (; bits != 0; bits &= bits - 1) {
      const uint64_t sequence = base + static_cast<uint64_t>(std::countr_zero(bits));
      if (sequence < next || sequence > block.last) continue;
      if (sequence > next) state.ranges.push_back({next, sequence - 1});
      next = sequence + 1;
    }
    if (state.ranges.size() > kRangesMax) return false;
  }
  if (next <= block.last) state.ranges.push_back({next, block.last});
  return true;
}

// Both kinds of index begin with these fields.
StreamState ReadTotals(FieldReader& fields) {
  constexpr uint64_t kWithoutErasedFlag = UINT64_MAX >> 1U;
  StreamState state;
  state.messages = fields.Next();
  fields.Next();  // bytes
  state.first_sequence = fields.Next() & kWithoutErasedFlag;
  fields.Next();  // its time
  state.last_sequence = fields.Next() & kWithoutErasedFlag;
  state.last_time_ns = std::max<int64_t>(fields.NextSigned(), 0);
  return state;
}

bool IsConsistent(const StreamState& state) {
  uint64_t last = 0;
  for (const Range& range : state.ranges) {
    if (range.first <= last) return false;
    last = range.last;
  }
  return last <= state.last_sequence && state.last_sequence < kSequenceLimit &&
         state.CountUpTo(last) == state.messages;
}

void SkipSubjects(FieldReader& fields, uint8_t version) {
  for (uint64_t left = fields.Next(); left > 0 && !fields.failed(); --left) {
    const uint64_t bytes = fields.Next();
    if (bytes == 0) continue;
    fields.Skip(bytes);
    const uint64_t messages = fields.Next();
    fields.Next();                                    // its first block
    if (messages > 1 || version >= 4) fields.Next();  // its last block
  }
}

bool ReadBlockEntry(FieldReader& fields, uint8_t version, StreamState& state) {
  fields.Next();  // its number
  const uint64_t bytes = fields.Next();
  Range block;
  block.first = fields.Next();
  fields.Next();  // its time
  block.last = fields.Next();
  fields.Next();  // its time
  const bool has_deleted = fields.Next() > 0;
  if (version >= 2) fields.Next();  // messages with a TTL
  if (version >= 3) fields.Next();  // schedules
  std::vector<DeletedWord> deleted;
  if (fields.failed() || (has_deleted && !ReadDeleteMap(fields, deleted))) return false;
  return bytes == 0 || AddRanges(block, std::move(deleted), state);
}

}  // namespace

bool StreamState::IsRemoved(uint64_t sequence) const {
  const auto range = std::partition_point(ranges.begin(), ranges.end(),
                                          [&](const Range& one) { return one.last < sequence; });
  return sequence <= last_sequence && (range == ranges.end() || range->first > sequence);
}

uint64_t StreamState::CountUpTo(uint64_t sequence) const {
  uint64_t count = 0;
  for (const Range& range : ranges) {
    if (range.first <= sequence) count += std::min(range.last, sequence) - range.first + 1;
  }
  return count;
}

std::optional<StreamState> ReadStreamState(std::string_view stream, std::string_view text) {
  constexpr uint8_t kMagic = 11;
  constexpr uint8_t kVersionMax = 4;
  if (text.size() < sizeof(uint64_t)) return std::nullopt;
  const std::string_view content = text.substr(0, text.size() - sizeof(uint64_t));
  HighwayHash hash(KeyFromName(stream));
  hash.Add(content);
  const auto checksum = FieldReader(text.substr(content.size())).NextFixed<uint64_t>();
  FieldReader fields(content);
  if (hash.Finish() != checksum || fields.NextFixed<uint8_t>() != kMagic) return std::nullopt;
  const auto version = fields.NextFixed<uint8_t>();
  if (version == 0 || version > kVersionMax) return std::nullopt;
  StreamState state = ReadTotals(fields);
  SkipSubjects(fields, version);
  for (uint64_t left = fields.Next(); left > 0; --left) {
    if (!ReadBlockEntry(fields, version, state)) return std::nullopt;
  }
  state.last_block = fields.Next();
  state.last_checksum = fields.NextFixed<uint64_t>();
  if (fields.failed() || !IsConsistent(state)) return std::nullopt;
  return state;
}

std::optional<StreamState> ReadBlockState(std::string_view text) {
  constexpr uint8_t kMagic = 22;
  FieldReader fields(text);
  if (fields.NextFixed<uint8_t>() != kMagic) return std::nullopt;
  const auto version = fields.NextFixed<uint8_t>();
  if (version != 1 && version != 2) return std::nullopt;
  StreamState state = ReadTotals(fields);
  uint64_t left = fields.Next();
  state.last_checksum = fields.NextFixed<uint64_t>();
  std::vector<DeletedWord> deleted;
  if (version == 1) {
    if (left > kRangesMax) return std::nullopt;
    // After a purge, 2.9 also counts entries below the first sequence, which it does not write.
    for (; left > 0 && !fields.at_end() && !fields.failed(); --left) {
      deleted.push_back({state.first_sequence + fields.Next(), 1});
    }
  } else if (left > 0 && !ReadDeleteMap(fields, deleted)) {
    return std::nullopt;
  }
  if (fields.failed() ||
      !AddRanges({state.first_sequence, state.last_sequence}, std::move(deleted), state)) {
    return std::nullopt;
  }
  // The count of 2.9 can fall below the number of messages that it serves. A complete map decides.
  const uint64_t counted = state.messages;
  if (version == 1) {
    state.messages = std::max(state.messages, state.CountUpTo(state.last_sequence));
  }
  if (!IsConsistent(state)) return std::nullopt;
  // A short map may be truncated. Its removals hold, and the caller sees that the count differs.
  if (left > 0) state.messages = counted;
  return state;
}

}  // namespace martlet::archive
