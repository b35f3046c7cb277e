// Frames to a WebSocket client.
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

/// Writes frames as a connection's terms demand. Pure.
///
/// Source: RFC 6455; docs/internals/spec/tls-and-websocket.md sections 3.5 and 3.6.
class WebsocketWriter {
 public:
  using Sink = absl::FunctionRef<void(std::string_view bytes)>;

  explicit WebsocketWriter(const WebsocketTerms& terms) : terms_(terms) {}

  /// Writes the parts as one message, or as several where the client wants small frames.
  void WriteMessage(std::span<const iovec> parts, Sink wire) const;

  static void WriteControl(WebsocketOpcode opcode, std::string_view payload, Sink wire);
  /// The status code and text of a close frame. Long texts are cut.
  static void WriteClose(uint16_t code, std::string_view text, Sink wire);

 private:
  void WritePacked(std::string_view packed, Sink wire) const;

  const WebsocketTerms terms_;
};

/// The status code for the end of a connection. 0: it ends without a close frame.
uint16_t CloseCodeOf(proto::CloseReason reason);

}  // namespace martlet::transport
