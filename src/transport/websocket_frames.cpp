#include "transport/websocket_frames.h"

#include <utility>

namespace martlet::transport {
namespace {

// RFC 6455 section 7.4.
bool IsCloseCode(unsigned code) {
  return (code >= 1000 && code <= 1014 && (code < 1004 || code > 1006)) ||
         (code >= 3000 && code < 5000);
}

bool IsUtf8(std::string_view text) {
  for (size_t i = 0; i < text.size();) {
    const auto first = static_cast<unsigned char>(text[i]);
    const size_t more = first < 0x80 ? 0 : first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
    if ((first >= 0x80 && first < 0xc2) || first > 0xf4 || i + more >= text.size()) return false;
    for (size_t j = 1; j <= more; ++j) {
      const auto next = static_cast<unsigned char>(text[i + j]);
      if ((next & 0xc0U) != 0x80U) return false;
      if (j > 1) continue;
      // Overlong forms, surrogates, and what is beyond the last character.
      if ((first == 0xe0 && next < 0xa0) || (first == 0xed && next >= 0xa0) ||
          (first == 0xf0 && next < 0x90) || (first == 0xf4 && next >= 0x90)) {
        return false;
      }
    }
    i += more + 1;
  }
  return true;
}

}  // namespace

void WebsocketFrames::Compress(s2::Level level, s2::Writer& writer) {
  if (s2_ == nullptr) s2_ = std::make_unique<S2>();
  s2_->writer = &writer;
  s2_->level = level;
}

void WebsocketFrames::Write(absl::FunctionRef<void(Sink frames)> write, Sink wire) {
  if (s2_ == nullptr) return write(wire);
  std::string frames;
  write([&](std::string_view piece) { frames += piece; });
  const iovec part = {frames.data(), frames.size()};
  s2_->writer->Flush(s2_->level, {&part, 1}, wire);
}

std::optional<Layer::End> WebsocketFrames::Decode(std::string_view bytes, Sink plain, Sink wire) {
  if (s2_ == nullptr) return ReadFrames(bytes, plain, wire);
  std::optional<End> end;
  Write([&](Sink answers) { end = Decompress(bytes, plain, answers); }, wire);
  return end;
}

std::optional<Layer::End> WebsocketFrames::Decompress(std::string_view bytes, Sink plain,
                                                      Sink wire) {
  std::optional<End> end;
  size_t unpacked_bytes = 0;
  while (!bytes.empty() && !end) {
    s2_->reader.Limit(unpacked_bytes_max_);
    const absl::Status status = s2_->reader.ReadSome(bytes, [&](std::string_view frames) {
      unpacked_bytes += frames.size();
      end = unpacked_bytes <= unpacked_bytes_max_
                ? ReadFrames(frames, plain, wire)
                : Fail("too much compressed data at a time", 0, wire);
    });
    if (!status.ok()) end = Fail(std::string(status.message()), 0, wire);
  }
  s2_->reader.Shrink();  // an idle link keeps no buffers
  return end;
}

std::optional<Layer::End> WebsocketFrames::ReadFrames(std::string_view bytes, Sink plain,
                                                      Sink wire) {
  std::optional<End> end;
  const auto control = [&](WebsocketOpcode opcode, std::string_view payload) {
    if (end) return;
    if (opcode == WebsocketOpcode::kPing) {
      writer_.WriteControl(WebsocketOpcode::kPong, payload, wire);
    } else if (opcode == WebsocketOpcode::kClose) {
      end = OnClose(payload, wire);
    }
  };
  const auto unless_ended = [&](std::string_view text) {
    if (!end) plain(text);
  };
  const auto fault = reader_.Read(bytes, unless_ended, control);
  if (end || !fault) return end;
  return Fail(fault->text, fault->close_code, wire);
}

Layer::End WebsocketFrames::Fail(const std::string& text, uint16_t close_code, Sink wire) {
  if (close_code != 0) {
    closed_ = true;
    writer_.WriteClose(close_code, text, wire);
  }
  return {.error = "read error: " + text};
}

// The answer repeats what the peer said.
std::optional<Layer::End> WebsocketFrames::OnClose(std::string_view payload, Sink wire) {
  if (payload.size() == 1) return Fail("close frame payload cannot be 1 byte", 1002, wire);
  closed_ = true;
  End by_peer = {.reason = proto::CloseReason::kClientClosed, .error = {}};
  if (payload.empty()) {
    writer_.WriteControl(WebsocketOpcode::kClose, {}, wire);
    return by_peer;
  }
  const unsigned code = static_cast<unsigned>(static_cast<unsigned char>(payload[0])) << 8U |
                        static_cast<unsigned char>(payload[1]);
  if (!IsCloseCode(code)) {
    return Fail("invalid close status code " + std::to_string(code), 1002, wire);
  }
  if (!IsUtf8(payload.substr(2))) {
    writer_.WriteClose(1007, "invalid utf8 body in close frame", wire);
  } else {
    writer_.WriteControl(WebsocketOpcode::kClose, payload, wire);
  }
  return by_peer;
}

void WebsocketFrames::Encode(std::span<const iovec> plain, Sink wire) {
  if (!closed_) Write([&](Sink frames) { writer_.WriteMessage(plain, frames); }, wire);
}

void WebsocketFrames::Close(proto::CloseReason reason, Sink wire) {
  if (std::exchange(closed_, true)) return;
  const uint16_t code = CloseCodeOf(reason);
  if (code == 0) return;
  Write([&](Sink frames) { writer_.WriteClose(code, proto::Name(reason), frames); }, wire);
}

void WebsocketFrames::Export(handover::Writer& out) {
  const handover::Writer::Group group(out);
  out.Enum(Kind::kWebsocket);
  const WebsocketTerms& terms = reader_.terms();
  for (const bool flag :
       {terms.compressed, terms.masked, terms.fragments, terms.masks, terms.is_link}) {
    out.Flag(flag);
  }
  out.Number(terms.frame_bytes_max);
  out.Number(reader_.payload_bytes_max());
  out.Number(unpacked_bytes_max_);
  out.Flag(closed_);
  out.Flag(s2_ != nullptr);
  out.Enum(s2_ == nullptr ? s2::Level::kUncompressed : s2_->level);
  // What has followed a close frame does not count, and may have been invalid.
  out.Text(s2_ == nullptr || closed_ ? std::string() : s2_->reader.Unfinished());
  const handover::Writer::Group frame(out);
  if (!closed_) reader_.Export(out);
}

std::unique_ptr<WebsocketFrames> WebsocketFrames::Import(handover::Reader& in, s2::Writer& writer) {
  WebsocketTerms terms;
  for (bool* flag :
       {&terms.compressed, &terms.masked, &terms.fragments, &terms.masks, &terms.is_link}) {
    *flag = in.Flag();
  }
  terms.frame_bytes_max = in.As<size_t>();
  auto frames = std::make_unique<WebsocketFrames>(terms, in.As<size_t>());
  frames->unpacked_bytes_max_ = in.Number(kTrustedBytesMax);
  frames->closed_ = in.Flag();
  const bool has_s2 = in.Flag();
  const s2::Level level = in.Enum(s2::Level::kBest);
  const std::string_view unfinished = in.Text();
  if (has_s2) {
    frames->Compress(level, writer);
    const auto refuse = [&](std::string_view) { in.Fail("a WebSocket has undecoded frames"); };
    if (!frames->s2_->reader.Read(unfinished, refuse).ok()) in.Fail("a WebSocket has invalid S2");
  }
  handover::Reader frame = in.Group();
  frames->reader_.Import(frame);
  return frames;
}

}  // namespace martlet::transport
