// An open WebSocket connection, at either end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "transport/layer.h"
#include "transport/websocket_reader.h"
#include "transport/websocket_writer.h"

namespace martlet::transport {

/// Reads and writes messages, answers pings, and exchanges close frames. The functions are those of
/// a Layer.
class WebsocketFrames {
 public:
  using End = Layer::End;
  using Sink = Layer::Sink;

  /// `payload_bytes_max`: see WebsocketReader.
  WebsocketFrames(const WebsocketTerms& terms, size_t payload_bytes_max)
      : reader_(terms, payload_bytes_max), writer_(terms) {}

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire);
  void Encode(std::span<const iovec> plain, Sink wire);
  void Close(proto::CloseReason reason, Sink wire);

 private:
  std::optional<End> OnClose(std::string_view payload, Sink wire);
  End Fail(const std::string& text, uint16_t close_code, Sink wire);

  WebsocketReader reader_;
  WebsocketWriter writer_;
  bool closed_ = false;  // a close frame was sent
};

}  // namespace martlet::transport
