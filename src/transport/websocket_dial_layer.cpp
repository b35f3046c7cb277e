#include "transport/websocket_dial_layer.h"

#include <algorithm>
#include <array>

#include <absl/strings/escaping.h>
#include <openssl/rand.h>

#include <martlet/version.h>

#include "base/ascii.h"
#include "base/check.h"

namespace martlet::transport {
namespace {

// A hub compresses all that waits into one message, whatever its max_payload is. With this the
// reader's bounds are at their greatest.
constexpr size_t kHubPayloadBytesMax = size_t{8} << 20U;

std::string NewUpgradeKey() {
  std::array<unsigned char, 16> bytes;
  CHECK(::RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  return absl::Base64Escape(std::string(bytes.begin(), bytes.end()));
}

std::string LeafTarget(const base::Url& url) {
  base::Url target;
  const std::string_view path = base::Trim(url.path, "/");
  target.path = path.empty() ? "/leafnode" : "/" + std::string(path) + "/leafnode";
  return target.String();
}

// Between commas or semicolons.
bool Lists(std::string_view list, std::string_view word) {
  while (!list.empty()) {
    const std::string_view one = list.substr(0, list.find_first_of(",;"));
    if (base::EqualNoCase(base::Trim(one, " \t"), word)) return true;
    list.remove_prefix(std::min(one.size() + 1, list.size()));
  }
  return false;
}

}  // namespace

WebsocketDialLayer::WebsocketDialLayer(const base::Url& url, const Wishes& wishes,
                                       WebsocketDialHost& host)
    : wishes_(wishes), host_(host) {
  upgrade_->key = NewUpgradeKey();
  std::string& request = upgrade_->request;
  request.append("GET ").append(LeafTarget(url)).append(" HTTP/1.1\r\nHost: ").append(url.host);
  request.append("\r\nUser-Agent: martlet/").append(kVersion).append("\r\nConnection: Upgrade\r\n");
  if (wishes.no_masking) request += "Nats-No-Masking: true\r\n";
  if (wishes.compression) request += kDeflateHeader;
  request.append("Sec-WebSocket-Key: ").append(upgrade_->key);
  request += "\r\nSec-WebSocket-Version: 13\r\nUpgrade: websocket\r\n\r\n";
}

void WebsocketDialLayer::Open(Sink wire) { wire(upgrade_->request); }

std::optional<Layer::End> WebsocketDialLayer::Decode(std::string_view bytes, Sink plain,
                                                     Sink wire) {
  if (frames_ == nullptr) {
    const ResponseHead::Result result = upgrade_->answer.Read(bytes);
    if (result == ResponseHead::Result::kNeedMore) return std::nullopt;
    if (result == ResponseHead::Result::kMalformed) return End{.error = "malformed HTTP response"};
    if (auto end = OnAnswer(upgrade_->answer)) return end;
    upgrade_.reset();
  }
  return frames_->Decode(bytes, plain, wire);
}

std::optional<Layer::End> WebsocketDialLayer::OnAnswer(const ResponseHead& answer) {
  if (answer.code() != "101")
    return End{.error = "invalid websocket connection: " + answer.status()};
  if (!Lists(answer.Header("upgrade"), "websocket") ||
      !Lists(answer.Header("connection"), "upgrade") ||
      answer.Header("sec-websocket-accept") != AnswerToKey(upgrade_->key)) {
    return End{.error = "invalid websocket connection"};
  }
  const std::string extensions = answer.Header("sec-websocket-extensions");
  const WebsocketTerms terms = {
      .compressed = Lists(extensions, "permessage-deflate"),
      .masked = false,
      .masks = !wishes_.no_masking || answer.Header("nats-no-masking") != "true",
      .is_link = true};
  // Each message is unpacked by itself.
  if (terms.compressed &&
      (!wishes_.compression || !Lists(extensions, "server_no_context_takeover"))) {
    return End{.error = "compression negotiation error"};
  }
  frames_ = std::make_unique<WebsocketFrames>(terms, kHubPayloadBytesMax);
  host_.OnUpgraded(terms);
  return std::nullopt;
}

}  // namespace martlet::transport
