#include "transport/websocket_layer.h"

#include <utility>
#include <variant>

#include "http/response.h"

namespace martlet::transport {

std::optional<Layer::End> WebsocketLayer::Decode(std::string_view bytes, Sink plain, Sink wire) {
  return open_ == nullptr ? ReadRequests(bytes, wire) : open_->Decode(bytes, plain, wire);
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
  if (!accepted.why_no_cookies.empty()) host_->OnCookiesIgnored(accepted.why_no_cookies);
  if (accepted.terms.is_link && !host_->OnLeafNode()) return End{};
  if (accepted.is_mqtt) host_->OnMqtt();
  open_ = std::make_unique<WebsocketFrames>(accepted.terms, payload_bytes_max_);
  requests_.reset();
  std::exchange(host_, nullptr)->OnOpen(std::move(accepted.client));
  return std::nullopt;
}

}  // namespace martlet::transport
