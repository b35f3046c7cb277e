// HTML text: escaping and tables.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet::report {

/// Escapes `text` for element contents and quoted attributes. Control characters other than tab and
/// newline, and invalid UTF-8, become U+FFFD.
std::string Escape(std::string_view text);

/// Returns "<tag>escaped text</tag>", with a class if one is given.
std::string Element(std::string_view tag, std::string_view text, std::string_view css_class = "");

/// Returns "<tag class="...">html</tag>". `html` is not escaped.
std::string Wrap(std::string_view tag, std::string_view html, std::string_view css_class = "");

/// One table in a box that scrolls horizontally on narrow pages. Cells are texts and are escaped.
/// The first column names the row, and the others are numbers, aligned to the right.
class Table {
 public:
  explicit Table(std::string_view caption) : caption_(caption) {}

  /// `text_columns` is the number of final columns with text, which are aligned to the left.
  void Head(const std::vector<std::string>& cells, size_t text_columns = 0);
  void Row(const std::vector<std::string>& cells);
  std::string Html() const;

 private:
  std::string caption_;
  std::string head_;
  std::string rows_;
  size_t columns_ = 0;
  size_t text_columns_ = 0;
};

/// Returns names and values as a description list. Newlines in values are preserved.
std::string RowsHtml(const std::vector<std::pair<std::string, std::string>>& rows);

/// Returns a list of messages in a box. `kind` is "warning" or "fault". Empty if there are none.
std::string Notes(const std::vector<std::string>& texts, std::string_view kind);

}  // namespace martlet::report
