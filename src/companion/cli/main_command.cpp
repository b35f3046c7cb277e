#include "companion/cli/main_command.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include <martlet/version.h>

#include "base/nearest_word.h"
#include "base/redaction.h"
#include "companion/cli/bench_command.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/program.h"
#include "companion/cli/verbs.h"
#include "companion/compare/shown_command.h"
#include "companion/report/number.h"

namespace martlet::cli {
namespace {

int Complain(const std::string& what) {
  std::fflush(stdout);
  // A part of it may be a server's own words.
  std::fprintf(stderr, "martlet: error: %s\n",
               report::Printable(base::WithoutSecrets(what)).c_str());
  return 1;
}

void AddVerbs(CLI::App& app, Program& program) {
  AddPubCommand(app, program);
  AddSubCommand(app, program);
  AddReqCommand(app, program);
  AddReplyCommand(app, program);
  AddStreamCommands(app, program);
  AddConsumerCommands(app, program);
  AddRttCommand(app, program);
  AddBenchCommands(app, program);
  AddClusterCommand(app, program);
  AddConfigCommand(app, program);
  AddDiagnoseCommands(app, program);
  AddDoctorCommand(app, program);
  AddTuneCommand(app, program);
  AddJetStreamCommand(app, program);
  AddOffloadCommand(app, program);
  // Global flags may stand behind the verb, as with `nats`.
  for (CLI::App* verb : app.get_subcommands({})) verb->fallthrough();
  app.require_subcommand(1);
}

// Returns a hint if a word that was not understood resembles a command, at any depth.
std::string CommandHint(const CLI::App& app) {
  const CLI::App* parent = &app;
  while (!parent->get_subcommands().empty()) parent = parent->get_subcommands().front();
  std::vector<std::string_view> names;
  for (const CLI::App* command : parent->get_subcommands({})) {
    names.emplace_back(command->get_name());
  }
  for (const std::string& word : app.remaining(true)) {
    const std::string_view nearest = base::NearestWord(word, names);
    if (!nearest.empty()) return "; did you mean \"" + std::string(nearest) + "\"?";
  }
  return "; see martlet --help";
}

int RunVerb(Program& program) {
  if (!program.refusal.empty()) return Complain(program.refusal);
  const absl::StatusOr<int> status = program.run();
  const bool written = std::fflush(stdout) == 0;
  if (!status.ok()) return Complain(std::string(status.status().message()));
  return written ? *status : 1;
}

}  // namespace

int Main(int argc, char** argv) {
  Program program;
  program.arguments.assign(argv, argv + argc);
  CLI::App app(
      "Companion of martlet-server: publish, subscribe, inspect and import streams,\n"
      "run benchmarks, check configuration files, upgrade a cluster, diagnose a server or a host,\n"
      "and tune a host.",
      "martlet");
  app.set_version_flag("--version", std::string("martlet ") + kVersion);
  app.footer("  martlet sub -s nats://localhost:4222 '>'\n  martlet VERB --help");
  AddConnectionFlags(app, program.connection);
  AddVerbs(app, program);
  if (argc == 1) {
    Print(app.help());
    return 0;
  }
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& asked) {  // help or version
    return app.exit(asked);
  } catch (const CLI::RequiredError& error) {
    const bool no_verb = app.get_subcommands().empty();
    return Complain((no_verb ? "a verb is missing or unknown" : std::string(error.what())) +
                    CommandHint(app));
  } catch (const CLI::ParseError& error) {
    return Complain(compare::ShownText(error.what(), program.arguments) + CommandHint(app));
  }
  CatchInterrupts();
  return RunVerb(program);
}

}  // namespace martlet::cli
