#include "subject/pattern.h"

#include <utility>

#include "subject/subject.h"

namespace martlet::subject {

Pattern::Pattern(std::string filter)
    : text_(std::move(filter)), has_tail_(text_ == ">" || text_.ends_with(".>")) {
  ForEachToken(text_, [&](std::string_view token) {
    if (token == "*") ends_.push_back(static_cast<uint32_t>(token.data() - text_.data()));
    return true;
  });
  ends_.push_back(static_cast<uint32_t>(text_.size() - (has_tail_ ? 1 : 0)));
}

[[gnu::flatten]] bool Pattern::Matches(std::string_view subject) const {
  const char* at = subject.data();
  const char* const end = at + subject.size();
  size_t begin = 0;
  for (const uint32_t piece_end : ends_) {
    if (begin != 0) {
      while (at != end && *at != '.') ++at;
    }
    const size_t bytes = piece_end - begin;
    if (static_cast<size_t>(end - at) < bytes || !EqualBytes(text_.data() + begin, at, bytes))
      return false;
    at += bytes;
    begin = size_t{piece_end} + 1;
  }
  return has_tail_ || at == end;
}

}  // namespace martlet::subject
