// A bounded ring that carries records from one thread to another.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

namespace martlet::base {

/// Single producer, single consumer; records are byte strings, each contiguous in memory.
///
/// Who writes: the producer the bytes and `tail_`; the consumer `head_`.
/// Who reads:  the consumer the bytes up to `tail_`; the producer `head_`.
/// Orders:     Publish() stores the tail (seq_cst: it also takes part in the sleep handshake, see
///             delivery/interconnect.h) after the bytes; the consumer loads it before reading them.
///             Release() stores the head (release) after the bytes were read; the producer loads
///             it (acquire) before overwriting.
/// Bound:      capacity; Prepare() returns null when the record does not fit. Nothing is
///             overwritten.
/// Memory:     the producer starts over at the front of an empty ring, so a ring that is read in
///             time uses little more than kRestartBytes, which stay in the caches.
///
///   head_ ... tail_ ... write_        one record: | size : 8 | bytes, padded to 8 |
///     consumed   published  private   a size of kSkip: go on at the start of the memory
class ByteRing {
 public:
  /// `capacity` is a power of two.
  explicit ByteRing(size_t capacity)
      : capacity_(capacity),
        owned_(std::make_unique_for_overwrite<char[]>(capacity)),
        memory_(owned_.get()) {}
  /// The same in borrowed memory, which is aligned to 8 bytes.
  explicit ByteRing(std::span<char> memory) : capacity_(memory.size()), memory_(memory.data()) {}
  ByteRing(const ByteRing&) = delete;
  ByteRing& operator=(const ByteRing&) = delete;

  /// The largest record that always fits into an empty ring.
  size_t record_bytes_max() const { return capacity_ / 2 - kHeader; }

  /// Published and not yet released. Any thread may ask.
  uint64_t used_bytes() const {
    const uint64_t head =
        std::max(head_.load(std::memory_order_acquire), restart_.load(std::memory_order_relaxed));
    return std::max(tail_.load(std::memory_order_relaxed), head) - head;
  }

  // Producer.

  /// Returns room for a record, or null when the ring is too full. Commit() adds it to the ring.
  char* Prepare(size_t bytes) {
    if (write_ == published_ && (write_ & (capacity_ - 1)) >= kRestartBytes) RestartIfEmpty();
    const size_t need = kHeader + Padded(bytes);
    const size_t offset = write_ & (capacity_ - 1);
    const size_t until_end = capacity_ - offset;
    const size_t skip = need <= until_end ? 0 : until_end;
    if (!HasRoom(skip + need)) return nullptr;
    if (skip != 0) {
      SizeAt(offset) = kSkip;
      write_ += skip;
    }
    SizeAt(write_ & (capacity_ - 1)) = bytes;
    prepared_ = need;
    return memory_ + (write_ & (capacity_ - 1)) + kHeader;
  }
  void Commit() { write_ += prepared_; }

  /// Makes committed records visible to the consumer. Returns whether there were any.
  /// With a weaker order than seq_cst the caller adds a fence for the sleep handshake.
  bool Publish(std::memory_order order = std::memory_order_seq_cst) {
    if (write_ == published_) return false;
    published_ = write_;
    tail_.store(write_, order);
    return true;
  }

  // Consumer.

  /// Where the records end that are published now. The producer may go on behind it.
  uint64_t End() const { return tail_.load(std::memory_order_seq_cst); }
  bool IsBefore(uint64_t end) const { return read_ < end; }

  /// Returns the next record, or an empty span with null data.
  std::span<const char> Front() {
    for (;;) {
      if (read_ == known_tail_) {
        known_tail_ = tail_.load(std::memory_order_acquire);
        if (read_ == known_tail_) return {};
        read_ = std::max(read_, restart_.load(std::memory_order_relaxed));
      }
      const size_t offset = read_ & (capacity_ - 1);
      const uint64_t size = SizeAt(offset);
      if (size != kSkip) return {memory_ + offset + kHeader, size};
      read_ += capacity_ - offset;
    }
  }
  void Pop(std::span<const char> front) { read_ += kHeader + Padded(front.size()); }
  /// Returns the consumed space to the producer.
  void Release() { head_.store(read_, std::memory_order_release); }
  /// Part of the sleep handshake: whether there are published records that were not consumed.
  bool HasWork() const { return tail_.load(std::memory_order_seq_cst) != read_; }

 private:
  static constexpr size_t kHeader = 8;
  static constexpr size_t kRestartBytes = 8192;
  static constexpr uint64_t kSkip = UINT64_MAX;

  static size_t Padded(size_t bytes) { return (bytes + 7) & ~size_t{7}; }
  uint64_t& SizeAt(size_t offset) { return *reinterpret_cast<uint64_t*>(memory_ + offset); }
  bool HasRoom(size_t bytes) {
    if (write_ + bytes - known_head_ <= capacity_) return true;
    known_head_ = std::max(known_head_, head_.load(std::memory_order_acquire));
    return write_ + bytes - known_head_ <= capacity_;
  }
  // The next tail publishes the restart. There is no further one before the consumer has passed it.
  void RestartIfEmpty() {
    if (head_.load(std::memory_order_acquire) != write_) return;
    known_head_ = published_ = write_ = (write_ | (capacity_ - 1)) + 1;
    restart_.store(write_, std::memory_order_relaxed);
  }

  const size_t capacity_;
  const std::unique_ptr<char[]> owned_;  // null: the memory is borrowed
  char* const memory_;

  alignas(128) std::atomic<uint64_t> tail_{0};
  std::atomic<uint64_t> restart_{0};  // the consumer skips what lies before it
  // Producer's own.
  alignas(128) uint64_t write_ = 0;
  uint64_t published_ = 0;
  uint64_t known_head_ = 0;
  size_t prepared_ = 0;

  alignas(128) std::atomic<uint64_t> head_{0};
  // Consumer's own.
  alignas(128) uint64_t read_ = 0;
  uint64_t known_tail_ = 0;
};

}  // namespace martlet::base
