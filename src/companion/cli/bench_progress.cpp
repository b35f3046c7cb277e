#include "companion/cli/bench_progress.h"

#include <unistd.h>

#include "companion/report/number.h"

namespace martlet::cli {

ProgressLine::ProgressLine(FILE* out, bool quiet)
    : out_(out), terminal_(isatty(fileno(out)) == 1), quiet_(quiet) {}

void ProgressLine::Show(const compare::Progress& progress) {
  using Kind = compare::Progress::Kind;
  if (progress.kind == Kind::kScenarioFailed || progress.kind == Kind::kRunDisturbed) {
    Clear();
    std::fprintf(out_, "%s on %s: %s\n", report::Printable(progress.scenario).c_str(),
                 report::Printable(progress.server).c_str(), std::string(progress.text).c_str());
    return;
  }
  if (quiet_) return;
  if (progress.kind == Kind::kRunBegins && terminal_) Begin(progress);
  if (progress.kind == Kind::kRunEnds && !terminal_) End(progress);
}

void ProgressLine::Begin(const compare::Progress& progress) {
  Clear();
  std::fprintf(out_, "[%zu/%zu] round %zu: %s on %s", progress.run, progress.runs, progress.round,
               report::Printable(progress.scenario).c_str(),
               report::Printable(progress.server).c_str());
  std::fflush(out_);
  shown_ = true;
}

void ProgressLine::End(const compare::Progress& progress) {
  const bool measured = progress.result != nullptr && !progress.result->figures.empty();
  std::fprintf(out_, "[%zu/%zu] round %zu: %s on %s: ", progress.run, progress.runs, progress.round,
               report::Printable(progress.scenario).c_str(),
               report::Printable(progress.server).c_str());
  if (measured) {
    const load::Figure& headline = progress.result->figures.front();
    std::fprintf(out_, "%.6g %s (%s)", headline.value, headline.unit.c_str(),
                 headline.label.c_str());
  }
  std::fputc('\n', out_);
  std::fflush(out_);
}

void ProgressLine::Clear() {
  if (shown_) std::fputs("\r\x1b[K", out_);
  shown_ = false;
}

}  // namespace martlet::cli
