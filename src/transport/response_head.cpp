#include "transport/response_head.h"

#include <algorithm>

#include "base/ascii.h"

namespace martlet::transport {
namespace {

constexpr std::string_view kHttpVersion = "HTTP/1.";
constexpr std::string_view kLineBlanks = " \t\r\n";

}  // namespace

ResponseHead::Result ResponseHead::Read(std::string_view& bytes) {
  while (!bytes.empty()) {
    const size_t count = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
    if (count > kBytesMax - text_.size()) return Result::kMalformed;
    text_ += bytes.substr(0, count);
    bytes.remove_prefix(count);
    // Another protocol need not send a line end.
    if (!kHttpVersion.starts_with(std::string_view(text_).substr(0, kHttpVersion.size())))
      return Result::kMalformed;
    if (!text_.ends_with('\n')) break;
    const std::string_view line =
        base::Trim(std::string_view(text_).substr(line_start_), kLineBlanks);
    line_start_ = text_.size();
    if (line.empty()) return Result::kComplete;
    const bool is_valid = status_.empty() ? ReadStatus(line) : line.find(':') != line.npos;
    if (!is_valid) return Result::kMalformed;
  }
  return Result::kNeedMore;
}

bool ResponseHead::ReadStatus(std::string_view line) {
  constexpr size_t kStatusBytesMax = 64;
  constexpr size_t kBlankAt = kHttpVersion.size() + 1;
  if (line.size() <= kBlankAt || line[kBlankAt] != ' ') return false;
  const std::string_view status = line.substr(kBlankAt + 1, kStatusBytesMax);
  const size_t digits = std::min(status.find_first_not_of("0123456789"), status.size());
  if (digits != 3 || (status.size() > digits && status[digits] != ' ')) return false;
  for (const char c : status) status_ += c < ' ' || c > '~' ? '?' : c;
  return true;
}

std::string ResponseHead::Header(std::string_view name) const {
  std::string values;
  for (std::string_view rest = text_; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    const size_t colon = line.find(':');
    if (colon == line.npos || !base::EqualNoCase(line.substr(0, colon), name)) continue;
    if (!values.empty()) values += ',';
    values += base::Trim(line.substr(colon + 1), kLineBlanks);
  }
  return values;
}

}  // namespace martlet::transport
