// An open WebSocket connection, at either end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "s2/reader.h"
#include "s2/writer.h"
#include "transport/layer.h"
#include "transport/websocket_reader.h"
#include "transport/websocket_writer.h"

namespace martlet::transport {

/// Reads and writes messages, answers pings, and exchanges close frames.
///
/// A link between servers can turn to S2. As nats-server does it, that wraps the frames rather than
/// their content, so the stream is no WebSocket any more to those in between.
class WebsocketFrames final : public Layer {
 public:
  /// `payload_bytes_max`: see WebsocketReader.
  WebsocketFrames(const WebsocketTerms& terms, size_t payload_bytes_max)
      : reader_(terms, payload_bytes_max), writer_(terms) {}

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  bool is_open() const override { return true; }
  void Encode(std::span<const iovec> plain, Sink wire) override;
  void Close(proto::CloseReason reason, Sink wire) override;
  handover::Features needs() const override { return handover::kWebsocket; }
  [[gnu::cold]] void Export(handover::Writer& out) override;
  /// Reads what follows the Kind. `writer`: see Compress().
  [[gnu::cold]] static std::unique_ptr<WebsocketFrames> Import(handover::Reader& in,
                                                               s2::Writer& writer);

  /// Applies S2 to the output from now on and to the input from the next Decode(), or changes the
  /// level. `writer` outlives this.
  void Compress(s2::Level level, s2::Writer& writer);
  /// Raises the bound of what one Decode() may decompress.
  void Trust() { unpacked_bytes_max_ = kTrustedBytesMax; }

 private:
  // A layer cannot pause in the midst of its input, and few bytes can decode to many.
  static constexpr size_t kStrangerBytesMax = size_t{256} << 10;
  static constexpr size_t kTrustedBytesMax = size_t{64} << 20;

  struct S2 {
    s2::Writer* writer = nullptr;
    s2::Level level = s2::Level::kUncompressed;
    s2::Reader reader;
  };

  std::optional<End> Decompress(std::string_view bytes, Sink plain, Sink wire);
  std::optional<End> ReadFrames(std::string_view bytes, Sink plain, Sink wire);
  /// Passes the frames that `write` makes to `wire`, compressed if that is on.
  void Write(absl::FunctionRef<void(Sink frames)> write, Sink wire);
  std::optional<End> OnClose(std::string_view payload, Sink wire);
  End Fail(const std::string& text, uint16_t close_code, Sink wire);

  WebsocketReader reader_;
  WebsocketWriter writer_;
  std::unique_ptr<S2> s2_;  // null: the frames are not compressed
  size_t unpacked_bytes_max_ = kStrangerBytesMax;
  bool closed_ = false;  // a close frame was sent
};

}  // namespace martlet::transport
