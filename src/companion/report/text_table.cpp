#include "companion/report/text_table.h"

#include <algorithm>

#include "companion/report/markdown.h"
#include "companion/report/markup.h"
#include "companion/report/number.h"

namespace martlet::report {

std::string AlignedTable(TextRows rows, const Style& style) {
  std::vector<size_t> widths(rows.front().size());
  for (auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      row[i] = Printable(row[i]);
      widths[i] = std::max(widths[i], Width(row[i]));
    }
  }
  std::string out;
  for (const auto& row : rows) {
    std::string line;
    for (size_t i = 0; i + 1 < row.size(); ++i) line += PadLeft(row[i], widths[i] + 2);
    if (!row.back().empty()) line += "  " + row.back();
    out += (out.empty() ? style.Dim(line) : line) + "\n";
  }
  return out;
}

std::string TextTableHtml(std::string_view caption, const TextRows& rows) {
  Table table(caption);
  table.Head(rows.front(), 1);
  for (size_t i = 1; i < rows.size(); ++i) table.Row(rows[i]);
  return table.Html();
}

std::string RemarksText(const std::vector<std::string>& errors,
                        const std::vector<std::string>& warnings,
                        const std::vector<std::string>& notes, const Style& style) {
  std::string out;
  for (const std::string& error : errors) out += style.Bad(Printable(error)) + "\n";
  for (const std::string& warning : warnings) {
    out += style.Warning("warning: " + Printable(warning)) + "\n";
  }
  for (const std::string& note : notes) out += style.Dim(Printable(note)) + "\n";
  return out;
}

std::string RemarksMarkdown(const std::vector<std::string>& errors,
                            const std::vector<std::string>& warnings) {
  std::string list;
  for (const std::string& error : errors) list += "- Error: " + Cell(error) + "\n";
  for (const std::string& warning : warnings) list += "- Warning: " + Cell(warning) + "\n";
  return list.empty() ? "" : "\n" + list;
}

}  // namespace martlet::report
