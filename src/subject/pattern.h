// A filter that is prepared for many subjects. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::subject {

/// Answers like Matches(), but compares the literal text between two wildcards in one piece.
class Pattern {
 public:
  explicit Pattern(std::string filter);

  const std::string& text() const { return text_; }
  bool Matches(std::string_view subject) const;

 private:
  std::string text_;
  std::vector<uint32_t> ends_;  // of the literal pieces; a `*` follows each but the last
  bool has_tail_ = false;       // a `>` follows the last
};

}  // namespace martlet::subject
