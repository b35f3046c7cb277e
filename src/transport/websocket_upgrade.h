// The HTTP request that begins a WebSocket connection.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "http/request.h"
#include "proto/websocket_client.h"

namespace martlet::transport {

/// The settings of a listener that matter for requests.
struct WebsocketRules {
  bool tls = false;
  bool compression = false;
  bool same_origin = false;
  std::vector<std::string> allowed_origins;    // checked by CheckOrigin; empty: all
  std::map<std::string, std::string> headers;  // of the answer
  // Names of cookies. Empty: none. They count only for the server's own origin and listed ones.
  std::string user_cookie;
  std::string password_cookie;
  std::string token_cookie;
  std::string jwt_cookie;
  bool serves_mqtt = false;
};

/// The protocol after an accepted request.
struct WebsocketTerms {
  bool compressed = false;
  bool masked = true;          // the peer's frames
  size_t frame_bytes_max = 0;  // to the client; 0: no limit
  bool fragments = true;       // whether a compressed message can be divided into frames
  bool masks = false;          // this side's frames
  bool is_link = false;        // between a leaf node and a hub
};

/// Asks for compression, and grants it.
inline constexpr std::string_view kDeflateHeader =
    "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover; "
    "client_no_context_takeover\r\n";

/// The value of Sec-WebSocket-Accept. Source: RFC 6455 section 4.2.2.
std::string AnswerToKey(std::string_view key);

struct WebsocketAccepted {
  std::string answer;
  WebsocketTerms terms;
  proto::WebsocketClient client;
  bool is_mqtt = false;
  std::string why_no_cookies;  // for the log; empty: no login cookie was ignored
};
struct WebsocketRefused {
  int status = 400;
  std::string why;  // for the log
};

/// Source: docs/internals/spec/tls-and-websocket.md sections 3.2 and 3.3; reference wsUpgrade.
std::variant<WebsocketAccepted, WebsocketRefused> JudgeWebsocketRequest(
    const http::Request& request, const WebsocketRules& rules);

/// The answer to a refused request. The connection stays open for another one.
std::string WebsocketRefusal(const WebsocketRefused& refused, const http::Request& request,
                             int64_t unix_seconds);

/// Returns the fault of an entry of `allowed_origins` in the reference's words. Empty: none.
std::string CheckOrigin(std::string_view origin);

}  // namespace martlet::transport
