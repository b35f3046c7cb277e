// `martlet stream redrive`: dead letters go back to the streams that they came from.
#include <CLI/CLI.hpp>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include <absl/strings/str_cat.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/redrive_api.h"
#include "companion/cli/verbs.h"
#include "companion/redrive/dead_letter.h"
#include "companion/redrive/redrive.h"
#include "companion/report/number.h"
#include "subject/subject.h"

namespace martlet::cli {
namespace {

struct RedriveFlags {
  redrive::Options options;
  ConnectionFlags source;
  bool has_source = false;
  std::chrono::nanoseconds wait = std::chrono::seconds(30);
};

absl::StatusOr<int> RunRedrive(RedriveFlags flags, const ConnectionFlags& connection) {
  redrive::Options& options = flags.options;
  if (!redrive::IsStreamName(options.stream)) {
    return absl::InvalidArgumentError("invalid stream name " + base::GoQuote(options.stream));
  }
  if (!IsPlainSubject(options.filter) || !subject::IsValidFilter(options.filter)) {
    return absl::InvalidArgumentError("invalid filter " + base::GoQuote(options.filter));
  }
  bool is_interrupted = false;
  RedriveApi api(connection, flags.wait, is_interrupted);
  if (absl::Status connected = api.Connect(); !connected.ok()) return connected;
  std::optional<RedriveApi> source;
  if (flags.has_source) {
    source.emplace(CompleteSource(flags.source, connection), flags.wait, is_interrupted);
    if (const absl::Status connected = source->Connect(); !connected.ok())
      return absl::Status(connected.code(), absl::StrCat("--from: ", connected.message()));
  }
  options.print = PrintStep;
  constexpr std::chrono::seconds kProgressEvery(1);
  uint64_t due_ns = DeadlineIn(kProgressEvery);
  options.progress = [&](const redrive::Tally& tally, double share) {
    if (options.is_dry_run || base::MonotonicNanoseconds() < due_ns) return;
    due_ns = DeadlineIn(kProgressEvery);
    Log(absl::StrCat(report::PercentText(share), ": ", tally.sent(), " sent, ", tally.skipped(),
                     " skipped"));
  };
  const absl::StatusOr<redrive::Outcome> outcome =
      redrive::Redrive(source ? *source : api, api, options);
  if (!outcome.ok()) return outcome.status();
  if (*outcome == redrive::Outcome::kInterrupted) {
    Log("Interrupted; run the command again for the rest");
    return kInterruptedStatus;
  }
  return *outcome == redrive::Outcome::kWarnings ? 2 : 0;
}

}  // namespace

void AddRedriveCommand(CLI::App& stream, Program& program, const std::string& domain) {
  auto flags = std::make_shared<RedriveFlags>();
  redrive::Options& options = flags->options;
  CLI::App& command = *stream.add_subcommand(
      "redrive",
      "Publish dead letters on their old subjects, and delete the copies (exit status 0, 1, or 2 "
      "if some were skipped or stored out of order)");
  command.fallthrough();
  command.footer("  martlet stream redrive DEAD --filter '$DLQ.ORDERS.>' --dry-run");
  command.add_option("stream", options.stream, "Name of the stream with the dead letters")
      ->required();
  command
      .add_option("--filter", options.filter,
                  "Only copies that match; a copy is on $DLQ.STREAM.CONSUMER.SUBJECT")
      ->type_name("SUBJECT");
  command.add_flag("--dry-run", options.is_dry_run,
                   "Show where each copy would go, and change nothing");
  command
      .add_option("--batch", options.batch,
                  "Messages to publish before their acks are awaited (256); 1 keeps their order "
                  "through any failure")
      ->check(CLI::Range(size_t{1}, Session::kErrorsMax).description(""))
      ->type_name("COUNT");
  const CLI::Option* const from =
      AddSourceFlags(command, flags->source,
                     "URLs for the stream with the dead letters, if it is in another account or "
                     "domain than their origins");
  command.add_flag(
      "--any-origin", options.takes_any_origin,
      "Also send to a stream that was restored or created again since the message died");
  command.add_flag("--unverified", options.takes_unverified,
                   "Also send copies that a client may have forged, such as those that an earlier "
                   "release has stored");
  command.add_flag("--via-source", options.uses_sources,
                   "Send what came through a mirror or source to the stream that first stored it");
  AddDuration(command, "--wait", flags->wait, "How long to wait for a server or a leader (30s)");
  command.callback([&program, &domain, flags, from] {
    flags->has_source = from->count() > 0;
    flags->options.origin_domain = domain;
    if (!flags->has_source) flags->options.domain = domain;
    program.run = [&program, flags] { return RunRedrive(*flags, program.connection); };
  });
}

}  // namespace martlet::cli
