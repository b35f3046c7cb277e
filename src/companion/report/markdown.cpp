#include "companion/report/markdown.h"

#include "companion/report/number.h"

namespace martlet::report {

std::string Cell(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const bool links = (c == '(' || c == ':') && out.ends_with(']');
    if (c == '|' || c == '<' || c == '\\' || c == '`' || links) out += '\\';
    c == '\n' ? out += ", " : out += c;
  }
  return Printable(out);
}

std::string Row(const std::vector<std::string>& cells) {
  std::string out = "|";
  for (const std::string& cell : cells) out += " " + cell + " |";
  return out + "\n";
}

std::string TableHead(const std::vector<std::string>& cells) {
  return Row(cells) + Row(std::vector<std::string>(cells.size(), "---"));
}

std::string MarkdownTable(std::vector<std::vector<std::string>> rows) {
  std::string out;
  for (std::vector<std::string>& row : rows) {
    for (std::string& cell : row) cell = Cell(cell);
    out += out.empty() ? TableHead(row) : Row(row);
  }
  return out;
}

}  // namespace martlet::report
