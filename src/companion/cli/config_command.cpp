// `martlet config`: looks at configuration files of a server.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <sys/resource.h>
#include <vector>

#include <absl/status/statusor.h>

#include "base/go_parse.h"
#include "base/go_text.h"
#include "companion/cli/log.h"
#include "companion/cli/verbs.h"
#include "config/adjustments.h"
#include "config/config.h"
#include "config/explain.h"
#include "config/plan.h"
#include "config/system_environment.h"
#include "config/validate.h"
#include "ops/command_line.h"
#include "ops/published_state.h"
#include "preflight/path_checks.h"
#include "preflight/start_check.h"

namespace martlet::cli {
namespace {

struct ConfigFlags {
  std::string file;
  std::string other;
  std::string running;  // a pid, or a file with one
};

struct Loaded {
  config::ReadResult read;
  Options options;
};

// Prints what is wrong; nothing when it cannot be used.
absl::StatusOr<Loaded> Load(const std::string& path, const ops::Invocation& invocation) {
  config::SystemEnvironment environment;
  absl::StatusOr<config::ReadResult> read = config::ReadConfig(path, environment);
  if (!read.ok()) return read.status();
  Print(read->problems.text());
  if (!read->problems.errors().empty()) {
    return absl::InvalidArgumentError(path + " cannot be used");
  }
  Loaded loaded{*std::move(read), {}};
  loaded.options = invocation.Over(loaded.read.config.options);
  return loaded;
}

// Each connection takes a descriptor, and the server some besides.
absl::Status CheckFileLimit(const Options& options) {
  constexpr rlim_t kBesides = 128;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_max == RLIM_INFINITY) {
    return absl::OkStatus();
  }
  const auto wanted = static_cast<rlim_t>(std::max<int64_t>(0, options.max_connections)) + kBesides;
  if (wanted <= limit.rlim_max) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "max_connections " + std::to_string(options.max_connections) + " needs " +
      std::to_string(wanted) + " file descriptors, and the limit is " +
      std::to_string(limit.rlim_max) + ": raise it (ulimit -n, LimitNOFILE=)");
}

absl::StatusOr<int> Check(const ConfigFlags& flags) {
  const absl::StatusOr<Loaded> loaded = Load(flags.file, {});
  if (!loaded.ok()) return loaded.status();
  std::vector<std::string> wrong;
  const config::Config& config = loaded->read.config;
  if (std::string text = config::Validate(config); !text.empty()) wrong.push_back(std::move(text));
  if (std::string missing = config::MissingFeatures(config); !missing.empty()) {
    missing.pop_back();
    wrong.push_back(std::move(missing));
  }
  const Options& options = loaded->options;
  if (std::string text = config::CheckMonitor(options); !text.empty()) {
    wrong.push_back(std::move(text));
  }
  for (const auto& lines : {config.ignored, config::Adjustments(options)}) {
    for (const std::string& line : lines) Print(line + "\n");
  }
  const preflight::Findings found = preflight::CheckStart(options, nullptr);
  bool warns = !loaded->read.problems.warnings().empty() || !found.warnings.empty();
  for (const metrics::Diagnosis& one : found.warnings)
    Print("warning: " + one.text + "\n  " + one.fix + "\n");
  if (const std::string text = preflight::CheckVolumeSize(options.jetstream); !text.empty()) {
    Print("warning: " + text + "\n");
    warns = true;
  }
  if (const absl::Status files = CheckFileLimit(options); !files.ok()) {
    // The default is more than many hosts allow, and more than most servers need.
    const bool is_chosen = options.max_connections != Options().max_connections;
    Print((is_chosen ? "warning: " : "note: ") + std::string(files.message()) + "\n");
    warns |= is_chosen;
  }
  wrong.insert(wrong.end(), found.errors.begin(), found.errors.end());
  for (const std::string& text : wrong) Print(text + "\n");
  if (!wrong.empty()) return 1;
  Print(flags.file + " can be used (" + config.digest + ")\n");
  return warns ? 2 : 0;
}

void PrintPlan(const config::Plan& plan) {
  if (plan.changes.empty()) return Print("no change\n");
  for (const config::Change& change : plan.changes) {
    const bool hot = change.reload == config::Reload::kHot;
    Print(std::string(hot ? "now      " : "restart  ") + change.key + ": " +
          base::GoQuote(change.before) + " -> " + base::GoQuote(change.after) + "\n");
  }
  const std::string refusal = plan.Refusal();
  Print(refusal.empty() ? "a reload does all of it\n"
                        : "a reload would be refused: " + refusal + "\n");
}

absl::StatusOr<pid_t> PidOf(const std::string& text) {
  std::string digits = text;
  if (std::ifstream file(text); file) std::getline(file, digits);
  const std::optional<int64_t> pid = base::ParseGoInt(digits);
  if (!pid) return absl::InvalidArgumentError(text + " is neither a pid nor a file with one");
  return static_cast<pid_t>(*pid);
}

// The flags that the process was started with, each followed by a NUL. Paths among them are from
// its directory.
absl::StatusOr<ops::Invocation> InvocationOf(pid_t pid, std::string_view flags) {
  std::vector<std::string_view> arguments;
  for (size_t end; (end = flags.find('\0')) != flags.npos; flags.remove_prefix(end + 1)) {
    arguments.push_back(flags.substr(0, end));
  }
  ops::CommandLine command = ops::ParseCommandLine(arguments);
  auto* invocation = std::get_if<ops::Invocation>(&command);
  if (invocation == nullptr) return absl::InvalidArgumentError("its command line is not ours");
  if (!invocation->config_file.empty()) {
    const std::filesystem::path path = invocation->config_file;
    if (path.is_relative()) {
      std::error_code ignored;
      const auto directory =
          std::filesystem::read_symlink("/proc/" + std::to_string(pid) + "/cwd", ignored);
      invocation->config_file = (directory / path).string();
    }
  }
  return std::move(*invocation);
}

absl::StatusOr<int> DiffWithRunning(const ConfigFlags& flags) {
  const absl::StatusOr<pid_t> pid = PidOf(flags.running);
  if (!pid.ok()) return pid.status();
  const absl::StatusOr<ops::PublishedState::Values> state = ops::PublishedState::Of(*pid);
  if (!state.ok()) return state.status();
  const auto words = state->find("flags");
  if (words == state->end())
    return absl::InvalidArgumentError("the server does not publish its flags");
  absl::StatusOr<ops::Invocation> invocation = InvocationOf(*pid, words->second);
  if (!invocation.ok()) return invocation.status();
  const std::string file = flags.file.empty() ? invocation->config_file : flags.file;
  if (file.empty()) return absl::InvalidArgumentError("the server was started without a file");
  const absl::StatusOr<Loaded> loaded = Load(file, *invocation);
  if (!loaded.ok()) return loaded.status();
  config::Described running;
  constexpr std::string_view kPrefix = "config.";
  for (const auto& [name, value] : *state) {
    if (name.starts_with(kPrefix)) running.emplace(name.substr(kPrefix.size()), value);
  }
  const config::Plan plan = config::Compare(running, loaded->options);
  PrintPlan(plan);
  return plan.changes.empty() ? 0 : 1;
}

absl::StatusOr<int> Diff(const ConfigFlags& flags) {
  if (!flags.running.empty()) return DiffWithRunning(flags);
  if (flags.file.empty() || flags.other.empty()) {
    return absl::InvalidArgumentError("two files are needed, or --running; see --help");
  }
  const absl::StatusOr<Loaded> before = Load(flags.file, {});
  if (!before.ok()) return before.status();
  const absl::StatusOr<Loaded> after = Load(flags.other, {});
  if (!after.ok()) return after.status();
  const config::Plan plan = config::CompareFiles(before->read, after->read);
  PrintPlan(plan);
  return plan.changes.empty() ? 0 : 1;
}

absl::StatusOr<int> Explain(const ConfigFlags& flags) {
  const absl::StatusOr<Loaded> loaded = Load(flags.file, {});
  if (!loaded.ok()) return loaded.status();
  Print(config::Explain(loaded->read));
  return 0;
}

// The columns Supported and Reload.
const char* SupportColumns(const config::KeyInfo& key) {
  if (key.support == config::Support::kNo) return "no | ";
  if (key.support == config::Support::kIgnored) return "ignored | ";
  if (key.increase_only) return "yes | increase";
  return key.hot ? "yes | yes" : "yes | no";
}

absl::StatusOr<int> PrintKeys() {
  std::string block = "-";
  for (const config::KeyInfo& key : config::AllKeys()) {
    if (key.block != block) {
      block = key.block;
      Print("\n## " + (block.empty() ? std::string("Top level") : block) + "\n\n" +
            "| Key | Also | Type | Default | Supported | Reload | Meaning |\n"
            "|---|---|---|---|---|---|---|\n");
    }
    std::string also;
    for (size_t i = 1; i < key.names.size(); ++i) also += (i > 1 ? ", " : "") + key.names[i];
    Print("| " + key.names.front() + " | " + also + " | " + key.type + " | " + key.default_value +
          " | " + SupportColumns(key) + " | " + key.help + " |\n");
  }
  return 0;
}

}  // namespace

void AddConfigCommand(CLI::App& app, Program& program) {
  auto flags = std::make_shared<ConfigFlags>();
  CLI::App* config =
      app.add_subcommand("config", "Check, explain and compare configuration files of a server");
  config->require_subcommand(1);

  CLI::App* check = config->add_subcommand(
      "check",
      "Report everything that would prevent a start (exit status 0, 1, or 2 for warnings)");
  check->add_option("FILE", flags->file, "Configuration file")->required();
  check->callback([&program, flags] { program.run = [flags] { return Check(*flags); }; });

  CLI::App* diff = config->add_subcommand("diff",
                                          "Show what a reload would change and what needs a "
                                          "restart (exit status 1 if anything differs)");
  diff->add_option("OLD", flags->file, "Configuration file");
  diff->add_option("NEW", flags->other, "Another one");
  diff->add_option("--running", flags->running,
                   "A running server (pid or pid file), compared with its file")
      ->type_name("PID|FILE");
  diff->callback([&program, flags] { program.run = [flags] { return Diff(*flags); }; });

  CLI::App* explain =
      config->add_subcommand("explain", "Show the value of every key and where it comes from");
  explain->add_option("FILE", flags->file, "Configuration file")->required();
  explain->callback([&program, flags] { program.run = [flags] { return Explain(*flags); }; });

  CLI::App* keys = config->add_subcommand("keys", "Print all keys as Markdown tables");
  keys->callback([&program] { program.run = [] { return PrintKeys(); }; });
}

}  // namespace martlet::cli
