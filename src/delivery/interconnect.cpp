#include "delivery/interconnect.h"

#include "delivery/shard_messages.h"

namespace martlet::delivery {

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

bool Interconnect::HasWork(unsigned member) const {
  for (unsigned from = 0; from < members_; ++from) {
    if (from != member && rings_[from * members_ + member]->HasWork()) return true;
  }
  return false;
}

}  // namespace martlet::delivery
