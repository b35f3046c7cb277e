#include "companion/compare/shown_command.h"

#include <algorithm>
#include <array>

#include "base/redaction.h"
#include "companion/compare/command.h"

namespace martlet::compare {
namespace {

constexpr std::string_view kHidden = "***";
constexpr std::string_view kWordBreaks = " \t\r\n";

// Servers take one dash or two.
std::string_view FlagOf(std::string_view word) {
  if (!word.starts_with('-')) return {};
  word.remove_prefix(word.starts_with("--") ? 2 : 1);
  return word.substr(0, word.find('='));
}

bool IsPasswordFlag(std::string_view word) {
  return FlagOf(word) == "pass" || FlagOf(word) == "password";
}

// A user without a password is a token.
bool TakesSecret(std::string_view word, bool has_password) {
  const std::string_view flag = FlagOf(word);
  return IsPasswordFlag(word) || flag == "token" || flag == "auth" ||
         (flag == "user" && !has_password);
}

// The name of a variable does not tell whether it holds a secret, so only those are shown that a
// reader needs to repeat the measurement.
bool TunesProgram(std::string_view variable) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"GLIBC_TUNABLES", "GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT", "PATH", "TMPDIR"});
  return std::ranges::count(kNames, variable) > 0 || variable.starts_with("LD_") ||
         variable.starts_with("MALLOC_") || variable.starts_with("MIMALLOC_");
}

// A URL with a blank in its password is none.
bool IsCommandLine(std::string_view word) {
  const size_t blank = word.find_first_of(kWordBreaks);
  const std::string_view first = word.substr(0, blank);
  return blank != word.npos && (!first.contains("://") || AssignmentAt(first) != first.npos);
}

std::string ShownVariable(const std::string& word) {
  const size_t equals = AssignmentAt(word);
  if (equals == word.npos || TunesProgram(word.substr(0, equals))) return word;
  return word.substr(0, equals + 1).append(kHidden);
}

std::string ShownValue(const std::string& word) {
  if (IsCommandLine(word)) return ShownCommand(word);
  if (AssignmentAt(word) != word.npos) return ShownVariable(word);
  const bool is_path = (word.starts_with('/') || word.starts_with("./")) && !word.contains("://");
  return is_path ? word : base::WithoutUserInfo(word, kHidden);
}

}  // namespace

std::vector<std::string> ShownWords(const std::vector<std::string>& words) {
  const bool has_password = std::ranges::any_of(words, &IsPasswordFlag);
  std::vector<std::string> shown;
  bool is_secret = false;
  for (const std::string& word : words) {
    const bool takes_secret = TakesSecret(word, has_password);
    const size_t equals = word.find('=');
    if (is_secret) {
      shown.emplace_back(kHidden);
    } else if (word.starts_with('-') && equals < word.find_first_of(" :@")) {
      shown.push_back(word.substr(0, equals + 1) +
                      (takes_secret ? std::string(kHidden) : ShownValue(word.substr(equals + 1))));
    } else {
      shown.push_back(ShownValue(word));
    }
    is_secret = takes_secret && equals == word.npos;
  }
  return shown;
}

std::string ShownCommand(std::string_view line) {
  const absl::StatusOr<std::vector<std::string>> words = SplitWords(line);
  if (!words.ok()) return std::string(kHidden);
  // Here such a word sets a variable, even with blanks. Elsewhere it may begin a command line.
  std::vector<std::string> shown = *words;
  std::ranges::transform(shown, shown.begin(), &ShownVariable);
  shown = ShownWords(shown);
  if (shown == *words) return std::string(line);
  std::string text;
  for (const std::string& word : shown)
    text.append(text.empty() ? "" : " ").append(QuoteWord(word));
  return text;
}

std::string ShownText(std::string text, const std::vector<std::string>& words) {
  const std::vector<std::string> shown = ShownWords(words);
  // A short password also occurs within other words, and hiding it there would give it away.
  const auto is_edge = [&](size_t at) {
    return at >= text.size() || kWordBreaks.contains(text[at]) ||
           std::string_view("\"',:;=").contains(text[at]);
  };
  for (size_t i = 0; i < words.size(); ++i) {
    if (words[i] == shown[i] || words[i].empty()) continue;
    for (size_t at = 0; (at = text.find(words[i], at)) != text.npos;) {
      const bool is_whole = (at == 0 || is_edge(at - 1)) && is_edge(at + words[i].size());
      if (is_whole) text.replace(at, words[i].size(), shown[i]);
      at += is_whole ? shown[i].size() : 1;
    }
  }
  return text;
}

}  // namespace martlet::compare
