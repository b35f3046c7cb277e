// Tables of plain cells, which all formats share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "companion/report/style.h"

namespace martlet::report {

/// Unescaped cells. The first row has the headings.
using TextRows = std::vector<std::vector<std::string>>;

/// For a terminal. The last column has words, and the others are aligned to the right.
std::string AlignedTable(TextRows rows, const Style& style);
/// The same in HTML.
std::string TextTableHtml(std::string_view caption, const TextRows& rows);

/// The lines below the tables of a report, for a terminal.
std::string RemarksText(const std::vector<std::string>& errors,
                        const std::vector<std::string>& warnings,
                        const std::vector<std::string>& notes, const Style& style);
/// The same as a Markdown list after an empty line; empty if there is nothing to say.
std::string RemarksMarkdown(const std::vector<std::string>& errors,
                            const std::vector<std::string>& warnings);

}  // namespace martlet::report
