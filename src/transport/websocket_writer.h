// Frames to the other end of a WebSocket connection.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <sys/uio.h>

#include <absl/functional/function_ref.h>

#include "proto/close_reason.h"
#include "transport/websocket_reader.h"

namespace martlet::transport {

/// Writes frames as a connection's terms demand. Pure, except for the random keys of masks.
///
/// Source: RFC 6455; docs/internals/spec/tls-and-websocket.md sections 3.5 and 3.6.
class WebsocketWriter {
 public:
  using Sink = absl::FunctionRef<void(std::string_view bytes)>;

  explicit WebsocketWriter(const WebsocketTerms& terms) : terms_(terms) {}

  /// Writes the parts as one message, or as several where the client wants small frames.
  void WriteMessage(std::span<const iovec> parts, Sink wire) const;

  void WriteControl(WebsocketOpcode opcode, std::string_view payload, Sink wire) const;
  /// The status code and text of a close frame. Long texts are cut.
  void WriteClose(uint16_t code, std::string_view text, Sink wire) const;

 private:
  void WriteCompressed(std::string_view bytes, Sink wire) const;
  void WritePacked(std::string_view packed, Sink wire) const;

  const WebsocketTerms terms_;
};

/// The status code for the end of a connection. 0: it ends without a close frame.
uint16_t CloseCodeOf(proto::CloseReason reason);

}  // namespace martlet::transport
