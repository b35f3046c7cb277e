// The contents of payloads, which let a receiver detect changed messages.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace martlet::load {

/// The identity of a message in its payload.
struct Head {
  uint32_t stream = 0;      // identifies publisher and subject, see Streams
  uint64_t sequence = 0;    // from 0, within its stream
  int64_t intended_ns = 0;  // when it was due, since the start of the run; 0: unknown
};

/// Copies `text` to `at` and returns the end of the copy.
inline char* Copy(char* at, std::string_view text) {
  std::memcpy(at, text.data(), text.size());
  return at + text.size();
}

/// Writes and checks payloads of one size. They depend only on seed, size and head.
///
///   0      4        8          16            24
///   | hash | stream | sequence | intended ns | filler ... |     little endian
///
/// The hash covers head, size and seed. The filler is a part of a pattern, at an offset that
/// depends on the head, and is compared byte by byte. Payloads below kHeadBytes are not checked,
/// and those below kTimedBytes have no due time.
///
/// Thread:     any; it never changes.
class Contents {
 public:
  static constexpr size_t kHeadBytes = 16;
  static constexpr size_t kTimedBytes = 24;
  /// The number of bytes after the payload that Write() may overwrite.
  static constexpr size_t kSlackBytes = 8;

  Contents(uint64_t seed, size_t size_bytes);

  size_t size() const { return size_; }
  bool checked() const { return size_ >= kHeadBytes; }
  bool timed() const { return size_ >= kTimedBytes; }

  /// Writes the payload for `head` to `out`, which has size() bytes, and returns its end.
  char* Write(const Head& head, char* out) const {
    if (!checked()) [[unlikely]] {
      return WriteSmall(out);
    }
    return WriteShorter(head, size_, out);
  }

  /// The same with only the first `bytes` of the payload: size(), or at least kTimedBytes.
  char* WriteShorter(const Head& head, size_t bytes, char* out) const {
    const uint32_t hash = HashOf(head);
    std::memcpy(out, &hash, 4);
    std::memcpy(out + 4, &head.stream, 4);
    std::memcpy(out + 8, &head.sequence, 8);
    std::memcpy(out + 16, &head.intended_ns, 8);  // overwritten by the filler if it does not fit
    if (bytes > head_) std::memcpy(out + head_, FillerOf(head), bytes - head_);
    return out + bytes;
  }

  /// Fills `head` from `payload`. Returns false if the payload differs from what Write() creates
  /// for that head.
  bool Read(std::string_view payload, Head& head) const {
    if (payload.size() != size_) return false;
    return !checked() || ReadShorter(payload, head);
  }

  /// The same for WriteShorter(). The caller checks the size. REQUIRES: checked().
  bool ReadShorter(std::string_view payload, Head& head) const {
    if (payload.size() < head_ || payload.size() > size_) return false;
    uint32_t hash = 0;
    std::memcpy(&hash, payload.data(), 4);
    std::memcpy(&head.stream, payload.data() + 4, 4);
    std::memcpy(&head.sequence, payload.data() + 8, 8);
    head.intended_ns = 0;
    if (timed()) std::memcpy(&head.intended_ns, payload.data() + 16, 8);
    if (hash != HashOf(head)) return false;
    return payload.size() == head_ ||
           std::memcmp(payload.data() + head_, FillerOf(head), payload.size() - head_) == 0;
  }

 private:
  static constexpr size_t kPatternBytes = 4096;

  uint32_t HashOf(const Head& head) const {
    uint64_t hash = salt_ ^ (head.sequence * 0x9e3779b97f4a7c15ULL);
    hash ^= uint64_t{head.stream} << 32 | head.stream;
    hash ^= static_cast<uint64_t>(timed() ? head.intended_ns : 0) * 0xd6e8feb86659fd93ULL;
    hash = (hash ^ (hash >> 32)) * 0xbf58476d1ce4e5b9ULL;
    return static_cast<uint32_t>(hash >> 32) ^ static_cast<uint32_t>(hash);
  }
  const char* FillerOf(const Head& head) const {
    return pattern_.data() + ((head.sequence * 8 + head.stream * uint64_t{40}) % kPatternBytes);
  }
  char* WriteSmall(char* out) const;

  size_t size_;
  size_t head_;  // bytes before the filler
  uint64_t salt_;
  std::string pattern_;
};

}  // namespace martlet::load
