#include "store/manifest.h"

#include <cstring>
#include <iterator>
#include <utility>
#include <vector>

#include "s2/crc32c.h"
#include "store/cipher.h"

namespace martlet::store {
namespace {

// Little endian. The row follows, sealed in an encrypted store.
struct RowHead {
  uint32_t checksum = 0;  // CRC-32C of all that follows it
  uint32_t bytes = 0;     // with this head
  uint64_t block = 0;
  uint64_t version = 0;
};
static_assert(sizeof(RowHead) == 24);

struct StoredRow {
  uint64_t version = 0;
  std::string_view bytes;
};

std::string SealContext(uint32_t seed, uint64_t block, uint64_t version) {
  return "row " + std::to_string(seed) + " " + std::to_string(block) + " " +
         std::to_string(version);
}

// The newest one of each block, up to the first damage, which stays in `text`.
std::map<uint64_t, StoredRow> SplitRows(std::string_view& text, uint32_t seed) {
  std::map<uint64_t, StoredRow> rows;
  for (RowHead head; text.size() >= sizeof head; text.remove_prefix(head.bytes)) {
    std::memcpy(&head, text.data(), sizeof head);
    const std::string_view bytes = text.substr(0, head.bytes);
    if (head.bytes < sizeof head || head.bytes > text.size() ||
        s2::ExtendCrc32c(seed, bytes.substr(sizeof head.checksum)) != head.checksum) {
      break;
    }
    rows[head.block] = {head.version, bytes};
  }
  return rows;
}

}  // namespace

std::string Manifest::Encode(uint64_t block, uint64_t version, std::string_view row) const {
  std::string text(sizeof(RowHead), '\0');
  text += row;
  if (Cipher* const cipher = files_.cipher())
    cipher->Seal(SealContext(files_.seed(), block, version), text, sizeof(RowHead));
  RowHead head = {.bytes = static_cast<uint32_t>(text.size()), .block = block, .version = version};
  std::memcpy(text.data(), &head, sizeof head);
  head.checksum =
      s2::ExtendCrc32c(files_.seed(), std::string_view(text).substr(sizeof head.checksum));
  std::memcpy(text.data(), &head, sizeof head);
  return text;
}

void Manifest::BeginLoad(const BlockFiles::Names& names) {
  for (const uint64_t name : names.segments) segments_[name].last_block = name;
}

std::string Manifest::Take(uint64_t block) {
  for (auto next = segments_.upper_bound(loaded_up_to_);
       next != segments_.end() && next->first <= block;
       next = segments_.upper_bound(loaded_up_to_)) {
    loaded_up_to_ = next->first;
    (void)Clean(next, loaded_);
  }
  loaded_up_to_ = block;
  loaded_.erase(loaded_.begin(), loaded_.lower_bound(block));
  const auto found = loaded_.extract(block);
  return found ? std::move(found.mapped()) : std::string();
}

Manifest::Segments::iterator Manifest::SegmentOf(uint64_t block) {
  const auto behind = segments_.upper_bound(block);
  return behind == segments_.begin() ? segments_.end() : std::prev(behind);
}

bool Manifest::Clean(Segments::iterator segment, Rows& rows, uint64_t erased) {
  const uint64_t name = segment->first;
  std::string text;
  if (!files_.LoadSegment(name, text)) text.clear();
  std::string_view damaged = text;
  const std::map<uint64_t, StoredRow> stored = SplitRows(damaged, files_.seed());
  std::vector<uint64_t> blocks;
  for (const auto& [block, row] : stored) {
    if (block != erased && SegmentOf(block) == segment) blocks.push_back(block);
  }
  const std::vector<uint64_t> versions = files_.Versions(blocks);
  std::string valid;
  size_t outdated = stored.size();
  for (size_t at = 0; at < blocks.size(); ++at) {
    const auto [version, bytes] = stored.at(blocks[at]);
    segment->second.last_block = std::max(segment->second.last_block, blocks[at]);
    if (version == 0 || version != versions[at]) continue;
    std::string row(bytes.substr(sizeof(RowHead)));
    if (Cipher* const cipher = files_.cipher();
        cipher != nullptr && !cipher->Open(SealContext(files_.seed(), blocks[at], version),
                                           bytes.substr(sizeof(RowHead)), row)) {
      continue;
    }
    valid += bytes;
    --outdated;
    rows[blocks[at]] = std::move(row);
  }
  // An outdated row may name a subject that an earlier release has erased.
  const bool stays = outdated == 0 && damaged.empty() && erased == 0 &&
                     text.size() <= std::max(valid.size() * 3 / 2, SegmentBytes());
  segment->second.valid_bytes = valid.size();
  segment->second.bytes = stays ? text.size() : valid.size();
  if (!valid.empty() && (stays || files_.WriteSegment(name, 0, valid, /*sync=*/erased != 0)))
    return true;
  segment->second.bytes = 0;
  if (!files_.RemoveSegment(name)) return false;
  segments_.erase(segment);
  return true;
}

void Manifest::Add(uint64_t block, std::string_view row) {
  const uint64_t version = files_.Versions({block}).front();
  if (version == 0) return;
  auto found = SegmentOf(block);
  if (found == segments_.end() ||
      (found->second.bytes >= SegmentBytes() && block > found->second.last_block)) {
    found = segments_.try_emplace(block).first;
  }
  Segment& segment = found->second;
  segment.last_block = std::max(segment.last_block, block);
  const std::string text = Encode(block, version, row);
  const bool is_written = files_.WriteSegment(found->first, segment.bytes, text, /*sync=*/false);
  segment.bytes += text.size();
  if (Rows rows; !is_written || segment.bytes > 2 * std::max(segment.valid_bytes, SegmentBytes()))
    (void)Clean(found, rows);
}

bool Manifest::Erase(uint64_t block, uint64_t end) {
  Rows rows;
  for (auto at = segments_.upper_bound(block); at != segments_.end() && at->first < end;) {
    if (!Clean(at++, rows, block)) return false;
  }
  const auto segment = SegmentOf(block);
  return segment == segments_.end() || Clean(segment, rows, block);
}

void Manifest::DropUnused(const LogBlocks& blocks) {
  for (auto at = segments_.begin(); at != segments_.end();) {
    const uint64_t next = blocks.Next(at->first);
    const bool is_used = next != 0 && blocks[blocks.BlockOf(next)].first <= at->second.last_block;
    at = !is_used && files_.RemoveSegment(at->first) ? segments_.erase(at) : std::next(at);
  }
}

void Manifest::DropBetween(uint64_t first, uint64_t end) {
  for (auto at = segments_.lower_bound(first);
       at != segments_.end() && at->second.last_block < end;)
    at = files_.RemoveSegment(at->first) ? segments_.erase(at) : std::next(at);
}

}  // namespace martlet::store
