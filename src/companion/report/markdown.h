// Markdown text: escaping and tables.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace martlet::report {

/// Fit for a cell: one line, without what would end it or make a tag, a link or a code span.
std::string Cell(std::string_view text);

/// One line of a table. The cells are not escaped.
std::string Row(const std::vector<std::string>& cells);
/// The headings, and the line below them.
std::string TableHead(const std::vector<std::string>& cells);

/// A whole table with escaped cells. The first row has the headings.
std::string MarkdownTable(std::vector<std::vector<std::string>> rows);

}  // namespace martlet::report
