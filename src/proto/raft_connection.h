// The bytes on a connection between the stream shards of two members. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace martlet::proto {

/// The dialer sends one byte that names the stream shard, and that begins neither a CONNECT nor
/// TLS. Then comes TLS, if the routes have it, and then records in both directions:
///
///   kind (1) | length (4, little endian) | body
enum class RaftRecord : uint8_t {
  kLogin = 1,      // the dialer's first: the offer that it has got
  kWelcome = 2,    // the answer
  kAfter = 3,      // before the first frame: the stamp of the last one that took a route
  kFrame = 4,      // with its stamp
  kPing = 5,       // it gets no answer
  kCongested = 6,  // the records of its receiver arrive slowly, and others wait behind them
};

inline constexpr unsigned kRaftShardsMax = 16;
inline constexpr size_t kRaftHeadBytes = 5;

constexpr char RaftPreamble(unsigned stream_shard) {
  return static_cast<char>(0xF0U + stream_shard);
}
/// Nothing: it is the first byte of something else.
constexpr std::optional<unsigned> StreamShardOfPreamble(char first) {
  const unsigned byte = static_cast<uint8_t>(first);
  return byte >= 0xF0U ? std::optional(byte - 0xF0U) : std::nullopt;
}

inline std::array<char, kRaftHeadBytes> RaftRecordHead(RaftRecord kind, size_t body_bytes) {
  std::array<char, kRaftHeadBytes> head = {static_cast<char>(kind)};
  for (size_t i = 1; i < head.size(); ++i) head[i] = static_cast<char>(body_bytes >> (8 * (i - 1)));
  return head;
}

/// Cuts the input into records. It copies only those that arrive in parts.
///
/// Bound: one record.
class RaftRecordReader {
 public:
  /// Before the login, so that a stranger makes the server keep nothing.
  static constexpr size_t kLoginBytesMax = 64;

  void set_body_bytes_max(size_t bytes) { body_bytes_max_ = bytes; }
  bool is_within_record() const { return !partial_.empty(); }
  /// What it has of an incomplete record.
  std::string_view partial() const { return partial_; }
  size_t buffer_bytes() const { return partial_.capacity(); }
  void Shrink() {
    if (partial_.empty()) std::string().swap(partial_);
  }

  /// Calls `take(kind, body)` for each whole record, until that returns false. Returns false then,
  /// and for an unknown kind or a body above the limit; it must not be called again.
  template <class Take>
  bool Read(std::string_view bytes, Take&& take) {
    while (!bytes.empty()) {
      const bool is_whole =
          partial_.empty() && bytes.size() >= kRaftHeadBytes && bytes.size() >= SizeOf(bytes);
      if (!is_whole) Fill(kRaftHeadBytes, bytes);
      const std::string_view head = is_whole ? bytes : partial_;
      if (head.size() < kRaftHeadBytes) return true;
      const auto kind = static_cast<RaftRecord>(head.front());
      const size_t size = SizeOf(head);
      if (kind < RaftRecord::kLogin || kind > RaftRecord::kCongested ||
          size - kRaftHeadBytes > body_bytes_max_) {
        return false;
      }
      if (!is_whole && !Fill(size, bytes)) return true;
      const std::string_view record = is_whole ? bytes.substr(0, size) : partial_;
      if (is_whole) bytes.remove_prefix(size);
      if (!take(kind, record.substr(kRaftHeadBytes))) return false;
      partial_.clear();
    }
    return true;
  }

 private:
  static size_t SizeOf(std::string_view head) {
    size_t bytes = 0;
    for (size_t i = kRaftHeadBytes - 1; i > 0; --i)
      bytes = bytes << 8U | static_cast<uint8_t>(head[i]);
    return kRaftHeadBytes + bytes;
  }
  // Returns whether the buffer has so many bytes.
  bool Fill(size_t size, std::string_view& bytes) {
    if (size > partial_.capacity()) partial_.reserve(size);
    const size_t taken = std::min(size - std::min(size, partial_.size()), bytes.size());
    partial_.append(bytes.substr(0, taken));
    bytes.remove_prefix(taken);
    return partial_.size() >= size;
  }

  std::string partial_;
  size_t body_bytes_max_ = kLoginBytesMax;
};

/// A member sends it in the place of a frame, on a route that has logged in. Whoever shows it on a
/// new connection is that route's other end.
struct RaftOffer {
  static constexpr char kTag = '\xFF';  // a frame begins with its version
  static constexpr size_t kBytes = 1 + 8 + 16;

  static bool Is(std::string_view frame) { return frame.starts_with(kTag); }
  /// The store that has sent it. REQUIRES: it has kBytes.
  static uint64_t StoreOf(std::string_view offer) {
    uint64_t store = 0;
    for (size_t i = 8; i > 0; --i) store = store << 8U | static_cast<uint8_t>(offer[i]);
    return store;
  }
  static std::string Make(uint64_t store, const std::array<uint64_t, 2>& secret) {
    std::string offer(1, kTag);
    for (const uint64_t word : {store, secret[0], secret[1]}) {
      for (unsigned shift = 0; shift < 64; shift += 8) offer += static_cast<char>(word >> shift);
    }
    return offer;
  }
};

}  // namespace martlet::proto
