#include "io/buffer_ring.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <sys/mman.h>

#include "base/check.h"

namespace martlet::io {

BufferRing::~BufferRing() {
  if (entries_ != nullptr) munmap(entries_, entries() * sizeof(io_uring_buf));
}

int BufferRing::Open(io_uring* ring, unsigned count, size_t bytes, HugePages huge) {
  CHECK(entries_ == nullptr);
  CHECK(std::has_single_bit(count));
  CHECK(count <= 8192);
  count_ = count;
  mean_bytes_ = bytes;
  wanted_ = std::min(count, kFirst);
  int result = buffers_.Open(entries(), bytes, huge);
  if (result < 0) return result;
  void* memory = mmap(nullptr, entries() * sizeof(io_uring_buf), PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return -ENOMEM;
  entries_ = static_cast<io_uring_buf_ring*>(memory);

  io_uring_buf_reg registration = {};
  registration.ring_addr = reinterpret_cast<uintptr_t>(entries_);
  registration.ring_entries = entries();
  registration.bgid = kGroup;
  result = io_uring_register_buf_ring(ring, &registration, 0);
  if (result < 0) return result;
  io_uring_buf_ring_init(entries_);
  Publish();
  return 0;
}

base::KeptMemory& BufferRing::TakeBack(uint16_t id, size_t filled_bytes) {
  DCHECK(lent_ > 0);
  --lent_;
  mean_bytes_ = (mean_bytes_ * 15 + filled_bytes) / 16;
  wanted_ = std::min(wanted_, limit());
  if (++taken_ == kNarrowAfter) {
    taken_ = 0;
    wanted_ = std::max(wanted_ / 2, std::min(count_, kFirst));
  }
  base::KeptMemory& memory = buffers_.memory(id);
  memory.Keep();
  return memory;
}

bool BufferRing::Widen() {
  taken_ = 0;
  if (wanted_ == limit() && published_ >= limit()) return false;
  // Several that find none at the same time want the same.
  if (wanted_ == published_) wanted_ = std::min(wanted_ * 2, limit());
  return true;
}

void BufferRing::Publish() {
  published_ = wanted_;
  int added = 0;
  for (; lent_ < wanted_ && buffers_.spare() > 0; ++lent_) {
    const uint16_t id = buffers_.Take();
    io_uring_buf_ring_add(entries_, buffers_.data(id), static_cast<unsigned>(buffers_.bytes()), id,
                          io_uring_buf_ring_mask(entries()), added++);
  }
  if (added != 0) io_uring_buf_ring_advance(entries_, added);
}

}  // namespace martlet::io
