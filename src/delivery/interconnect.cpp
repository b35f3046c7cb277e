#include "delivery/interconnect.h"

#include <algorithm>
#include <bit>

#include "delivery/shard_messages.h"

namespace martlet::delivery {

// A large ring absorbs bursts; with many shards there are many rings. Any record must fit: its
// texts come from one control line, its payload is short or travels apart.
size_t RingBytes(unsigned shards, const Options& options) {
  const size_t usual = size_t{shards <= 8 ? 1024U : 256U} << 10;
  const auto line = static_cast<size_t>(options.max_control_line_bytes);
  return std::bit_ceil(std::max(usual, 4 * (line + MessageRecord::kInlineBytesMax)));
}

Interconnect::Interconnect(unsigned shards, size_t ring_bytes, HugePages huge_pages)
    : members_(shards + 1),
      done_(std::make_unique<Done[]>(size_t{members_} * members_)),
      flags_(std::make_unique<Flag[]>(shards + 1)),
      backlogs_(std::make_unique<Backlog[]>(shards)) {
  constexpr size_t kControlRingBytes = size_t{64} << 10;
  rings_.resize(size_t{members_} * members_);
  for (unsigned from = 0; from < members_; ++from) {
    // A sender touches its pages first, so they come from its own NUMA node.
    char* huge = nullptr;
    if (huge_pages != HugePages::kOff && from != control() && shards > 1) {
      huge = pages_.emplace_back((shards - 1) * ring_bytes, huge_pages).data();
    }
    for (unsigned to = 0; to < members_; ++to) {
      if (from == to) continue;
      const bool data = from != control() && to != control();
      std::unique_ptr<base::ByteRing>& path = rings_[from * members_ + to];
      if (data && huge != nullptr) {
        path = std::make_unique<base::ByteRing>(std::span(huge, ring_bytes));
        huge += ring_bytes;
      } else {
        path = std::make_unique<base::ByteRing>(data ? ring_bytes : kControlRingBytes);
      }
    }
  }
}

Interconnect::~Interconnect() {
  for (const auto& ring : rings_) {
    if (ring == nullptr) continue;
    for (auto record = ring->Front(); record.data() != nullptr; record = ring->Front()) {
      DiscardRecord(record);
      ring->Pop(record);
    }
  }
}

base::PoolPages Interconnect::pool() const {
  base::PoolPages sum;
  for (const base::Pages& pages : pages_) sum += pages.pool();
  return sum;
}

uint64_t Interconnect::waiting_bytes() const {
  uint64_t bytes = 0;
  for (unsigned shard = 0; shard < shards(); ++shard) bytes += backlogs_[shard].bytes.Get();
  // A payload may have been counted off before it was counted.
  return static_cast<int64_t>(bytes) < 0 ? 0 : bytes;
}

}  // namespace martlet::delivery
