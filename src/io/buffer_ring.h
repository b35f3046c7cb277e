// Receive buffers lent to the kernel, which picks one when data arrives.
#pragma once

#include <cstddef>
#include <cstdint>

#include "io/receive_buffers.h"
#include "io/uring_compat.h"

namespace martlet::io {

/// The ring through which the kernel takes buffers.
///
///        last keeper                Publish()                 data arrives
///   us ---- Release() ----> spare -------- tail ----> free ----> in a completion ----> us
///
/// The kernel uses buffers in rotation. The fewer it has, the sooner each is used again and the
/// more likely it is still in the processor's cache (this saves a fifth of the CPU time with 1,000
/// subjects in rotation). The kernel gets few at first, twice as many when a receive finds none, up
/// to `count`, and half as many when that has not happened for long. There are several times more
/// buffers, so that handlers can keep some. While receives are small the kernel also gets most of
/// those: each of hundreds of busy sockets needs one, and is armed twice more if it finds none.
///
/// Ownership:  owns the buffers and the entry ring. A buffer belongs to the kernel from Publish()
///             until the completion that names it, and then to those who keep it.
/// Thread:     its loop's.
/// Lifetime:   destroyed after the io_uring with which it is registered.
/// Source:     io_uring_register_buf_ring(3).
class BufferRing {
 public:
  static constexpr uint16_t kGroup = 0;
  /// Number of buffers for each one that the kernel can have.
  static constexpr unsigned kSpareFactor = 4;
  /// So many times `count` it can have while receives fill less than an eighth of a buffer.
  static constexpr unsigned kSmallFactor = 3;
  /// Number of buffers for the kernel at first, and of receives before it gets fewer.
  static constexpr unsigned kFirst = 4;
  static constexpr unsigned kNarrowAfter = 65536;

  BufferRing() = default;
  ~BufferRing();
  BufferRing(const BufferRing&) = delete;
  BufferRing& operator=(const BufferRing&) = delete;

  /// Maps buffers of `bytes` each, registers a ring for `count` (a power of two, at most 8192) and
  /// gives them to the kernel. Returns 0 or -errno. Called once.
  int Open(io_uring* ring, unsigned count, size_t bytes, HugePages huge = HugePages::kOff);

  ReceiveBuffers& buffers() { return buffers_; }
  size_t bytes() const { return buffers_.bytes(); }
  /// The maximum number of buffers for the kernel, unless receives are small.
  unsigned count() const { return count_; }
  /// The maximum at present.
  unsigned limit() const { return mean_bytes_ < bytes() / 8 ? count_ * kSmallFactor : count_; }

  /// Takes a buffer that the kernel has filled with so many bytes. The caller keeps it now.
  base::KeptMemory& TakeBack(uint16_t id, size_t filled_bytes);
  /// For a receive that found no buffer: gives the kernel more from the next Publish() on. Returns
  /// false if it has the maximum.
  bool Widen();
  /// Gives spare buffers to the kernel, with one store for all of them, because the kernel reads
  /// that cache line.
  void Publish();
  /// Returns the memory of empty buffers to the system: that of spare ones and, if `kernel_waits`,
  /// of those that the kernel has. The kernel allocates new pages when it fills them.
  /// `kernel_waits` means that all completions were handled, and that the kernel makes no new ones
  /// before this thread enters it.
  void Trim(bool kernel_waits) { kernel_waits ? buffers_.TrimUnkept() : buffers_.TrimSpare(); }

 private:
  unsigned entries() const { return count_ * kSpareFactor; }

  ReceiveBuffers buffers_;
  io_uring_buf_ring* entries_ = nullptr;
  unsigned count_ = 0;
  size_t mean_bytes_ = 0;   // of recent receives
  unsigned lent_ = 0;       // that the kernel has
  unsigned wanted_ = 0;     // by the kernel
  unsigned published_ = 0;  // the same at the last Publish()
  unsigned taken_ = 0;      // since published_ changed
};

}  // namespace martlet::io
