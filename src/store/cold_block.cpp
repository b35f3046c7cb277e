#include "store/cold_block.h"

#include <algorithm>
#include <cstring>

#include "store/record.h"

namespace martlet::store {

std::string_view ColdBlock::Read(BlockFiles& files, uint64_t block, uint64_t end,
                                 uint32_t sequence) const {
  const auto behind = std::ranges::upper_bound(points, sequence, {}, &SeekPoint::sequence);
  if (behind == points.begin()) return {};
  const SeekPoint point = behind[-1];
  const uint64_t begin =
      recent.sequence <= sequence ? std::max(point.offset, recent.offset) : point.offset;
  const uint64_t window_end = std::min(end, uint64_t{point.offset} + spacing + sizeof(RecordHead));
  if (begin >= window_end) return {};
  const std::string_view window = files.Read(block, begin, window_end - begin);
  uint64_t offset = 0;
  size_t bytes = 0;
  RecordHead head;
  for (size_t at = 0; at + sizeof head <= window.size(); at += head.bytes) {
    std::memcpy(&head, window.data() + at, sizeof head);
    if (head.bytes < sizeof head || begin + at + head.bytes > end) break;
    if (head.subject_bytes == 0 && static_cast<Mark>(head.header_bytes) != Mark::kFrame) continue;
    if (head.sequence > block + sequence) break;
    offset = begin + at;
    bytes = head.bytes;
    if (head.sequence == block + sequence) break;
  }
  if (bytes == 0) return {};
  recent = {sequence, static_cast<uint32_t>(offset)};
  const std::string_view record = files.Read(block, offset, bytes);
  return record.substr(0, CheckRecord(record, files.seed()));
}

}  // namespace martlet::store
