#include "http/response.h"

#include <ctime>

#include <absl/strings/str_format.h>

namespace martlet::http {
std::string_view Reason(int status) {
  switch (status) {
    case 200:
      return "OK";
    case 307:
      return "Temporary Redirect";
    case 400:
      return "Bad Request";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 501:
      return "Not Implemented";
    case 503:
      return "Service Unavailable";
    case 505:
      return "HTTP Version Not Supported";
    default:
      return "Unknown";
  }
}

std::string Date(int64_t unix_seconds) {
  const auto moment = static_cast<time_t>(unix_seconds);
  tm parts{};
  gmtime_r(&moment, &parts);
  char buffer[64];
  return {buffer, strftime(buffer, sizeof buffer, "%a, %d %b %Y %H:%M:%S GMT", &parts)};
}

Response NotFound() { return {.status = 404, .no_sniff = true, .body = "404 page not found\n"}; }

Response RedirectTo(std::string_view target) {
  Response response{.status = 307, .type = kHtmlType, .body = "<a href=\""};
  for (const char c : target) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x80) {
      absl::StrAppendFormat(&response.location, "%%%02x", byte);
    } else {
      response.location += c;
    }
  }
  for (const char c : response.location) {
    switch (c) {
      case '&':
        response.body += "&amp;";
        break;
      case '<':
        response.body += "&lt;";
        break;
      case '>':
        response.body += "&gt;";
        break;
      case '"':
        response.body += "&#34;";
        break;
      case '\'':
        response.body += "&#39;";
        break;
      default:
        response.body += c;
    }
  }
  response.body += "\">Temporary Redirect</a>.\n\n";
  return response;
}

std::string HeadOf(const Response& response, const Request& request, int64_t unix_seconds) {
  std::string head = request.minor_version == 0 ? "HTTP/1.0 " : "HTTP/1.1 ";
  head.append(std::to_string(response.status)).append(" ").append(Reason(response.status));
  const auto header = [&head](std::string_view name, std::string_view value) {
    head.append("\r\n").append(name).append(": ").append(value);
  };
  if (response.any_origin) header("Access-Control-Allow-Origin", "*");
  header("Content-Type", response.type);
  if (!response.location.empty()) header("Location", response.location);
  if (response.no_sniff) header("X-Content-Type-Options", "nosniff");
  if (!response.security_policy.empty())
    header("Content-Security-Policy", response.security_policy);
  header("Date", Date(unix_seconds));
  header("Content-Length", std::to_string(response.body.size()));
  if (!request.keep_alive && request.minor_version > 0) header("Connection", "close");
  if (request.keep_alive && request.minor_version == 0) header("Connection", "keep-alive");
  return head + "\r\n\r\n";
}

std::string AnswerTo(const Error& error) {
  std::string status = std::to_string(error.status) + " ";
  status += Reason(error.status);
  if (!error.detail.empty() && error.status != 501) status += ": " + error.detail;
  const std::string& body = error.status == 501 ? error.detail : status;
  return "HTTP/1.1 " + status +
         "\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n" + body;
}

}  // namespace martlet::http
