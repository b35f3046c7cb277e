#include "auth/distinguished_name.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/ascii.h"
#include "base/go_text.h"

namespace martlet::auth {
namespace {

// Behind a backslash: one of the characters that have a meaning, or two hexadecimal digits.
std::optional<char> ReadEscaped(std::string_view& text) {
  constexpr std::string_view kSpecial = " \"#+,;<=>\\";
  if (text.empty()) return std::nullopt;
  const char first = text.front();
  text.remove_prefix(1);
  if (kSpecial.find(first) != kSpecial.npos) return first;
  if (text.empty()) return std::nullopt;
  const int high = base::HexDigit(first);
  const int low = base::HexDigit(text.front());
  text.remove_prefix(1);
  if (high < 0 || low < 0) return std::nullopt;
  return static_cast<char>(high * 16 + low);
}

// Reads up to one of `ends`, without the blanks around it.
std::optional<std::string> ReadWord(std::string_view& text, std::string_view ends) {
  std::string word;
  size_t without_blanks = 0;
  while (!text.empty() && ends.find(text.front()) == ends.npos) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c == '\\') {
      const auto escaped = ReadEscaped(text);
      if (!escaped) return std::nullopt;
      word += *escaped;
      without_blanks = word.size();
    } else if (c != ' ') {
      word += c;
      without_blanks = word.size();
    } else if (!word.empty()) {
      word += c;
    }
  }
  word.resize(without_blanks);
  return word;
}

std::string KeyOf(std::vector<DistinguishedName::Part> parts) {
  std::string key;
  for (DistinguishedName::Part& part : parts) {
    std::sort(part.begin(), part.end());
    for (const DistinguishedName::Attribute& attribute : part) {
      key += base::GoQuote(attribute.type) + base::GoQuote(attribute.value);
    }
    key += ',';
  }
  return key;
}

}  // namespace

std::optional<DistinguishedName> DistinguishedName::Parse(std::string_view text) {
  std::vector<Part> parts(1);
  for (;;) {
    auto type = ReadWord(text, "=,+");
    if (!type || type->empty() || text.empty() || text.front() != '=') return std::nullopt;
    text.remove_prefix(1);
    if (!text.empty() && text.front() == '#') return std::nullopt;
    auto value = ReadWord(text, ",+");
    if (!value) return std::nullopt;
    for (char& c : *type) {
      if (c >= 'a' && c <= 'z') c = static_cast<char>(c - 'a' + 'A');
    }
    parts.back().push_back({*std::move(type), *std::move(value)});
    if (text.empty() || base::Trim(text, " ") == ",") return DistinguishedName(std::move(parts));
    if (text.front() == ',') parts.emplace_back();
    text.remove_prefix(1);
  }
}

std::string DistinguishedName::Key() const { return KeyOf(parts_); }

std::string DistinguishedName::KeyOfAnyOrder() const {
  std::vector<Part> parts = parts_;
  for (Part& part : parts) std::sort(part.begin(), part.end());
  std::sort(parts.begin(), parts.end());
  return KeyOf(std::move(parts));
}

}  // namespace martlet::auth
