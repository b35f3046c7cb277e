#include "config/problems.h"

#include <algorithm>

#include "base/go_text.h"
#include "base/nearest_word.h"
#include "base/text.h"

namespace martlet::config {
namespace {

using base::GoQuote;
using base::NearestWord;

constexpr size_t kExcerptBytesMax = 160;  // of a line of the file

// Whether the line could hold what must not be shown.
bool MayHoldSecret(std::string_view line) {
  const std::string lower = base::Lower(line);
  for (const std::string_view word :
       {"pass", "token", "seed", "key", "ek", "jwt", "creds", "secret", "$2", "@"}) {
    if (lower.find(word) != lower.npos) return true;
  }
  return false;
}

}  // namespace

std::string Problem::line() const { return where ? where->text() + ": " + text : text; }

std::string Problem::excerpt() const {
  std::string out;
  if (where && where->source != nullptr) {
    const std::string_view text_of_file = where->source->text;
    size_t start = 0;
    for (int line = 1; line < where->line && start < text_of_file.size(); ++line) {
      start = std::min(text_of_file.find('\n', start), text_of_file.size() - 1) + 1;
    }
    const std::string_view rest = text_of_file.substr(std::min(start, text_of_file.size()));
    std::string_view shown = rest.substr(0, rest.find_first_of("\r\n"));
    // Positions on the first line count from 0, on others from the newline before.
    const auto column = static_cast<size_t>(std::max(0, where->pos - (where->line > 1 ? 1 : 0)));
    if (column <= shown.size() && column < kExcerptBytesMax && !shown.empty() &&
        !MayHoldSecret(shown)) {
      shown = shown.substr(0, kExcerptBytesMax);
      std::string mark;
      for (const char c : shown.substr(0, column)) {
        if ((c & 0xC0) != 0x80) mark += c == '\t' ? '\t' : ' ';
      }
      out += "    " + std::string(shown) + "\n    " + mark + "^";
      if (!hint.empty()) out += " " + hint;
      return out + "\n";
    }
  }
  return hint.empty() ? out : "    " + hint + "\n";
}

void Problems::Note(const Location& where, std::string text) {
  Problem note{where, std::move(text), {}};
  const bool known = std::any_of(notes_.begin(), notes_.end(), [&](const Problem& other) {
    return other.line() == note.line();  // a value may be looked at more than once
  });
  if (!known) notes_.push_back(std::move(note));
}

void Problems::WarnOfUse(const Location& where, std::string_view field, std::string_view reason) {
  Warn(where, "invalid use of field " + GoQuote(field) + ": " + std::string(reason));
}

void Problems::UnknownField(const Location& where, std::string_view field,
                            const std::vector<std::string_view>& known) {
  const std::string_view nearest = NearestWord(field, known);
  Error(where, "unknown field " + GoQuote(field),
        nearest.empty() ? std::string() : "did you mean " + GoQuote(nearest) + "?");
}

std::string Problems::lines() const {
  std::string out;
  for (const std::vector<Problem>* problems : {&warnings_, &errors_}) {
    for (const Problem& problem : *problems) out += problem.line() + "\n";
  }
  return out;
}

std::string Problems::notes() const {
  std::string out;
  for (const Problem& note : notes_) out += "    " + note.line() + "\n";
  return out;
}

std::string Problems::text() const {
  std::string out;
  for (const std::vector<Problem>* problems : {&warnings_, &errors_}) {
    for (const Problem& problem : *problems) out += problem.line() + "\n" + problem.excerpt();
  }
  return out;
}

}  // namespace martlet::config
