#include "mqtt/topic.h"

#include <algorithm>
#include <array>
#include <cstdint>

#include "mqtt/fields.h"
#include "mqtt/packet.h"

namespace martlet::mqtt {
namespace {

// Nearly all names need only their separators exchanged. The table has the byte to write, or 0 for
// one that needs a closer look.
constexpr std::array<char, 256> PlainBytes(char from, char to) {
  std::array<char, 256> table = {};
  for (char c = '!'; c <= '~'; ++c) table[static_cast<uint8_t>(c)] = c;
  for (const char c : std::string_view("./+#*>")) table[static_cast<uint8_t>(c)] = 0;
  table[static_cast<uint8_t>(from)] = to;
  return table;
}
constexpr std::array<char, 256> kPlainInTopic = PlainBytes('/', '.');
constexpr std::array<char, 256> kPlainInSubject = PlainBytes('.', '/');

// False: a byte is not plain, or a level is empty.
bool PutPlain(std::string_view name, const std::array<char, 256>& table, char separator, char* to) {
  bool is_plain = true;
  char last = separator;
  for (const char byte : name) {
    const char c = table[static_cast<uint8_t>(byte)];
    is_plain &= c != 0 && (c != separator || last != separator);
    *to++ = last = c;
  }
  return is_plain && last != separator;
}

bool AppendLevel(std::string_view level, std::string& subject) {
  if (level.empty() || level == "*" || level == ">") {
    subject += level.empty() ? "/" : level == "*" ? "/w" : "/g";
    return true;
  }
  for (const char c : level) {
    if (c == '+' || c == '#') return false;
    if (c == '.' || c == ' ') subject += '/';
    subject += c == '.' ? '/' : c == ' ' ? 's' : c;
  }
  return true;
}

bool ConvertLevels(std::string_view name, bool is_filter, std::string& subject) {
  subject.clear();
  if (name.empty() || !IsText(name)) return false;
  for (;; subject += '.') {
    const size_t end = name.find('/');
    const std::string_view level = name.substr(0, end);
    if (is_filter && (level == "+" || (level == "#" && end == std::string_view::npos))) {
      subject += level == "+" ? '*' : '>';
    } else if (!AppendLevel(level, subject)) {
      return false;
    }
    if (end == std::string_view::npos) return true;
    name.remove_prefix(end + 1);
  }
}

char* PutLevel(std::string_view token, char* to) {
  if (token == "/w" || token == "/g") {
    *to++ = token == "/w" ? '*' : '>';
    return to;
  }
  for (size_t i = 0; i < token.size(); ++i) {
    const std::string_view pair = token.substr(i, 2);
    if (pair == "//" || pair == "/s") {
      *to++ = pair == "//" ? '.' : ' ';
      ++i;
    } else if (token[i] != '/') {
      *to++ = token[i];
    }
  }
  return to;
}

}  // namespace

bool TopicToSubject(std::string_view topic, std::string& subject) {
  subject.resize(topic.size());
  return PutPlain(topic, kPlainInTopic, '.', subject.data()) ||
         ConvertLevels(topic, false, subject);
}

bool FilterToSubject(std::string_view filter, std::string& subject) {
  return ConvertLevels(filter, true, subject);
}

size_t PutTopic(std::string_view subject, char* to) {
  if (subject.size() > kFieldBytesMax) return 0;
  if (PutPlain(subject, kPlainInSubject, '/', to)) return subject.size();
  char* end = to;
  for (;; *end++ = '/') {
    const size_t dot = subject.find('.');
    end = PutLevel(subject.substr(0, dot), end);
    if (dot == std::string_view::npos) break;
    subject.remove_prefix(dot + 1);
  }
  const std::string_view topic(to, end);
  return IsText(topic) && topic.find_first_of("+#") == std::string_view::npos ? topic.size() : 0;
}

std::string SubjectToTopic(std::string_view subject) {
  std::string topic(subject.size(), '\0');
  topic.resize(PutTopic(subject, topic.data()));
  return topic;
}

FilterParts SplitFilter(std::string_view key) {
  constexpr std::string_view kShared = "$share.";
  FilterParts parts = {.subject = key, .group = {}, .parent = {}};
  if (key.starts_with(kShared)) {
    key.remove_prefix(kShared.size());
    const size_t dot = key.find('.');
    parts.group = key.substr(0, dot);
    if (dot == std::string_view::npos || parts.group == "/" || parts.group == "*") return {};
    parts.subject = key.substr(dot + 1);
  }
  if (parts.subject.ends_with(".>"))
    parts.parent = parts.subject.substr(0, parts.subject.size() - 2);
  return parts;
}

}  // namespace martlet::mqtt
