// `martlet jetstream migrate`: the streams of a running server become those of a martlet-server.
#include <CLI/CLI.hpp>
#include <chrono>
#include <memory>
#include <string>

#include "companion/cli/log.h"
#include "companion/cli/migrate_api.h"
#include "companion/cli/verbs.h"
#include "companion/migrate/migration.h"
#include "companion/report/number.h"

namespace martlet::cli {
namespace {

struct MigrateFlags {
  ConnectionFlags source;
  migrate::MigrationOptions options;
  std::chrono::nanoseconds quiet = std::chrono::seconds(1);
  std::chrono::nanoseconds wait = std::chrono::seconds(30);
};

absl::StatusOr<int> RunMigration(MigrateFlags flags, const ConnectionFlags& connection) {
  MigrateApi source("source", CompleteSource(flags.source, connection), flags.wait);
  MigrateApi target("target", connection, flags.wait);
  absl::Status status = migrate::Within("source", source.Connect());
  if (status.ok()) status = migrate::Within("target", target.Connect());
  if (status.ok()) {
    migrate::MigrationOptions& options = flags.options;
    options.quiet_ns = static_cast<uint64_t>(flags.quiet.count());
    options.wait_ns = static_cast<uint64_t>(flags.wait.count());
    options.print = PrintStep;
    options.progress = [](const std::string& line) { Log(report::Printable(line)); };
    const absl::StatusOr<migrate::Outcome> outcome = migrate::Migrate(source, target, options);
    if (outcome.ok()) return static_cast<int>(*outcome);
    status = outcome.status();
  }
  return absl::Status(status.code(), report::Printable(std::string(status.message())));
}

}  // namespace

void AddMigrateCommand(CLI::App& jetstream, Program& program) {
  auto flags = std::make_shared<MigrateFlags>();
  migrate::MigrationOptions& options = flags->options;
  CLI::App* command = jetstream.add_subcommand(
      "migrate",
      "Copy the streams and consumers of a running server to the one named by --server (exit "
      "status 0, 1, 2 after warnings, or 3 if the source was used after the promotion)");
  command->fallthrough();
  const auto text = [&](const char* name, std::string& value, const char* type, const char* help) {
    return command->add_option(name, value, help)->type_name(type);
  };
  AddSourceFlags(*command, flags->source, "The source's URLs, separated by commas")
      ->envname("NATS_FROM_URL")
      ->required();
  text("--link-api", options.copies.link_api, "PREFIX",
       "Where the target reaches the source's API ($JS.<domain of the source>.API)");
  text("--link-deliver", options.copies.link_deliver, "PREFIX",
       "Deliver prefix of the mirrors, if the API is imported from another account");
  command->add_option("--stream", options.streams, "Only this stream; can be repeated")
      ->type_name("NAME");
  command->add_option("--skip", options.skipped, "Not this stream; can be repeated")
      ->type_name("NAME");
  command->add_option("--replicas", options.copies.replicas, "Instead of those on the source")
      ->check(CLI::Range(1, 5));
  command->add_flag("--dry-run", options.is_dry_run, "Show the plan, and change nothing");
  command->add_flag("--promote", options.promotes,
                    "Publishers and consumers have stopped: finish the copies and put them to use");
  command->add_flag("--allow-open-link", options.allows_open_link,
                    "Promote although the link carries other messages than those of the mirrors");
  command
      ->add_flag(
          "--delete-source", options.deletes_source,
          "After the promotion, delete the source's streams; for clusters that gateways join")
      ->needs("--promote");
  AddDuration(*command, "--quiet", flags->quiet,
              "How long the source must be unchanged before the promotion (1s)");
  AddDuration(*command, "--wait", flags->wait,
              "How long to wait for a leader, a copy that stands still, or the pause (30s)");
  command->callback([&program, flags] {
    program.run = [&program, flags] { return RunMigration(*flags, program.connection); };
  });
}

}  // namespace martlet::cli
