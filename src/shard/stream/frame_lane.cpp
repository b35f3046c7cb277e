#include "shard/stream/frame_lane.h"

namespace martlet::shard {

bool FrameLane::Push(uint64_t link, std::string_view head, std::string_view rest) {
  const size_t bytes = sizeof(Header) + head.size() + rest.size();
  base::ByteRing* ring = &small_;
  char* room = bytes <= small_.record_bytes_max() ? small_.Prepare(bytes) : nullptr;
  if (room == nullptr) {
    if (large() == nullptr)
      large_.store(new base::ByteRing(kLargeBytes), std::memory_order_seq_cst);
    ring = large();
    if (bytes <= ring->record_bytes_max()) room = ring->Prepare(bytes);
    if (room == nullptr) return false;
  }
  const Header header = {.number = pushed_++, .link = link};
  std::memcpy(room, &header, sizeof header);
  head.copy(room + sizeof header, head.size());
  rest.copy(room + sizeof header + head.size(), rest.size());
  ring->Commit();
  return true;
}

bool FrameLane::Publish() {
  if (pushed_ == published_.load(std::memory_order_relaxed)) return false;
  small_.Publish();
  if (base::ByteRing* const ring = large()) ring->Publish();
  published_.store(pushed_, std::memory_order_release);
  return true;
}

}  // namespace martlet::shard
