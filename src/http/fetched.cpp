#include "http/fetched.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "base/ascii.h"

namespace martlet::http {
namespace {

constexpr size_t kStatusStart = 9;  // "HTTP/1.1 "

std::optional<std::string_view> TakeFetchedLine(std::string_view& bytes) {
  const size_t end = bytes.find('\n');
  if (end == bytes.npos) return std::nullopt;
  const std::string_view line = base::Trim(bytes.substr(0, end));
  bytes.remove_prefix(end + 1);
  return line;
}

std::optional<size_t> FetchedSize(std::string_view text, int radix) {
  size_t size = 0;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, size, radix);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return size;
}

Fetched::State ReadFetchedChunks(std::string_view bytes, std::string& body) {
  while (const auto line = TakeFetchedLine(bytes)) {
    const auto size = FetchedSize(base::Trim(line->substr(0, line->find(';'))), 16);
    if (!size) return Fetched::State::kMalformed;
    if (*size == 0) return Fetched::State::kComplete;
    if (*size > bytes.size()) break;
    body += bytes.substr(0, *size);
    bytes.remove_prefix(*size);
    const auto rest = TakeFetchedLine(bytes);
    if (!rest) break;
    if (!rest->empty()) return Fetched::State::kMalformed;
  }
  return Fetched::State::kIncomplete;
}

// Source: RFC 9110 section 15.2. After 101 the connection would no longer speak HTTP.
bool IsInterimStatus(std::string_view line) {
  return line.starts_with("HTTP/1.") && line.size() >= kStatusStart + 3 &&
         line[kStatusStart] == '1' && line.substr(kStatusStart, 3) != "101";
}

Fetched::State ReadFetchedParts(std::string_view bytes, bool is_closed, Fetched& out) {
  using State = Fetched::State;
  constexpr size_t kStatusBytesMax = 64;
  auto line = TakeFetchedLine(bytes);
  while (line && IsInterimStatus(*line)) {
    while (line && !line->empty()) line = TakeFetchedLine(bytes);
    line = TakeFetchedLine(bytes);
  }
  if (!line) return State::kIncomplete;
  if (!line->starts_with("HTTP/1.") || line->size() < kStatusStart + 3) return State::kMalformed;
  out.status = line->substr(kStatusStart, kStatusBytesMax);
  // It goes into the log.
  std::ranges::replace_if(
      out.status, [](char c) { return c < ' ' || c > '~'; }, '?');
  if (!out.is_ok() && !out.is_redirect()) return State::kComplete;
  std::optional<size_t> length;
  bool is_chunked = false;
  while ((line = TakeFetchedLine(bytes)) && !line->empty()) {
    const size_t colon = line->find(':');
    if (colon == line->npos) continue;  // the rest of a folded header
    const std::string_view value = base::Trim(line->substr(colon + 1));
    if (out.is_redirect()) {
      if (base::EqualNoCase(line->substr(0, colon), "location")) out.location = value;
    } else if (base::EqualNoCase(line->substr(0, colon), "content-length")) {
      length = FetchedSize(value, 10);
      if (!length) return State::kMalformed;
    } else if (base::EqualNoCase(line->substr(0, colon), "transfer-encoding")) {
      if (!base::EqualNoCase(value, "chunked")) return State::kMalformed;
      is_chunked = true;
    }
  }
  if (!line) return State::kIncomplete;
  if (out.is_redirect()) return State::kComplete;
  if (is_chunked) return ReadFetchedChunks(bytes, out.body);
  if (length ? bytes.size() < *length : !is_closed) return State::kIncomplete;
  out.body = bytes.substr(0, length.value_or(bytes.size()));
  return State::kComplete;
}

}  // namespace

Fetched ReadFetched(std::string_view bytes, bool is_closed) {
  Fetched fetched;
  fetched.state = ReadFetchedParts(bytes, is_closed, fetched);
  if (is_closed && fetched.state == Fetched::State::kIncomplete) {
    fetched.state = Fetched::State::kMalformed;
  }
  return fetched;
}

}  // namespace martlet::http
