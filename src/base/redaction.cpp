#include "base/redaction.h"

#include <algorithm>
#include <cstddef>

#include "base/go_text.h"

namespace martlet::base {
namespace {

// So many bytes are passed over, and `shown` stands for them unless it is empty.
struct Finding {
  size_t bytes = 0;
  std::string shown = {};
};

bool IsBase32(char c) { return (c >= 'A' && c <= 'Z') || (c >= '2' && c <= '7'); }
bool IsBase64Url(char c) {
  return IsBase32(c) || IsDigit(c) || (c >= 'a' && c <= 'z') || c == '-' || c == '_';
}

size_t RunLength(std::string_view text, bool (*belongs)(char)) {
  return static_cast<size_t>(std::ranges::find_if_not(text, belongs) - text.begin());
}

// The header is JSON in base64, so it begins like this. Alone, it is no secret.
Finding JwtAt(std::string_view text) {
  if (!text.starts_with("eyJ")) return {};
  const size_t header = RunLength(text, &IsBase64Url);
  if (!text.substr(header).starts_with('.')) return {header};
  return {RunLength(text, [](char c) { return IsBase64Url(c) || c == '.'; }),
          std::string(kRedacted)};
}

// The second letter is the kind of key.
Finding SeedAt(std::string_view text) {
  constexpr size_t kSeedBytes = 58;
  if (!IsBase32(text[0])) return {};
  const size_t bytes = RunLength(text, &IsBase32);
  const bool is_seed =
      bytes == kSeedBytes && text[0] == 'S' && std::string_view("ACNOUX").contains(text[1]);
  return {bytes, is_seed ? std::string(kRedacted) : ""};
}

// As Url::Redacted() writes it. A user without a password is a token.
Finding UserInfoAt(std::string_view text) {
  constexpr std::string_view kStart = "://";
  if (!text.starts_with(kStart)) return {};
  text.remove_prefix(kStart.size());
  const size_t at = text.substr(0, text.find_first_of("/ \t\r\n\"")).rfind('@');
  if (at == text.npos || text.substr(0, at) == kRedacted) return {};
  const size_t colon = text.substr(0, at).find(':');
  const std::string_view user = text.substr(0, colon == text.npos ? 0 : colon + 1);
  return {kStart.size() + at, std::string(kStart).append(user).append("xxxxx")};
}

std::string Hide(std::string_view text, Finding (*find_at)(std::string_view)) {
  std::string out;
  size_t copied = 0;
  for (size_t at = 0; at < text.size();) {
    const Finding found = find_at(text.substr(at));
    if (!found.shown.empty()) {
      out.append(text.substr(copied, at - copied)).append(found.shown);
      copied = at + found.bytes;
    }
    at += std::max<size_t>(found.bytes, 1);
  }
  return out.append(text.substr(copied));
}

}  // namespace

std::string WithoutSecrets(std::string_view text) {
  return Hide(Hide(Hide(text, &JwtAt), &SeedAt), &UserInfoAt);
}

std::string WithoutUserInfo(std::string url, std::string_view mark) {
  const size_t at = url.rfind('@');
  if (at == url.npos) return url;
  const size_t scheme = url.find("://");
  const size_t begin = scheme < at ? scheme + 3 : 0;
  return url.replace(begin, at - begin, mark);
}

std::string_view QuotablePart(std::string_view input) {
  constexpr size_t kBinaryBytesMax = 3;  // enough to recognize TLS or MQTT
  const auto is_binary = [](unsigned char c) { return c < '\t' || (c > '\r' && c < ' '); };
  const auto binary = static_cast<size_t>(std::ranges::find_if(input, is_binary) - input.begin());
  input = input.substr(0, std::max(binary, kBinaryBytesMax));
  return input.substr(0, input.find_first_of("{\"?"));
}

}  // namespace martlet::base
