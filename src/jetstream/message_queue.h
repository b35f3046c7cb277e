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

/// Each message is a `Head` and `kParts` texts.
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
    if (bytes_ + bytes > buffer_.capacity) Grow(bytes_ + bytes);
    char* at = buffer_.bytes.get() + std::exchange(bytes_, bytes_ + bytes);
    std::memcpy(at, &item, sizeof item);
    at += sizeof item;
    for (const std::string_view part : parts) at = std::copy(part.begin(), part.end(), at);
  }

  /// Moves the messages into a queue of their own.
  MessageQueue TakeAll() {
    MessageQueue taken(spare_);
    taken.buffer_ = std::exchange(buffer_, {});
    taken.bytes_ = std::exchange(bytes_, 0);
    return taken;
  }

  /// Calls `visit(head, parts)` for each message, in order. Those that are added meanwhile wait for
  /// the next call.
  template <class Visit>
  void Drain(Visit&& visit) {
    if (empty()) return;
    MessageBuffers::Buffer full = std::exchange(buffer_, {});
    const char* const end = full.bytes.get() + std::exchange(bytes_, 0);
    for (const char* at = full.bytes.get(); at < end;) {
      Item item;
      std::memcpy(&item, at, sizeof item);
      at += sizeof item;
      Parts parts;
      for (size_t i = 0; i < kParts; at += item.sizes[i++]) parts[i] = {at, item.sizes[i]};
      visit(item.head, parts);
    }
    spare_.Return(std::move(full));
  }

 private:
  struct Item {
    Head head;
    std::array<uint32_t, kParts> sizes;
  };

  void Grow(size_t bytes) {
    constexpr size_t kLeastBytes = 512;
    if (empty()) buffer_ = spare_.Take();
    if (bytes <= buffer_.capacity) return;
    const size_t capacity = std::max({bytes, 2 * buffer_.capacity, kLeastBytes});
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::copy_n(buffer_.bytes.get(), bytes_, larger.get());
    buffer_ = {std::move(larger), capacity};
  }

  MessageBuffers& spare_;
  MessageBuffers::Buffer buffer_;
  size_t bytes_ = 0;
};

}  // namespace martlet::jetstream
