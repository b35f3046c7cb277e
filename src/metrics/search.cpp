#include "metrics/search.h"

#include <algorithm>
#include <utility>

#include <absl/strings/ascii.h>

#include "base/ascii.h"

namespace martlet::metrics {

Search::Search(std::string_view text) {
  while (!(text = base::Trim(text, " ")).empty()) {
    // A client's name may have blanks, so quotes keep words together.
    const size_t quote = text.front() == '"' ? text.find("\" ", 1) : text.npos;
    const size_t end = quote != text.npos                          ? quote + 1
                       : text.front() == '"' && text.back() == '"' ? text.size()
                                                                   : text.find(' ');
    const std::string_view part = text.substr(0, end);
    text.remove_prefix(part.size());
    Word word = {.is_whole = part.size() > 2 && part.front() == '"' && part.back() == '"'};
    word.lower = word.is_whole ? part.substr(1, part.size() - 2) : part;
    absl::AsciiStrToLower(&word.lower);
    words_.push_back(std::move(word));
  }
}

bool Search::Word::IsIn(std::initializer_list<std::string_view> fields) const {
  return std::ranges::any_of(fields, [this](std::string_view field) {
    return is_whole ? base::EqualNoCase(field, lower)
                    : !std::ranges::search(field, lower, {}, &absl::ascii_tolower).empty();
  });
}

bool Search::Matches(std::initializer_list<std::string_view> fields) const {
  return std::ranges::all_of(words_, [&](const Word& word) { return word.IsIn(fields); });
}

Search Search::Without(std::initializer_list<std::string_view> fields) const {
  Search rest;
  for (const Word& word : words_) {
    if (!word.IsIn(fields)) rest.words_.push_back(word);
  }
  return rest;
}

}  // namespace martlet::metrics
