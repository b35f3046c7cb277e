// Finds streams, consumers and connections by parts of their names. Pure.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::metrics {

/// Words with blanks between them. A row matches if each word is part of one of its fields, in any
/// case of the ASCII letters. A word in double quotes must be a whole field.
class Search {
 public:
  /// Each row is compared with each word, so callers refuse a longer text.
  static constexpr size_t kBytesMax = 1024;

  Search() = default;
  explicit Search(std::string_view text);

  /// An empty search matches every row.
  bool empty() const { return words_.empty(); }
  bool Matches(std::initializer_list<std::string_view> fields) const;
  /// The words that none of the fields has. A row within another one is searched for these.
  [[nodiscard]] Search Without(std::initializer_list<std::string_view> fields) const;

 private:
  struct Word {
    bool IsIn(std::initializer_list<std::string_view> fields) const;

    std::string lower;
    bool is_whole = false;
  };

  std::vector<Word> words_;
};

}  // namespace martlet::metrics
