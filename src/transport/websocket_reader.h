// Frames from the other end of a WebSocket connection.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

#include "handover/fields.h"
#include "transport/websocket_upgrade.h"

namespace martlet::transport {

enum class WebsocketOpcode : uint8_t {
  kContinuation = 0,
  kText = 1,
  kBinary = 2,
  kClose = 8,
  kPing = 9,
  kPong = 10,
};

/// Splits a byte stream into frames. Pure.
///
/// The payload of uncompressed frames is passed on as it arrives, so a frame of any length takes no
/// memory. A compressed message is collected first.
///
/// Bound:      eight times `payload_bytes_max` for a compressed message, and `payload_bytes_max`
///             for its content. A link sends many payloads in one message, so there the first bound
///             holds for both.
/// Invariants: the output does not depend on how the input is divided into chunks. After a fault,
///             Read() must not be called.
/// Source:     RFC 6455; docs/internals/spec/tls-and-websocket.md section 3.4.
class WebsocketReader {
 public:
  struct Fault {
    std::string text;
    uint16_t close_code = 1002;  // 0: ends without a close frame
  };
  /// Receives the payload of a control frame, at most 125 bytes.
  using Control = absl::FunctionRef<void(WebsocketOpcode opcode, std::string_view payload)>;
  using Sink = absl::FunctionRef<void(std::string_view bytes)>;

  WebsocketReader(const WebsocketTerms& terms, size_t payload_bytes_max)
      : terms_(terms), payload_bytes_max_(payload_bytes_max) {}

  std::optional<Fault> Read(std::string_view bytes, Sink plain, Control control);

  const WebsocketTerms& terms() const { return terms_; }
  size_t payload_bytes_max() const { return payload_bytes_max_; }
  /// Its place in the stream, with the incomplete message. REQUIRES: there was no fault.
  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// REQUIRES: it is new.
  [[gnu::cold]] void Import(handover::Reader& in);

 private:
  static constexpr size_t kHeaderBytesMax = 14;
  static constexpr size_t kControlBytesMax = 125;
  static constexpr size_t kPackedBytesMax = size_t{64} << 20U;

  struct Frame {
    WebsocketOpcode opcode = WebsocketOpcode::kBinary;
    bool final = false;
    uint64_t left = 0;  // payload bytes still expected
    std::array<char, 4> mask{};
    size_t mask_at = 0;
    bool is_control() const { return opcode >= WebsocketOpcode::kClose; }
  };

  size_t packed_bytes_max() const { return std::min(8 * payload_bytes_max_, kPackedBytesMax); }
  std::optional<Fault> ReadHeader(std::string_view& bytes);
  std::optional<Fault> CheckFlags(uint8_t first);
  std::optional<Fault> CheckData(WebsocketOpcode opcode, bool packed);
  void ReadPayload(std::string_view& bytes, Sink plain);
  void Unmask(std::string_view masked, char* out);
  std::optional<Fault> EndFrame(Sink plain, Control control);

  const WebsocketTerms terms_;
  const size_t payload_bytes_max_;
  std::array<char, kHeaderBytesMax> header_;
  size_t header_bytes_ = 0;
  bool in_payload_ = false;
  Frame frame_;
  bool in_message_ = false;  // more fragments must follow
  bool packed_ = false;      // ... of a compressed message
  std::string collected_;    // of a compressed message
  std::string control_;      // of a control frame
};

}  // namespace martlet::transport
