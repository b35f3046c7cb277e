#include "transport/tunnel_layer.h"

#include <utility>

#include <absl/strings/escaping.h>

#include <martlet/version.h>

namespace martlet::transport {

TunnelLayer::TunnelLayer(std::string_view target, std::string_view user, std::string_view password,
                         TunnelHost& host)
    : host_(host) {
  request_.append("CONNECT ").append(target).append(" HTTP/1.1\r\nHost: ").append(target);
  request_.append("\r\nUser-Agent: martlet/").append(kVersion).append("\r\n");
  if (!user.empty()) {
    const std::string secret = std::string(user).append(":").append(password);
    request_.append("Proxy-Authorization: Basic ").append(absl::Base64Escape(secret)) += "\r\n";
  }
  request_ += "\r\n";
}

void TunnelLayer::Open(Sink wire) { wire(std::exchange(request_, {})); }

std::optional<Layer::End> TunnelLayer::Decode(std::string_view bytes, Sink plain, Sink) {
  if (answer_) {
    const ResponseHead::Result result = answer_->Read(bytes);
    if (result == ResponseHead::Result::kNeedMore) return std::nullopt;
    if (result == ResponseHead::Result::kMalformed)
      return End{.error = "failed to read proxy response: malformed HTTP response"};
    if (answer_->code() != "200") return End{.error = "proxy CONNECT failed: " + answer_->status()};
    answer_.reset();
    host_.OnTunnel();
  }
  if (!bytes.empty()) plain(bytes);
  return std::nullopt;
}

void TunnelLayer::Encode(std::span<const iovec> plain, Sink wire) {
  for (const iovec& part : plain) {
    wire(std::string_view(static_cast<const char*>(part.iov_base), part.iov_len));
  }
}

}  // namespace martlet::transport
