#include "clients/message.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include <absl/strings/str_split.h>

#include "json/reader.h"

namespace martlet::simulator {

uint64_t ToNumber(const std::string& text) { return std::strtoull(text.c_str(), nullptr, 10); }

std::string JsonField(std::string_view object, std::string_view path) {
  const size_t dot = path.find('.');
  std::string found;
  (void)json::ReadObject(object, [&](std::string_view name, const json::Value& value) {
    if (name == path.substr(0, dot)) found = value.boolean ? "true" : value.text;
  });
  return dot == path.npos || found.empty() ? found : JsonField(found, path.substr(dot + 1));
}

uint64_t Message::Status() const {
  return headers.starts_with("NATS/1.0 ") ? ToNumber(headers.substr(9, 3)) : 0;
}

std::string Message::Header(const std::string& name) const {
  const size_t line = headers.find("\n" + name + ": ");
  if (line == headers.npos) return {};
  const size_t begin = line + name.size() + 3;
  return headers.substr(begin, headers.find('\r', begin) - begin);
}

uint64_t Message::Error() const {
  return body.starts_with('{') ? Number("error.err_code") : Status();
}

uint64_t Message::StreamSequence() const {
  const std::vector<std::string> tokens = absl::StrSplit(reply, '.');
  return ToNumber(tokens.at(tokens.size() == 9 ? 5 : 7));
}

int64_t Message::Deliveries() const {
  const std::vector<std::string> tokens = absl::StrSplit(reply, '.');
  return static_cast<int64_t>(ToNumber(tokens.at(tokens.size() == 9 ? 4 : 6)));
}

std::string Message::Describe() const {
  std::string text = headers + body.substr(0, std::min<size_t>(300, body.find("  ")));
  std::erase(text, '\r');
  std::ranges::replace(text, '\n', '|');
  return text;
}

}  // namespace martlet::simulator
