// Finds the packets in the bytes of a connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "mqtt/packet.h"

namespace martlet::mqtt {

/// Packets that lie whole in a chunk are returned in place; others are put together.
///
/// Memory: the part of one packet that has arrived. A packet above the limit is refused as soon as
///         its length is known.
class PacketReader {
 public:
  enum class Result : uint8_t { kPacket, kNeedMore, kMalformed, kTooLarge };

  /// The chunk is borrowed until Save(). REQUIRES: the last one was used up or taken.
  void Push(std::string_view chunk) { rest_ = chunk; }
  /// `packet` is valid until the next call of Next() or Save(). `bytes_max` includes its header.
  Result Next(size_t bytes_max, Packet& packet);
  /// Whether TakeRun() would take one.
  bool IsRunAhead(const Packet& like, size_t prefix) const {
    return rest_.size() >= like.bytes.size() && rest_.starts_with(like.bytes.substr(0, prefix));
  }
  /// Takes up to `most` packets that have the size of `like` and begin with its first `prefix`
  /// bytes. Returns them together.
  std::string_view TakeRun(const Packet& like, size_t prefix, size_t most);

  /// The first byte of the next packet; -1: it has not come.
  int Peek() const;
  /// What is left of the chunk.
  std::string_view TakeRest() { return std::exchange(rest_, {}); }
  /// The chunk is no longer valid.
  void Save();
  /// The beginning of a packet from earlier chunks.
  std::string_view unfinished() const { return is_returned_ ? std::string_view() : held_; }

 private:
  Result Assemble(size_t bytes_max, Packet& packet);
  void DropReturned();

  std::string_view rest_;
  std::string held_;
  bool is_returned_ = false;  // `held_` is the last packet
};

}  // namespace martlet::mqtt
