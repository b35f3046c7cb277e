// Copies of the messages that wait for the end of a turn. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet::jetstream {

/// Each message is a `Head` and `kParts` texts. The memory serves turn after turn, so that a
/// message costs no allocation.
template <class Head, size_t kParts>
class MessageQueue {
 public:
  using Parts = std::array<std::string_view, kParts>;

  void Add(const Head& head, const Parts& parts) {
    Item& item = filling_.items.emplace_back(Item{head, {}});
    for (size_t i = 0; i < kParts; ++i) {
      item.sizes[i] = static_cast<uint32_t>(parts[i].size());
      if (!parts[i].empty()) filling_.text.append(parts[i]);
    }
  }

  /// Calls `visit(head, parts)` for each message, in order. Those that it adds wait for the next
  /// call.
  template <class Visit>
  void Drain(Visit&& visit) {
    constexpr size_t kKeptBytesMax = size_t{1} << 20;
    if (filling_.items.empty()) return;
    Buffer full = std::exchange(filling_, {});
    const char* at = full.text.data();
    for (const Item& item : full.items) {
      Parts parts;
      for (size_t i = 0; i < kParts; at += item.sizes[i++]) parts[i] = {at, item.sizes[i]};
      visit(item.head, parts);
    }
    if (!filling_.items.empty() || full.text.capacity() > kKeptBytesMax) return;
    full.items.clear();
    full.text.clear();
    filling_ = std::move(full);
  }

 private:
  struct Item {
    Head head;
    std::array<uint32_t, kParts> sizes;
  };
  struct Buffer {
    std::vector<Item> items;
    std::string text;
  };

  Buffer filling_;
};

}  // namespace martlet::jetstream
