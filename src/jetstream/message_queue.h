// Copies of the messages that wait for a turn, or for its end. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet::jetstream {

/// Memory that serves turn after turn and stream after stream, so that a message costs no
/// allocation and an idle stream no buffer.
class MessageBuffers {
 public:
  struct Buffer {
    std::unique_ptr<char[]> bytes;
    size_t capacity = 0;
  };

  /// Any size.
  Buffer Take() {
    if (spare_.empty()) return {};
    Buffer buffer = std::move(spare_.back());
    spare_.pop_back();
    bytes_ -= buffer.capacity;
    return buffer;
  }
  void Return(Buffer buffer) {
    constexpr size_t kBytesMax = size_t{8} << 20;
    if (bytes_ + buffer.capacity > kBytesMax) return;
    bytes_ += buffer.capacity;
    spare_.push_back(std::move(buffer));
  }

 private:
  std::vector<Buffer> spare_;
  size_t bytes_ = 0;
};

/// Each message is a `Head` and `kParts` texts. A long queue is a chain of buffers, so that it
/// grows without copying, and returns them while it is drained.
template <class Head, size_t kParts>
class MessageQueue {
 public:
  using Parts = std::array<std::string_view, kParts>;

  explicit MessageQueue(MessageBuffers& spare) : spare_(spare) {}

  bool empty() const { return bytes_ == 0; }
  size_t bytes() const { return bytes_; }

  void Add(const Head& head, const Parts& parts) {
    Item item = {head, {}};
    size_t bytes = sizeof item;
    for (size_t i = 0; i < kParts; ++i) {
      bytes += item.sizes[i] = static_cast<uint32_t>(parts[i].size());
    }
    if (last_.used + bytes > last_.buffer.capacity) Grow(bytes);
    char* at = last_.buffer.bytes.get() + std::exchange(last_.used, last_.used + bytes);
    bytes_ += bytes;
    std::memcpy(at, &item, sizeof item);
    at += sizeof item;
    for (const std::string_view part : parts) at = std::copy(part.begin(), part.end(), at);
  }

  /// Moves the messages into a queue of their own.
  MessageQueue TakeAll() {
    MessageQueue taken(spare_);
    taken.full_.swap(full_);
    taken.last_ = std::exchange(last_, {});
    taken.bytes_ = std::exchange(bytes_, 0);
    return taken;
  }

  /// Calls `visit(head, parts)` for each message, in order. Those that are added meanwhile wait for
  /// the next call.
  template <class Visit>
  void Drain(Visit&& visit) {
    if (empty()) return;
    MessageQueue taken = TakeAll();
    for (size_t number = 0; number <= taken.full_.size(); ++number) {
      Chunk& chunk = number < taken.full_.size() ? taken.full_[number] : taken.last_;
      const char* const end = chunk.buffer.bytes.get() + chunk.used;
      for (const char* at = chunk.buffer.bytes.get(); at < end;) {
        Item item;
        std::memcpy(&item, at, sizeof item);
        at += sizeof item;
        Parts parts;
        for (size_t i = 0; i < kParts; at += item.sizes[i++]) parts[i] = {at, item.sizes[i]};
        visit(item.head, parts);
      }
      spare_.Return(std::move(chunk.buffer));
    }
  }

 private:
  struct Item {
    Head head;
    std::array<uint32_t, kParts> sizes;
  };
  struct Chunk {
    MessageBuffers::Buffer buffer = {};
    size_t used = 0;
  };

  void Grow(size_t more) {
    constexpr size_t kLeastBytes = 512;
    constexpr size_t kChunkBytes = size_t{1} << 20;
    if (last_.used > 0 && last_.used + more > kChunkBytes)
      full_.push_back(std::exchange(last_, {}));
    if (last_.used == 0) last_.buffer = spare_.Take();
    if (last_.used + more <= last_.buffer.capacity) return;
    const size_t wanted =
        full_.empty() ? std::min(2 * last_.buffer.capacity, kChunkBytes) : kChunkBytes;
    const size_t capacity = std::max({last_.used + more, wanted, kLeastBytes});
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::copy_n(last_.buffer.bytes.get(), last_.used, larger.get());
    last_.buffer = {std::move(larger), capacity};
  }

  MessageBuffers& spare_;
  std::vector<Chunk> full_;
  Chunk last_;
  size_t bytes_ = 0;
};

}  // namespace martlet::jetstream
