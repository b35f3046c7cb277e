#include "store/block_row.h"

#include <algorithm>
#include <initializer_list>

#include <absl/container/flat_hash_map.h>

#include "base/shrink.h"
#include "base/varint.h"
#include "store/varint_reader.h"

namespace martlet::store {
namespace {

ColdBlock DescribeCold(const LogBlock& block, size_t block_bytes) {
  constexpr size_t kSpacingMin = 256;
  ColdBlock cold;
  cold.spacing =
      static_cast<uint32_t>(std::max(block_bytes / ColdBlock::kPointsInBlock, kSpacingMin));
  for (const LogEntry& entry : block.entries) {
    if (entry.subject == 0) continue;
    cold.live.Append(entry.sequence);
    cold.with_headers += entry.subject & LogEntry::kHasHeaders;
    if (cold.points.empty() || entry.offset - cold.points.back().offset >= cold.spacing)
      cold.points.push_back({entry.sequence, entry.offset});
  }
  base::ShrinkToFit(cold.points);
  base::ShrinkToFit(cold.live.runs);
  return cold;
}

class RowReader : private VarintReader {
 public:
  using VarintReader::VarintReader;

  bool Read(BlockRow& row, bool has_parts) {
    row.written = Take32();
    row.live_bytes = Take();
    row.saved_bytes = static_cast<int64_t>(Take());
    row.messages = Take32();
    row.summary_checksum = Take32();
    const uint64_t form = Take(2);
    row.packed = form != 0;
    row.has_stubs = form == 2;
    ReadCold(row.cold);
    if (!is_valid() || row.messages == 0 || row.cold.live.CountFrom(0) != row.messages)
      return false;
    row.parts.resize(TakeCount());
    uint64_t messages = has_parts ? 0 : row.messages;
    for (BlockRow::Part& part : row.parts) {
      if (!ReadPart(row, part)) return false;
      messages += part.messages;
    }
    if (!rest().empty()) row.deadline_ns = static_cast<int64_t>(Take(INT64_MAX));
    return is_valid() && rest().empty() && messages == row.messages &&
           row.cold.with_headers <= messages && row.live_bytes > messages * RecordBytes({}, {}, {});
  }

 private:
  void ReadCold(ColdBlock& cold) {
    cold.spacing = Take32();
    cold.with_headers = Take32();
    cold.live.runs.resize(TakeCount());
    uint32_t end = 0;
    for (SequenceBitmap::Run& run : cold.live.runs) {
      run.begin = Take32(end);
      run.end = end = Take32(run.begin);
      run.bits = Take();
      Require(run.bits != 0 && end > run.begin &&
              end - 1 <= UINT32_MAX / SequenceBitmap::kWordBits);
    }
    cold.points.resize(TakeCount());
    ColdBlock::SeekPoint before;
    for (ColdBlock::SeekPoint& point : cold.points)
      point = before = {Take32(before.sequence), Take32(before.offset)};
  }

  bool ReadPart(BlockRow& row, BlockRow::Part& part) {
    part.subject = TakeText();
    if (part.subject.empty()) return false;
    const uint32_t tagged = Take32();
    part.messages = tagged >> 1U;
    part.is_span = (tagged & 1U) != 0;
    part.begin = static_cast<uint32_t>(row.sequences.size());
    const uint32_t listed = part.is_span ? 2 : part.messages;
    for (uint32_t at = 0; at < listed && is_valid(); ++at) {
      const uint32_t sequence = Take32(at == 0 ? 0 : row.sequences.back());
      Require((at == 0 || sequence > row.sequences.back()) && row.cold.live.Has(sequence));
      row.sequences.push_back(sequence);
    }
    return is_valid() && listed > 0 && part.messages >= listed;
  }
};

}  // namespace

BlockRow BlockRow::WithoutParts(const LogBlock& block, size_t block_bytes) {
  return {.written = block.written,
          .live_bytes = block.live_bytes,
          .saved_bytes = block.saved_bytes,
          .messages = block.messages,
          .summary_checksum = block.summary_checksum,
          .packed = block.packed,
          .has_stubs = block.has_stubs,
          .cold = block.cold != nullptr ? *block.cold : DescribeCold(block, block_bytes),
          .parts = {},
          .sequences = {}};
}

BlockRow BlockRow::Of(const LogBlock& block, const Subjects& subjects, size_t block_bytes) {
  const size_t span_min = SpanMin(block_bytes);
  BlockRow row = WithoutParts(block, block_bytes);
  absl::flat_hash_map<uint32_t, uint32_t> places;  // of parts, by the ids of their subjects
  std::vector<uint32_t> part_of(block.entries.size());
  uint32_t place = 0;
  for (size_t at = 0; at < block.entries.size(); ++at) {
    const uint32_t id = block.entries[at].subject >> 1U;
    if (id == 0) continue;
    if (row.parts.empty() || row.parts[place].id != id) {
      place = places.try_emplace(id, static_cast<uint32_t>(row.parts.size())).first->second;
      if (place == row.parts.size()) row.parts.push_back({subjects[id].text(), id});
    }
    ++row.parts[part_of[at] = place].messages;
  }
  std::vector<uint32_t> next;
  uint32_t listed = 0;
  for (Part& part : row.parts) {
    part.is_span = part.messages >= span_min;
    next.push_back(part.begin = listed);
    listed += part.is_span ? 2 : part.messages;
  }
  row.sequences.resize(listed);
  for (size_t at = 0; at < block.entries.size(); ++at) {
    if (block.entries[at].subject == 0) continue;
    const Part& part = row.parts[part_of[at]];
    uint32_t& into = next[part_of[at]];
    row.sequences[into] = block.entries[at].sequence;
    into = part.is_span ? part.begin + 1 : into + 1;
  }
  return row;
}

std::string BlockRow::Write() const {
  std::string text;
  const auto put = [&](std::initializer_list<uint64_t> numbers) {
    for (const uint64_t number : numbers) base::AppendUvarint(number, text);
  };
  put({written, live_bytes, static_cast<uint64_t>(saved_bytes), messages, summary_checksum,
       has_stubs ? 2 : uint64_t{packed}, cold.spacing, cold.with_headers, cold.live.runs.size()});
  uint32_t end = 0;
  for (const SequenceBitmap::Run& run : cold.live.runs) {
    put({run.begin - end, run.end - run.begin, run.bits});
    end = run.end;
  }
  put({cold.points.size()});
  ColdBlock::SeekPoint before;
  for (const ColdBlock::SeekPoint& point : cold.points) {
    put({point.sequence - before.sequence, point.offset - before.offset});
    before = point;
  }
  put({parts.size()});
  for (const Part& part : parts) {
    put({part.subject.size()});
    text += part.subject;
    put({part.messages << 1U | (part.is_span ? 1U : 0U)});
    uint32_t previous = 0;
    for (const uint32_t sequence : SequencesOf(part)) {
      put({sequence - previous});
      previous = sequence;
    }
  }
  if (deadline_ns != 0) put({static_cast<uint64_t>(deadline_ns)});
  return text;
}

std::optional<BlockRow> BlockRow::Read(std::string_view text, bool has_parts) {
  BlockRow row;
  if (!RowReader(text).Read(row, has_parts)) return std::nullopt;
  return row;
}

}  // namespace martlet::store
