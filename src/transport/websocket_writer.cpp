#include "transport/websocket_writer.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include <openssl/rand.h>

#include "base/check.h"
#include "transport/deflate.h"

namespace martlet::transport {
namespace {

constexpr uint8_t kFinal = 0x80;
constexpr uint8_t kPacked = 0x40;
// Less than this is not worth compressing.
constexpr size_t kPackedBytesMin = 65;

// nats-server refuses a message that unpacks to more than its max_payload, even if that holds many
// small payloads. Few are set lower than this.
constexpr size_t kLinkMessageBytesMax = size_t{16} << 10U;

// One frame after the other: a header, and then its payload in any number of pieces.
class FrameOutput {
 public:
  FrameOutput(bool masks, WebsocketWriter::Sink wire) : masks_(masks), wire_(wire) {}

  void Begin(uint8_t flags, WebsocketOpcode opcode, uint64_t bytes) {
    std::array<char, 14> header;
    size_t size = 0;
    const auto put = [&](uint64_t byte) { header[size++] = static_cast<char>(byte & 0xffU); };
    put(flags | static_cast<uint8_t>(opcode));
    const int length_bytes = bytes < 126 ? 0 : bytes <= UINT16_MAX ? 2 : 8;
    put((length_bytes == 0 ? bytes : length_bytes == 2 ? 126 : 127) | (masks_ ? 0x80U : 0U));
    for (int i = length_bytes - 1; i >= 0; --i) put(bytes >> (8 * static_cast<unsigned>(i)));
    if (masks_) {
      CHECK(::RAND_bytes(key_.data(), static_cast<int>(key_.size())) == 1);
      for (const unsigned char byte : key_) put(byte);
    }
    wire_({header.data(), size});
  }

  void Append(std::string_view payload) { masks_ ? AppendMasked(payload) : wire_(payload); }

 private:
  void AppendMasked(std::string_view payload) {
    std::array<char, 16384> buffer;
    while (!payload.empty()) {
      const size_t count = std::min(payload.size(), buffer.size());
      const auto key = key_;  // a copy that the output cannot alias, so that the loop becomes wide
      size_t i = 0;
      for (; i + 4 <= count; i += 4) {
        for (size_t j = 0; j < 4; ++j) buffer[i + j] = static_cast<char>(payload[i + j] ^ key[j]);
      }
      for (; i < count; ++i) buffer[i] = static_cast<char>(payload[i] ^ key[i % 4]);
      std::rotate(key_.begin(), key_.begin() + count % 4, key_.end());
      wire_({buffer.data(), count});
      payload.remove_prefix(count);
    }
  }

  const bool masks_;
  const WebsocketWriter::Sink wire_;
  std::array<unsigned char, 4> key_{};  // turned so that it begins with the byte that is due
};

std::string_view ViewOf(const iovec& part) {
  return {static_cast<const char*>(part.iov_base), part.iov_len};
}

}  // namespace

void WebsocketWriter::WriteMessage(std::span<const iovec> parts, Sink wire) const {
  size_t left = 0;
  for (const iovec& part : parts) left += part.iov_len;
  if (terms_.compressed && left >= kPackedBytesMin) {
    std::string message;
    message.reserve(left);
    for (const iovec& part : parts) message += ViewOf(part);
    return WriteCompressed(message, wire);
  }
  FrameOutput frame(terms_.masks, wire);
  const size_t frame_bytes_max = terms_.frame_bytes_max == 0 ? left : terms_.frame_bytes_max;
  size_t frame_left = 0;
  for (const iovec& part : parts) {
    for (std::string_view rest = ViewOf(part); !rest.empty();) {
      if (frame_left == 0) {
        frame_left = std::min(left, frame_bytes_max);
        frame.Begin(kFinal, WebsocketOpcode::kBinary, frame_left);
      }
      const std::string_view piece = rest.substr(0, frame_left);
      frame.Append(piece);
      rest.remove_prefix(piece.size());
      frame_left -= piece.size();
      left -= piece.size();
    }
  }
}

void WebsocketWriter::WriteCompressed(std::string_view bytes, Sink wire) const {
  std::string packed;
  while (!bytes.empty()) {
    const std::string_view message = terms_.is_link ? bytes.substr(0, kLinkMessageBytesMax) : bytes;
    bytes.remove_prefix(message.size());
    packed.clear();
    Deflater::ThisThreads().Compress(message, packed);
    WritePacked(packed, wire);
  }
}

// One message: only its frames can be small.
void WebsocketWriter::WritePacked(std::string_view packed, Sink wire) const {
  const bool whole = terms_.frame_bytes_max == 0 || !terms_.fragments;
  const size_t frame_bytes_max = whole ? packed.size() : terms_.frame_bytes_max;
  uint8_t flags = kPacked;
  WebsocketOpcode opcode = WebsocketOpcode::kBinary;
  FrameOutput frame(terms_.masks, wire);
  do {
    const std::string_view piece = packed.substr(0, frame_bytes_max);
    packed.remove_prefix(piece.size());
    frame.Begin(packed.empty() ? flags | kFinal : flags, opcode, piece.size());
    frame.Append(piece);
    flags = 0;
    opcode = WebsocketOpcode::kContinuation;
  } while (!packed.empty());
}

void WebsocketWriter::WriteControl(WebsocketOpcode opcode, std::string_view payload,
                                   Sink wire) const {
  FrameOutput frame(terms_.masks, wire);
  frame.Begin(kFinal, opcode, payload.size());
  if (!payload.empty()) frame.Append(payload);
}

void WebsocketWriter::WriteClose(uint16_t code, std::string_view text, Sink wire) const {
  constexpr size_t kTextBytesMax = 123;
  std::string payload = {static_cast<char>(code >> 8U), static_cast<char>(code & 0xffU)};
  payload += text.substr(0, text.size() > kTextBytesMax ? kTextBytesMax - 3 : text.size());
  if (text.size() > kTextBytesMax) payload += "...";
  WriteControl(WebsocketOpcode::kClose, payload, wire);
}

uint16_t CloseCodeOf(proto::CloseReason reason) {
  using proto::CloseReason;
  switch (reason) {
    case CloseReason::kClientClosed:
      return 1000;
    case CloseReason::kServerShutdown:
    case CloseReason::kStaleConnection:
      return 1001;
    case CloseReason::kParseError:
    case CloseReason::kProtocolViolation:
    case CloseReason::kBadClientProtocolVersion:
      return 1002;
    case CloseReason::kAuthenticationTimeout:
    case CloseReason::kAuthenticationFailure:
    case CloseReason::kMissingAccount:
    case CloseReason::kMaximumConnectionsExceeded:
    case CloseReason::kMaximumAccountConnectionsExceeded:
    case CloseReason::kMaximumControlLineExceeded:
      return 1008;
    case CloseReason::kMaximumMessagePayloadExceeded:
      return 1009;
    case CloseReason::kReadError:
    case CloseReason::kWriteError:
    case CloseReason::kSlowConsumerPendingBytes:
    case CloseReason::kSlowConsumerWriteDeadline:
    case CloseReason::kTlsHandshakeFailure:
      return 0;
    default:
      return 1011;
  }
}

}  // namespace martlet::transport
