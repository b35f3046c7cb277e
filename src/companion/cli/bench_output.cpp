#include "companion/cli/bench_output.h"

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <unistd.h>

#include <martlet/version.h>

#include "base/cpus.h"
#include "base/go_text.h"
#include "companion/compare/command.h"
#include "companion/compare/shown_command.h"
#include "companion/doctor/verdict.h"
#include "companion/report/csv.h"
#include "companion/report/hdr.h"
#include "companion/report/html.h"
#include "companion/report/json.h"

namespace martlet::cli {
namespace {

absl::Status WriteFile(const std::string& path, const std::string& text) {
  if (path.empty()) return absl::OkStatus();
  const bool to_stdout = path == "-";
  FILE* const file = to_stdout ? stdout : std::fopen(path.c_str(), "w");
  if (file == nullptr) return absl::UnavailableError(path + ": " + base::GoErrno(errno));
  const bool written = std::fwrite(text.data(), 1, text.size(), file) == text.size();
  const bool flushed = (to_stdout ? std::fflush(file) : std::fclose(file)) == 0;
  if (written && flushed) return absl::OkStatus();
  return absl::UnavailableError(path + ": " + base::GoErrno(errno));
}

absl::Status WriteHdr(const std::string& path, const std::vector<load::Result>& results) {
  if (path.empty()) return absl::OkStatus();
  for (const load::Result& result : results) {
    for (const load::Latency& latency : result.latencies) {
      const bool alone = results.size() == 1 && result.latencies.size() == 1;
      absl::Status written =
          WriteFile(alone ? path : report::HdrFileName(path, latency), report::HdrText(latency));
      if (!written.ok()) return written;
    }
  }
  return absl::OkStatus();
}

CLI::App& AddCommonOutputs(CLI::App& app, OutputFlags& flags) {
  CLI::Option_group& output = *app.add_option_group("Output");
  output.add_option("--json", flags.json, "Write everything as JSON; - for standard output")
      ->type_name("FILE");
  output.add_option("--report", flags.html, "Write a self-contained HTML page")->type_name("FILE");
  output.add_flag("--quiet", flags.quiet, "No progress");
  return output;
}

}  // namespace

void OutputFlags::AddTo(CLI::App& app) {
  CLI::App& output = AddCommonOutputs(app, *this);
  output.add_option("--csv", csv, "Write all figures as CSV; - for standard output")
      ->type_name("FILE");
  output.add_option("--hdr", hdr, "Write latencies in the text format of HdrHistogram")
      ->type_name("FILE");
}

void OutputFlags::AddForSweepTo(CLI::App& app) {
  CLI::App& output = AddCommonOutputs(app, *this);
  AddMarkdownTo(output);
  output.add_option("--svg", svg, "Write the chart as SVG; - for standard output")
      ->type_name("FILE");
}

void OutputFlags::AddMarkdownTo(CLI::App& app) {
  app.add_option("--markdown", markdown, "Write the table as Markdown; - for standard output")
      ->type_name("FILE");
}

absl::Status OutputFlags::CheckWritable() const {
  for (const std::string& path : {json, csv, hdr, html, markdown, svg}) {
    if (path.empty() || path == "-" || ::access(path.c_str(), W_OK) == 0) continue;
    const size_t slash = path.rfind('/');
    const std::string folder = slash == path.npos ? "." : path.substr(0, slash + 1);
    if (errno == ENOENT && ::access(folder.c_str(), W_OK) == 0) continue;
    return absl::UnavailableError(path + ": " + base::GoErrno(errno));
  }
  return absl::OkStatus();
}

bool WantsColour(int fd) {
  // Nobody changes the environment of this process.
  const char* const no_colour = std::getenv("NO_COLOR");  // NOLINT(concurrency-mt-unsafe)
  return isatty(fd) == 1 && (no_colour == nullptr || *no_colour == '\0');
}

report::Provenance MakeProvenance(const std::vector<std::string>& arguments) {
  report::Provenance out;
  for (const std::string& word : compare::ShownWords(arguments)) {
    if (!out.command_line.empty()) out.command_line += ' ';
    out.command_line += compare::QuoteWord(word);
  }
  out.version = std::string("martlet ") + kVersion;
  const time_t now = std::time(nullptr);
  tm utc{};
  gmtime_r(&now, &utc);
  char date[32];
  std::strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &utc);
  out.date = date;
  out.machine = measure::ReadMachine();
  out.machine.verdict = doctor::HostVerdict(base::AllowedCpus());
  return out;
}

absl::Status WriteOutputs(const OutputFlags& flags, const report::Provenance& provenance,
                          const std::vector<load::Result>& results) {
  absl::Status status;
  const auto write = [&](const std::string& path, const auto& text) {
    if (!path.empty()) status.Update(WriteFile(path, text()));
  };
  write(flags.json, [&] { return report::ResultsJson(provenance, results); });
  write(flags.csv, [&] { return report::ResultsCsv(results); });
  write(flags.html, [&] {
    return report::HtmlReport(
        {.title = {}, .provenance = provenance, .results = results, .comparison = {}});
  });
  status.Update(WriteHdr(flags.hdr, results));
  return status;
}

absl::Status WriteOutputs(const OutputFlags& flags, const compare::Outcome& outcome) {
  absl::Status status;
  const auto write = [&](const std::string& path, const auto& text) {
    if (!path.empty()) status.Update(WriteFile(path, text()));
  };
  write(flags.markdown, [&] { return report::ComparisonMarkdown(outcome.comparison); });
  write(flags.json, [&] { return report::ComparisonJson(outcome.comparison); });
  write(flags.csv, [&] { return report::ComparisonCsv(outcome.comparison); });
  write(flags.html, [&] {
    std::vector<load::Result> results;
    if (outcome.limit) results.push_back(*outcome.limit);
    return report::HtmlReport({.title = {},
                               .provenance = outcome.comparison.provenance,
                               .results = std::move(results),
                               .comparison = outcome.comparison});
  });
  return status;
}

absl::Status WriteOutputs(const OutputFlags& flags, const report::Sweep& sweep) {
  absl::Status status = WriteFile(flags.markdown, report::SweepMarkdown(sweep));
  status.Update(WriteFile(flags.json, report::SweepJson(sweep)));
  status.Update(WriteFile(flags.svg, report::SweepSvg(sweep)));
  report::ReportInput page;
  page.provenance = sweep.provenance;
  page.sweep = sweep;
  status.Update(WriteFile(flags.html, report::HtmlReport(page)));
  return status;
}

absl::Status WriteOutputs(const OutputFlags& flags, const report::Scaling& scaling) {
  absl::Status status = WriteFile(flags.markdown, report::ScalingMarkdown(scaling));
  status.Update(WriteFile(flags.json, report::ScalingJson(scaling)));
  status.Update(WriteFile(flags.svg, report::ScalingSvg(scaling)));
  report::ReportInput page;
  page.provenance = scaling.provenance;
  page.scaling = scaling;
  status.Update(WriteFile(flags.html, report::HtmlReport(page)));
  return status;
}

}  // namespace martlet::cli
