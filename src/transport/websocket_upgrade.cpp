#include "transport/websocket_upgrade.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <optional>
#include <utility>

#include <openssl/sha.h>

#include "base/ascii.h"
#include "base/go_text.h"
#include "base/text.h"
#include "base/url.h"
#include "http/response.h"

namespace martlet::transport {
namespace {

using base::EqualNoCase;
using http::Request;

constexpr std::string_view kBlanks = " \t";

std::string_view Header(const Request& request, std::string_view name) {
  for (const auto& [key, value] : request.headers) {
    if (EqualNoCase(key, name)) return value;
  }
  return {};
}

// In any header of this name, between commas; `word` may be followed by parameters.
bool HasWord(const Request& request, std::string_view name, std::string_view word) {
  for (const auto& [key, value] : request.headers) {
    if (!EqualNoCase(key, name)) continue;
    for (std::string_view rest = value;;) {
      const size_t comma = rest.find(',');
      std::string_view one = rest.substr(0, comma);
      one = base::Trim(one.substr(0, one.find(';')), kBlanks);
      if (EqualNoCase(one, word)) return true;
      if (comma == rest.npos) break;
      rest.remove_prefix(comma + 1);
    }
  }
  return false;
}

// 16 bytes are 22 letters and two marks.
bool IsKey(std::string_view key) {
  constexpr size_t kLetters = 22;
  if (key.size() != kLetters + 2 || !key.ends_with("==")) return false;
  return std::all_of(key.begin(), key.begin() + kLetters, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '+' ||
           c == '/';
  });
}

struct Origin {
  std::string scheme;
  std::string host;  // in lower case
  std::string port;
  friend bool operator==(const Origin&, const Origin&) = default;
};

Origin OriginOf(std::string scheme, const base::Url& url) {
  std::string port = url.port();
  if (port.empty()) port = scheme == "https" ? "443" : "80";
  return {std::move(scheme), base::Lower(url.hostname()), std::move(port)};
}

std::string InvalidUri(std::string_view text) {
  return "parse " + base::GoQuote(text) + ": invalid URI for request";
}

// Go's url.ParseRequestURI.
std::optional<base::Url> ParseRequestUri(std::string_view text) {
  std::optional<base::Url> url = base::ParseUrl(text);
  const bool is_absolute = url && !url->scheme.empty() && url->opaque.empty();
  return is_absolute || text.starts_with('/') ? url : std::nullopt;
}

// Empty: the client is no browser, since those always send it.
std::string_view OriginText(const Request& request) {
  const std::string_view text = Header(request, "origin");
  return text.empty() ? Header(request, "sec-websocket-origin") : text;
}

bool IsOriginOfHost(const Origin& origin, const std::string& scheme, const Request& request) {
  const auto here = base::ParseUrl(scheme + "://" + std::string(Header(request, "host")));
  return here && origin == OriginOf(scheme, *here);
}

bool LimitsOrigins(const WebsocketRules& rules) {
  return rules.same_origin || !rules.allowed_origins.empty();
}

// Empty: the page may connect.
std::string ObjectionTo(const Request& request, const WebsocketRules& rules) {
  const std::string_view text = OriginText(request);
  if (!LimitsOrigins(rules) || text.empty()) return {};
  const std::optional<base::Url> url = ParseRequestUri(text);
  if (!url) return InvalidUri(text);
  const Origin origin = OriginOf(url->scheme, *url);
  if (rules.same_origin && !IsOriginOfHost(origin, rules.tls ? "https" : "http", request))
    return "not same origin";
  const auto is_origin = [&](const std::string& allowed) {
    const auto other = base::ParseUrl(allowed);
    return other && origin == OriginOf(other->scheme, *other);
  };
  const std::vector<std::string>& allowed = rules.allowed_origins;
  if (allowed.empty() || std::any_of(allowed.begin(), allowed.end(), is_origin)) return {};
  return "not in the allowed list";
}

// A browser sends the user's cookies whichever page opens the connection. Empty: they count.
// REQUIRES: the page may connect.
std::string ObjectionToCookies(const Request& request, const WebsocketRules& rules) {
  constexpr size_t kShownBytesMax = 256;
  const std::string_view text = OriginText(request);
  if (LimitsOrigins(rules) || text.empty()) return {};
  const std::string shown = base::GoQuote(text.substr(0, kShownBytesMax));
  if (!CheckOrigin(text).empty())
    return "the origin " + shown + " names no site; such a page must log in with its CONNECT";
  const base::Url url = *ParseRequestUri(text);
  const Origin origin = OriginOf(url.scheme, url);
  // A proxy may have ended TLS. A page cannot set that header, and it only narrows the choice.
  const bool is_secure = rules.tls || HasWord(request, "x-forwarded-proto", "https") ||
                         HasWord(request, "x-forwarded-proto", "wss");
  if (IsOriginOfHost(origin, is_secure ? "https" : origin.scheme, request)) return {};
  return "the origin " + shown +
         " is not the server's own; if that site is yours, add it to websocket.allowed_origins";
}

std::string Cookie(const Request& request, std::string_view name) {
  if (name.empty()) return {};
  for (const auto& [key, value] : request.headers) {
    if (!EqualNoCase(key, "cookie")) continue;
    for (std::string_view rest = value; !rest.empty();) {
      const size_t end = std::min(rest.find(';'), rest.size());
      const std::string_view pair = base::Trim(rest.substr(0, end), kBlanks);
      rest.remove_prefix(std::min(end + 1, rest.size()));
      const size_t equals = pair.find('=');
      if (equals == pair.npos || pair.substr(0, equals) != name) continue;
      std::string_view found = pair.substr(equals + 1);
      if (found.size() >= 2 && found.starts_with('"') && found.ends_with('"')) {
        found = found.substr(1, found.size() - 2);
      }
      return std::string(found);
    }
  }
  return {};
}

// Only the first header counts, and only if it is one address.
std::string ForwardedFor(const Request& request) {
  const std::string ip(Header(request, "x-forwarded-for"));
  in6_addr bytes;
  const bool is_address = ::inet_pton(AF_INET, ip.c_str(), &bytes) == 1 ||
                          ::inet_pton(AF_INET6, ip.c_str(), &bytes) == 1;
  if (!is_address) return {};
  return ip.find(':') == ip.npos ? ip : "[" + ip + "]";
}

void TakeCookies(const Request& request, const WebsocketRules& rules, WebsocketAccepted& accepted) {
  proto::WebsocketClient login = {.user = Cookie(request, rules.user_cookie),
                                  .password = Cookie(request, rules.password_cookie),
                                  .token = Cookie(request, rules.token_cookie),
                                  .jwt = Cookie(request, rules.jwt_cookie)};
  if (login.user.empty() && login.password.empty() && login.token.empty() && login.jwt.empty())
    return;
  accepted.why_no_cookies = ObjectionToCookies(request, rules);
  if (accepted.why_no_cookies.empty()) accepted.client = std::move(login);
}

// Browsers want small frames, and Safari fails on compressed messages in fragments.
void FitBrowser(std::string_view agent, WebsocketTerms& terms) {
  constexpr size_t kBrowserFrameBytes = 4096;
  if (!agent.starts_with("Mozilla/")) return;
  terms.frame_bytes_max = kBrowserFrameBytes;
  terms.fragments = agent.find("Version/") == agent.npos || agent.find("Safari/") == agent.npos;
}

// A browser ends the connection if the answer names a protocol that it has not offered.
std::string_view MqttSubprotocol(const Request& request) {
  const auto offers = [&](std::string_view name) {
    return HasWord(request, "sec-websocket-protocol", name);
  };
  return offers("mqttv3.1") && !offers("mqtt") ? "mqttv3.1" : "mqtt";
}

}  // namespace

std::string AnswerToKey(std::string_view key) {
  const std::string text = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest;
  ::SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return base::Base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

std::string CheckOrigin(std::string_view origin) {
  const std::string about = "unable to parse allowed origin";
  const std::optional<base::Url> url = ParseRequestUri(origin);
  if (!url) return about + ": " + InvalidUri(origin);
  if (url->scheme != "http" && url->scheme != "https") {
    return about + " " + base::GoQuote(origin) +
           ": allowed origins must be absolute URLs with http or https scheme";
  }
  return url->hostname().empty() ? about + " " + base::GoQuote(origin) + ": host is required" : "";
}

std::variant<WebsocketAccepted, WebsocketRefused> JudgeWebsocketRequest(
    const Request& request, const WebsocketRules& rules) {
  const auto refuse = [](std::string why, int status = 400) {
    return WebsocketRefused{status, std::move(why)};
  };
  const bool is_mqtt = request.path.ends_with("/mqtt");
  if (is_mqtt && !rules.serves_mqtt) return refuse("mqtt websocket endpoint not enabled", 404);
  if (request.method != "GET") return refuse("request method must be GET", 405);
  if (Header(request, "host").empty()) return refuse("'Host' missing in request");
  if (!HasWord(request, "upgrade", "websocket")) {
    return refuse("invalid value for header 'Upgrade'");
  }
  if (!HasWord(request, "connection", "upgrade")) {
    return refuse("invalid value for header 'Connection'");
  }
  const std::string_view key = Header(request, "sec-websocket-key");
  if (key.empty()) return refuse("key missing");
  if (!IsKey(key)) return refuse("invalid websocket key");
  if (!HasWord(request, "sec-websocket-version", "13")) return refuse("invalid version");
  if (std::string why = ObjectionTo(request, rules); !why.empty()) {
    return refuse("origin not allowed: " + why, 403);
  }

  WebsocketAccepted accepted;
  accepted.is_mqtt = is_mqtt;
  accepted.terms.is_link = request.path.ends_with("/leafnode");
  TakeCookies(request, rules, accepted);
  accepted.client.forwarded_for = ForwardedFor(request);
  WebsocketTerms& terms = accepted.terms;
  terms.compressed =
      rules.compression && HasWord(request, "sec-websocket-extensions", "permessage-deflate");
  accepted.client.compresses = terms.compressed;
  terms.masked = Header(request, "nats-no-masking") != "true";
  FitBrowser(Header(request, "user-agent"), terms);
  std::string& answer = accepted.answer;
  answer =
      "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
      "Sec-WebSocket-Accept: " +
      AnswerToKey(key) + "\r\n";
  if (terms.compressed) answer += kDeflateHeader;
  if (!terms.masked) answer += "Nats-No-Masking: true\r\n";
  if (is_mqtt)
    answer.append("Sec-Websocket-Protocol: ").append(MqttSubprotocol(request)).append("\r\n");
  for (const auto& [name, value] : rules.headers) {
    answer.append(name).append(": ").append(value).append("\r\n");
  }
  answer += "\r\n";
  return accepted;
}

std::string WebsocketRefusal(const WebsocketRefused& refused, const Request& request,
                             int64_t unix_seconds) {
  const std::string_view reason = http::Reason(refused.status);
  std::string answer = request.minor_version == 0 ? "HTTP/1.0 " : "HTTP/1.1 ";
  answer.append(std::to_string(refused.status)).append(" ").append(reason);
  answer +=
      "\r\nContent-Type: text/plain; charset=utf-8\r\nSec-Websocket-Version: 13\r\n"
      "X-Content-Type-Options: nosniff\r\nDate: ";
  answer += http::Date(unix_seconds);
  answer += "\r\nContent-Length: " + std::to_string(reason.size() + 1) + "\r\n";
  if (!request.keep_alive) answer += "Connection: close\r\n";
  return answer.append("\r\n").append(reason).append("\n");
}

}  // namespace martlet::transport
