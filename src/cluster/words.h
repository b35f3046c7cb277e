// Reading the `key=value` words of records and notices.
#pragma once

#include <charconv>
#include <cstdint>
#include <string_view>
#include <utility>

namespace martlet::cluster {

/// The text before the first `mark`, and that behind it.
inline std::pair<std::string_view, std::string_view> SplitAt(std::string_view text, char mark) {
  const size_t at = text.find(mark);
  return {text.substr(0, at), at == text.npos ? std::string_view() : text.substr(at + 1)};
}

inline bool ReadNumber(std::string_view text, uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

/// Reads the number before the first space, and leaves what follows that in `text`.
inline bool TakeNumber(std::string_view& text, uint64_t& number) {
  const auto [word, rest] = SplitAt(text, ' ');
  text = rest;
  return ReadNumber(word, number);
}

inline bool ReadFlag(std::string_view text, bool& flag) {
  flag = text == "1";
  return flag || text == "0";
}

}  // namespace martlet::cluster
