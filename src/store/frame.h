// Messages that are compressed or encrypted together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "s2/writer.h"
#include "store/cipher.h"
#include "store/record.h"

namespace martlet::store {

/// A frame with several messages has at most this many bytes before compression. Reading one
/// message decodes its whole frame, and damage costs all of it.
inline constexpr size_t kFrameBytes = size_t{16} << 10;
/// A frame exceeds the plain record of its only message, or else kFrameBytes, by at most this.
inline constexpr size_t kFrameOverheadMax = 64;

/// Appends an encrypted frame with one message.
void AppendSealed(const StoredMessage& message, uint32_t seed, Cipher& cipher, std::string& out);

/// Collects messages with rising sequences into compressed frames. All are stubs, or none.
class FramePacker {
 public:
  /// With a `cipher`, which is borrowed, the frames are encrypted as well.
  FramePacker(uint32_t seed, Cipher* cipher) : seed_(seed), cipher_(cipher) {}

  /// Copies the message, after a Flush() if the frame is full. So its frame will begin at the size
  /// that `out` has afterwards.
  void Add(const StoredMessage& message, std::string& out);
  /// Appends the frame, unless it is empty.
  void Flush(std::string& out);
  /// Flush() for a whole block of so many messages, which begins with room for a mark.
  void FinishBlock(size_t messages, std::string& out);

 private:
  const uint32_t seed_;
  Cipher* const cipher_;
  s2::Writer writer_;
  std::string content_;
  StoredMessage first_;  // without its texts
  StoredMessage last_;   // the same
};

/// The messages of one frame, decoded.
class Frame {
 public:
  enum class Result : uint8_t {
    kRead,
    kMalformed,
    kLocked,  // it is encrypted, and not with this key
  };

  Frame() = default;
  Frame(const Frame&) = delete;
  Frame& operator=(const Frame&) = delete;

  /// `record` is intact and has Mark::kFrame; it is not borrowed. `cipher` may be null. After a
  /// failure there are no messages.
  Result Read(std::string_view record, uint32_t seed, Cipher* cipher);
  /// By sequence. Their views are valid until the next Read().
  const std::vector<StoredMessage>& messages() const { return messages_; }
  /// Null if it has no such message.
  const StoredMessage* Find(uint64_t sequence) const;
  size_t buffer_bytes() const {
    return content_.capacity() + opened_.capacity() + messages_.capacity() * sizeof(StoredMessage);
  }

  /// Properties of such a record that need no key.
  static bool IsSealed(std::string_view record);
  static bool IsPacked(std::string_view record);

 private:
  bool Decompress(std::string_view compressed);
  bool Parse(StoredMessage message, bool has_stubs);

  std::string opened_;  // decrypted and still compressed
  std::string content_;
  std::vector<StoredMessage> messages_;
};

}  // namespace martlet::store
