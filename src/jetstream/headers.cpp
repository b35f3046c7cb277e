#include "jetstream/headers.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "jetstream/settings.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kFirstLine = "NATS/1.0\r\n";
constexpr std::string_view kApiLevelHeader = "Nats-Required-Api-Level";

// The place of "name:" at the beginning of a line.
size_t FindLine(std::string_view headers, std::string_view name) {
  for (size_t at = headers.find("\r\n"); at != headers.npos; at = headers.find("\r\n", at)) {
    at += 2;
    const std::string_view line = headers.substr(at);
    if (line.size() > name.size() && line.starts_with(name) && line[name.size()] == ':') return at;
  }
  return headers.npos;
}

// The text may be a user's, and must not start a line of its own.
void AppendLastLine(std::string_view text, std::string& headers) {
  const auto at = std::ssize(headers);
  headers += text;
  std::transform(headers.begin() + at, headers.end(), headers.begin() + at,
                 [](char c) { return c == '\r' || c == '\n' ? ' ' : c; });
  headers += "\r\n\r\n";
}

}  // namespace

std::string_view HeaderOf(std::string_view headers, std::string_view name) {
  if (headers.empty()) return {};
  const size_t at = FindLine(headers, name);
  if (at == headers.npos) return {};
  std::string_view value = headers.substr(at + name.size() + 1);
  value = value.substr(0, value.find("\r\n"));
  value.remove_prefix(std::min(value.find_first_not_of(' '), value.size()));
  return value;
}

void AddHeader(std::string& headers, std::string_view name, std::string_view value) {
  // Nobody has checked what a client sends: there may be no line, or no end to the last one.
  headers.resize(headers.find_last_not_of("\r\n") + 1);
  headers += headers.empty() ? kFirstLine : "\r\n";
  headers.append(name).append(": ");
  AppendLastLine(value, headers);
}

std::string WithoutHeader(std::string_view headers, std::string_view name) {
  std::string left(headers);
  for (size_t at = FindLine(left, name); at != left.npos; at = FindLine(left, name)) {
    const size_t end = left.find("\r\n", at);
    left.erase(at, end == left.npos ? end : end + 2 - at);
  }
  return left.size() <= kFirstLine.size() + 2 ? std::string() : left;
}

std::string WithoutHeaders(std::string_view headers, std::string_view prefix) {
  std::string left(headers);
  for (size_t line = left.find("\r\n"); line != left.npos; line = left.find("\r\n", line)) {
    const size_t begin = line + 2;
    if (!std::string_view(left).substr(begin).starts_with(prefix)) {
      line = begin;
      continue;
    }
    const size_t end = left.find("\r\n", begin);
    left.erase(begin, end == left.npos ? end : end + 2 - begin);
  }
  return left.size() <= kFirstLine.size() + 2 ? std::string() : left;
}

std::string WithoutStatus(std::string_view headers) {
  constexpr std::string_view kVersion = "NATS/1.0";
  const size_t end = headers.find_first_of("\r\n");
  if (!headers.starts_with(kVersion) || end == kVersion.size()) return std::string(headers);
  if (headers.find_first_not_of("\r\n", end) == headers.npos) return {};
  return std::string(kVersion).append(headers.substr(end));
}

std::string StoredHeaders(std::string_view headers) {
  if (headers.empty()) return {};
  std::string left = WithoutStatus(headers);
  if (FindLine(left, kRequestInfoHeader) == left.npos) return left;
  return WithoutHeader(left, kRequestInfoHeader);
}

std::string WithoutApiLevel(std::string headers) {
  if (HeaderOf(headers, kApiLevelHeader).empty()) return headers;
  return WithoutHeader(headers, kApiLevelHeader);
}

bool HasApiLevel(std::string_view headers) {
  const std::string_view wanted = HeaderOf(headers, kApiLevelHeader);
  if (wanted.empty()) return true;
  const auto level = base::ParseGoInt(wanted);
  return level && *level <= kApiLevel;
}

std::string StatusBlock(std::string_view status) {
  std::string headers = "NATS/1.0 ";
  AppendLastLine(status, headers);
  return headers;
}

std::optional<int64_t> ReadTtl(std::string_view text) {
  if (text.empty()) return 0;
  if (base::EqualNoCase(text, "never")) return kNeverExpires;
  if (const auto duration = base::ParseGoDuration(text); duration.ok()) {
    const int64_t seconds = duration->count() / kSecondNs;
    return seconds < 1 ? std::nullopt : std::optional<int64_t>(seconds);
  }
  const auto number = base::ParseGoInt(text);
  if (!number || *number < 0 || !base::IsDigit(text.front())) return std::nullopt;
  return number;
}

std::string NoRespondersBlock(std::string_view subject) {
  std::string headers = StatusBlock("503");
  AddHeader(headers, "Nats-Subject", subject);
  return headers;
}

}  // namespace martlet::jetstream
