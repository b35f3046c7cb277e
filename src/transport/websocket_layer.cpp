#include "transport/websocket_layer.h"

#include <utility>
#include <variant>

#include "http/response.h"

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

std::optional<Layer::End> WebsocketLayer::Decode(std::string_view bytes, Sink plain, Sink wire) {
  if (open_ == nullptr) return ReadRequests(bytes, wire);
  std::optional<End> end;
  const auto control = [&](WebsocketOpcode opcode, std::string_view payload) {
    if (end) return;
    if (opcode == WebsocketOpcode::kPing) {
      WebsocketWriter::WriteControl(WebsocketOpcode::kPong, payload, wire);
    } else if (opcode == WebsocketOpcode::kClose) {
      end = OnClose(payload, wire);
    }
  };
  const auto unless_ended = [&](std::string_view text) {
    if (!end) plain(text);
  };
  const auto fault = open_->reader.Read(bytes, unless_ended, control);
  if (end || !fault) return end;
  return Fail(fault->text, fault->close_code, wire);
}

Layer::End WebsocketLayer::Fail(const std::string& text, uint16_t close_code, Sink wire) {
  open_->closed = true;
  if (close_code != 0) WebsocketWriter::WriteClose(close_code, text, wire);
  return {.error = "read error: " + text};
}

// The answer repeats what the client said.
std::optional<Layer::End> WebsocketLayer::OnClose(std::string_view payload, Sink wire) {
  if (payload.size() == 1) return Fail("close frame payload cannot be 1 byte", 1002, wire);
  open_->closed = true;
  End by_peer = {.reason = proto::CloseReason::kClientClosed, .error = {}};
  if (payload.empty()) {
    WebsocketWriter::WriteControl(WebsocketOpcode::kClose, {}, wire);
    return by_peer;
  }
  const unsigned code = static_cast<unsigned>(static_cast<unsigned char>(payload[0])) << 8U |
                        static_cast<unsigned char>(payload[1]);
  if (!IsCloseCode(code)) {
    return Fail("invalid close status code " + std::to_string(code), 1002, wire);
  }
  if (!IsUtf8(payload.substr(2))) {
    WebsocketWriter::WriteClose(1007, "invalid utf8 body in close frame", wire);
  } else {
    WebsocketWriter::WriteControl(WebsocketOpcode::kClose, payload, wire);
  }
  return by_peer;
}

std::optional<Layer::End> WebsocketLayer::ReadRequests(std::string_view bytes, Sink wire) {
  requests_->Push(bytes);
  while (open_ == nullptr) {
    http::Request request;
    switch (requests_->Next(request)) {
      case http::Parser::Result::kNeedMore:
        return std::nullopt;
      case http::Parser::Result::kError:
        wire(http::AnswerTo(requests_->error()));
        return End{};
      case http::Parser::Result::kRequest:
        if (auto end = OnRequest(request, wire)) return end;
    }
  }
  return std::nullopt;
}

std::optional<Layer::End> WebsocketLayer::OnRequest(const http::Request& request, Sink wire) {
  auto verdict = JudgeWebsocketRequest(request, host_->rules());
  if (const auto* refused = std::get_if<WebsocketRefused>(&verdict)) {
    host_->OnRefused(refused->why);
    wire(WebsocketRefusal(*refused, request, host_->unix_seconds()));
    if (request.keep_alive) return std::nullopt;
    return End{};
  }
  if (requests_->held_bytes() > 0) {
    host_->OnRefused("client sent data before handshake is complete");
    return End{};
  }
  auto& accepted = std::get<WebsocketAccepted>(verdict);
  wire(accepted.answer);
  if (accepted.is_leaf) {
    host_->OnLeafNode();
    return End{};
  }
  open_ = std::make_unique<Open>(accepted.terms, payload_bytes_max_);
  requests_.reset();
  std::exchange(host_, nullptr)->OnOpen(std::move(accepted.client));
  return std::nullopt;
}

void WebsocketLayer::Encode(std::span<const iovec> plain, Sink wire) {
  if (!open_->closed) open_->writer.WriteMessage(plain, wire);
}

void WebsocketLayer::Close(proto::CloseReason reason, Sink wire) {
  if (open_ == nullptr || std::exchange(open_->closed, true)) return;
  const uint16_t code = CloseCodeOf(reason);
  if (code != 0) WebsocketWriter::WriteClose(code, proto::Name(reason), wire);
}

}  // namespace martlet::transport
