// Carries frames of replication from one thread to another.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "base/byte_ring.h"

namespace martlet::shard {

/// A queue beside the rings of the interconnect, which a stream shard stops reading when its engine
/// is full: frames carry the acknowledgements that empty it.
///
/// A ring touches all of its memory in time. So frames take a small one while they fit, and the
/// large one is made for the first that does not. Their numbers keep them in order.
///
/// Threads: one producer and one consumer; see base::ByteRing.
/// Bound:   kLargeBytes and a little; beyond it Push() fails.
class FrameLane {
 public:
  static constexpr size_t kSmallBytes = size_t{256} << 10;
  static constexpr size_t kLargeBytes = size_t{16} << 20;

  FrameLane() = default;
  ~FrameLane() { delete large_.load(std::memory_order_relaxed); }
  FrameLane(const FrameLane&) = delete;
  FrameLane& operator=(const FrameLane&) = delete;

  // Producer.

  /// Adds `head` and `rest` as one frame. False: there is no room.
  bool Push(uint64_t link, std::string_view head, std::string_view rest);
  /// Makes the frames visible. Returns whether there were any; then the consumer may need a
  /// wake-up.
  bool Publish();

  // Consumer.

  bool HasWork() const {
    const base::ByteRing* const ring = large();
    return small_.HasWork() || (ring != nullptr && ring->HasWork());
  }
  /// Calls `take(link, frame)` for what is visible now. The bytes are valid until it returns.
  template <class Take>
  void Drain(Take&& take) {
    const uint64_t end = published_.load(std::memory_order_acquire);
    for (; taken_ < end; ++taken_) {
      base::ByteRing& ring = IsNext(small_.Front()) ? small_ : *large();
      const std::span<const char> record = ring.Front();
      take(HeaderOf(record).link,
           std::string_view(record.data(), record.size()).substr(sizeof(Header)));
      ring.Pop(record);
      ring.Release();
    }
  }

 private:
  struct Header {
    uint64_t number;
    uint64_t link;
  };

  static Header HeaderOf(std::span<const char> record) {
    Header header;
    std::memcpy(&header, record.data(), sizeof header);
    return header;
  }
  bool IsNext(std::span<const char> record) const {
    return record.data() != nullptr && HeaderOf(record).number == taken_;
  }
  // Sequentially consistent, as a part of the sleep handshake: see Interconnect.
  base::ByteRing* large() const { return large_.load(std::memory_order_seq_cst); }

  base::ByteRing small_{kSmallBytes};
  std::atomic<base::ByteRing*> large_{nullptr};  // owned; written once, by the producer
  uint64_t pushed_ = 0;                          // the producer's
  // Stored (release) after both rings have published that many; Drain() loads it (acquire).
  std::atomic<uint64_t> published_{0};
  alignas(128) uint64_t taken_ = 0;  // the consumer's
};

/// Between a stream shard and one shard with routes.
struct FrameLanes {
  FrameLane outbound;
  FrameLane inbound;  // an empty frame says that the route had no room for one
};

}  // namespace martlet::shard
