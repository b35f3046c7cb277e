#include <algorithm>

#include "companion/report/comparison.h"
#include "companion/report/markdown.h"
#include "companion/report/number.h"
#include "companion/report/summary.h"

namespace martlet::report {
namespace {

/// A backtick would end a code span even behind a backslash.
std::string CodeCell(std::string_view text) {
  return text.find('`') == text.npos ? "`" + Cell(text) + "`" : Cell(text);
}

std::string FigureRow(const ComparedScenario& scenario, const ComparedFigure& figure) {
  const Scale scale = FigureScale(figure);
  std::vector<std::string> cells = {Cell(scenario.name), Cell(figure.label),
                                    std::to_string(scenario.rounds)};
  for (size_t i = 0; i < figure.spreads.size(); ++i) {
    std::string cell = scale.Text(figure.spreads[i].median);
    if (i < figure.verdict_texts.size() && !figure.verdict_texts[i].empty()) {
      cell += "<br>" + Cell(figure.verdict_texts[i]);
    }
    cells.push_back(std::move(cell));
  }
  return Row(cells);
}

std::string Circumstances(const Comparison& comparison) {
  const Provenance& provenance = comparison.provenance;
  std::string out = "Measured " + provenance.date.substr(0, provenance.date.find('T')) + " by " +
                    Cell(provenance.version) + " with\n\n    " +
                    Printable(provenance.command_line) + "\n\n| Machine | |\n|---|---|\n";
  for (const auto& [name, value] : provenance.machine.Rows()) out += Row({Cell(name), Cell(value)});
  out += "\n| Server | Version | Command |\n|---|---|---|\n";
  for (const ComparedServer& server : comparison.servers) {
    out += Row({Cell(server.label),
                Cell(server.version + " (" + server.language + ")" + server.ShardsSuffix()),
                CodeCell(server.command.empty() ? server.url : server.command)});
  }
  return out + "\n";
}

std::string MarkdownSection(const std::string& title, const std::string& body) {
  return body.empty() ? "" : "\n## " + title + "\n\n" + body;
}

/// Empty if the figure says something about at least one server.
std::string WhyLeftOut(const ComparedFigure& figure) {
  if (figure.own_ratios.size() < 2) return {};
  bool scatters = false;
  for (size_t i = 1; i < figure.own_ratios.size(); ++i) {
    const measure::Ratio& ratio = figure.own_ratios[i];
    if (ratio.rounds == 0) continue;
    if (ratio.rounds == 1 || !measure::IsInconclusive(ratio)) return {};
    scatters = true;
  }
  if (!scatters) return "at least one round gave no value above zero";
  const Scale scale = FigureScale(figure);
  std::string ranges;
  for (const measure::Spread& spread : figure.spreads) {
    ranges += (ranges.empty() ? "" : " against ") + scale.Number(spread.min) + " to " +
              scale.Text(spread.max);
  }
  return "the rounds scatter too much (" + ranges + ")";
}

/// Counts all figures, so that a summary cannot hide a bad result.
std::string VerdictCounts(const Comparison& comparison) {
  std::vector<measure::Verdict> all;
  for (const ComparedScenario& scenario : comparison.scenarios) {
    for (const ComparedFigure& figure : scenario.figures) {
      if (figure.judged)
        all.push_back(measure::Judge(figure.own_ratios[1], figure.higher_is_better));
    }
  }
  const auto count = [&all](measure::Verdict verdict) {
    return std::to_string(std::count(all.begin(), all.end(), verdict));
  };
  return "All figures, each judged by itself: " + count(measure::Verdict::kBBetter) + " better, " +
         count(measure::Verdict::kBWorse) + " worse, " + count(measure::Verdict::kNoDifference) +
         " undecided.\n";
}

std::string MarkdownSummary(const Comparison& comparison) {
  const std::vector<Headline> headlines = Headlines(comparison);
  if (headlines.empty()) return {};
  const std::string first = Cell(comparison.servers[0].label);
  const std::string second = Cell(comparison.servers[1].label);
  std::string out = second + " relative to " + first + "; a longer bar is better:\n\n" +
                    HeadlineChart(headlines, comparison.servers[0].label) + "\n" +
                    TableHead({"Scenario", "Figure", first, second, "Verdict"});
  for (const auto& [scenario, figure] : headlines) {
    const Scale scale = FigureScale(*figure);
    out += Row({Cell(scenario->name), Cell(figure->label), scale.Text(figure->spreads[0].median),
                scale.Text(figure->spreads[1].median), Cell(figure->verdict_texts[1])});
  }
  return out + "\n" + VerdictCounts(comparison);
}

}  // namespace

std::string ComparisonMarkdown(const Comparison& comparison) {
  std::vector<std::string> head = {"Scenario", "Figure", "Rounds"};
  for (const ComparedServer& server : comparison.servers) head.push_back(Cell(server.label));
  std::string table = TableHead(head);
  std::string faults;
  std::string left_out;
  std::string remarks;
  for (const ComparedScenario& scenario : comparison.scenarios) {
    for (const ComparedFigure& figure : scenario.figures) {
      if (!figure.judged) continue;
      if (const std::string why = WhyLeftOut(figure); why.empty()) {
        table += FigureRow(scenario, figure);
      } else {
        left_out +=
            "- " + Cell(scenario.name) + ", " + Cell(figure.label) + ": " + Cell(why) + "\n";
      }
    }
    for (const std::string& fault : scenario.faults) {
      faults += "- FAILED, " + Cell(scenario.name) + ": " + Cell(fault) + "\n";
    }
    for (const std::string& warning : scenario.warnings) {
      remarks += "- " + Cell(scenario.name) + ": " + Cell(warning) + "\n";
    }
  }
  for (const std::string& note : comparison.notes) remarks += "- " + Cell(note) + "\n";
  for (const std::string& warning : comparison.warnings) remarks += "- " + Cell(warning) + "\n";
  return "# Servers compared\n" + MarkdownSection("Failures", faults) +
         MarkdownSection("Summary", MarkdownSummary(comparison)) +
         MarkdownSection("All figures", Circumstances(comparison) + table +
                                            "\nValues are medians of the rounds.\n" +
                                            VerdictLegend()) +
         MarkdownSection("Left out", left_out) + MarkdownSection("Remarks", remarks);
}

}  // namespace martlet::report
