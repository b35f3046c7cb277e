// HTTP/1.x responses.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "http/request.h"

namespace martlet::http {

inline constexpr std::string_view kJsonType = "application/json";
inline constexpr std::string_view kTextType = "text/plain; charset=utf-8";
inline constexpr std::string_view kHtmlType = "text/html; charset=utf-8";

/// The answer of an endpoint.
struct Response {
  int status = 200;
  std::string_view type = kTextType;  // static text
  bool any_origin = false;            // scripts of other sites may read it
  bool no_sniff = false;              // forbids browsers to guess the type
  std::string location;               // for a redirection; empty: none
  std::string body;
  std::string_view security_policy = {};  // static text for Content-Security-Policy; empty: none
};

/// An answer with a JSON object.
inline Response JsonResponse(std::string body, int status = 200) {
  return {.status = status, .type = kJsonType, .any_origin = true, .body = std::move(body)};
}
inline Response TextResponse(int status, std::string body) {
  return {.status = status, .body = std::move(body)};
}
/// The answer for unknown paths.
Response NotFound();
/// Redirects to another path with a query. `target` is escaped as in a request, without control
/// characters.
Response RedirectTo(std::string_view target);

/// The words behind a status, "Not Found".
std::string_view Reason(int status);
/// The value of the header Date.
std::string Date(int64_t unix_seconds);

/// Returns the status line and headers of the answer to `request`. The body follows, except for
/// HEAD. `unix_seconds` is the present time.
std::string HeadOf(const Response& response, const Request& request, int64_t unix_seconds);
inline bool SendsBody(const Request& request) { return request.method != "HEAD"; }

/// Returns the complete answer to invalid input. The connection ends after it. Source: Go's
/// net/http, which sends neither a date nor a length in this case.
std::string AnswerTo(const Error& error);

}  // namespace martlet::http
