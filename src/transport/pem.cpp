#include "transport/pem.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <absl/strings/escaping.h>

#include "base/ascii.h"

namespace martlet::transport {
namespace {

// The type in a line like "-----BEGIN type-----".
std::optional<std::string_view> BoundaryType(std::string_view line, std::string_view prefix) {
  constexpr std::string_view kDashes = "-----";
  if (!line.starts_with(prefix)) return std::nullopt;
  line = base::Trim(line.substr(prefix.size()));
  if (!line.ends_with(kDashes)) return std::nullopt;
  line.remove_suffix(kDashes.size());
  return line;
}

}  // namespace

std::vector<PemBlock> ParsePem(std::string_view text) {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  std::vector<PemBlock> blocks;
  std::optional<PemBlock> open;
  std::string encoded;
  while (!text.empty()) {
    std::string_view line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
    // On any line, because chains are made by joining files.
    if (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
    if (const auto begin = BoundaryType(line, "-----BEGIN ")) {
      open = PemBlock{.type = std::string(*begin), .bytes = {}};
      encoded.clear();
    } else if (!open) {
      continue;
    } else if (const auto end = BoundaryType(line, "-----END ")) {
      std::erase_if(encoded, [](char c) { return c == ' ' || c == '\t' || c == '\r'; });
      if (*end == open->type && encoded.size() % 4 == 0 &&
          absl::Base64Unescape(encoded, &open->bytes)) {
        blocks.push_back(std::move(*open));
      }
      open.reset();
    } else if (encoded.empty() && line.find(':') != line.npos) {
      open->has_headers = true;
    } else {
      encoded += line;
    }
  }
  return blocks;
}

}  // namespace martlet::transport
