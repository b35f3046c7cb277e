// `martlet tune`: mends what the doctor finds, and takes it back.
#include <CLI/CLI.hpp>
#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <system_error>
#include <unistd.h>

#include <absl/status/statusor.h>
#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>

#include "companion/cli/host_flags.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/subprocess.h"
#include "companion/cli/verbs.h"
#include "companion/doctor/live_tree.h"
#include "companion/doctor/threads.h"
#include "companion/tune/refusal.h"
#include "companion/tune/tune.h"

namespace martlet::cli {
namespace {

struct TuneFlags {
  HostFlags host;
  bool apply = false;
  bool undo = false;
  bool script = false;
  bool persist = false;
  bool link_may_pause = false;
  std::string plan;
  std::string journal = tune::kJournalPath;
};

void SayLine(const std::string& line) { Print(line + "\n"); }

absl::Status RunToSuccess(const host::Texts& command) {
  const CommandResult result = RunCommand(command, "", {}, [] {});
  if (result.error.empty()) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(absl::StrJoin(command, " "), ": ", result.error, ": ",
                                             absl::StripAsciiWhitespace(result.output)));
}

/// One run of the command, on this host or on a folder.
class TuneRun {
 public:
  explicit TuneRun(const TuneFlags& flags)
      : flags_(flags), folder_(flags.host.root), tree_(live() ? live_ : folder_) {}

  absl::Status Run() {
    if (flags_.undo) return InTransaction(UndoAll);
    const absl::StatusOr<tune::Request> request = MakeRequest();
    if (!request.ok()) return request.status();
    const absl::StatusOr<doctor::Checks> checks = doctor::SelectChecks(request->plan.only);
    if (!checks.ok()) return checks.status();
    if (flags_.apply && !flags_.host.host_is_mine) {
      if (absl::Status alone = RefuseSharedHost(request->plan.setup); !alone.ok()) return alone;
    }
    if (live() && doctor::NeedSamples(*checks))
      live_.Sample(doctor::CounterFiles(request->plan.setup.cards), std::chrono::seconds(1));
    if (Interrupted()) return absl::CancelledError("interrupted; nothing was changed");
    if (flags_.script) return tune::ShowScript(*request, tree_, SayLine);
    if (!flags_.apply) return tune::ShowPlan(*request, tree_, SayLine);
    return InTransaction([&](tune::Transaction& transaction) {
      return tune::ApplyPlan(*request, tree_, transaction, SayLine);
    });
  }

 private:
  bool live() const { return flags_.host.root.empty(); }

  static absl::Status UndoAll(tune::Transaction& transaction) {
    SayLine(transaction.entries().empty() ? "Nothing to undo." : "Undoing:");
    return transaction.Undo();
  }

  absl::StatusOr<doctor::SetupFile> FindPlan() {
    if (!flags_.plan.empty()) return doctor::ReadSetupFile(tree_, flags_.plan);
    const absl::StatusOr<host::Setup> setup = flags_.host.FindSetup(tree_);
    if (!setup.ok()) return setup.status();
    return doctor::SetupFile{*setup, flags_.host.only, flags_.link_may_pause};
  }

  absl::StatusOr<tune::Request> MakeRequest() {
    const absl::StatusOr<doctor::SetupFile> plan = FindPlan();
    if (!plan.ok()) return plan.status();
    std::error_code error;
    const std::string program = std::filesystem::read_symlink("/proc/self/exe", error);
    return tune::Request{*plan, flags_.host.host_is_mine, flags_.persist,
                         error ? "martlet" : program};
  }

  absl::Status RefuseSharedHost(const host::Setup& setup) {
    doctor::LiveTree watched;
    if (live() && !host::IsContainer(watched))
      watched.Sample({doctor::kThreadsFile}, tune::kWatchTime);
    const std::string reason = tune::WhyShared(live() ? watched : folder_, setup);
    if (reason.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        reason + ", and tuning affects the whole host: add --host-is-mine to go ahead");
  }

  absl::Status InTransaction(const std::function<absl::Status(tune::Transaction&)>& work) {
    if (live() && ::geteuid() != 0)
      return absl::PermissionDeniedError("changing the host needs root");
    if (!flags_.journal.starts_with('/'))
      return absl::InvalidArgumentError("--journal needs an absolute path");
    tune::LiveWriter host_writer(RunToSuccess);
    tune::Writer folder_writer(flags_.host.root);
    tune::Transaction transaction(tree_, live() ? host_writer : folder_writer, flags_.journal,
                                  [](const std::string& line) { SayLine("  " + line); });
    if (absl::Status opened = transaction.Open(); !opened.ok()) return opened;
    return work(transaction);
  }

  const TuneFlags& flags_;
  doctor::LiveTree live_;
  host::FileTree folder_;
  host::Tree& tree_;
};

absl::StatusOr<int> TuneHost(const TuneFlags& flags) {
  if (absl::Status status = TuneRun(flags).Run(); !status.ok()) return status;
  return 0;
}

}  // namespace

void AddTuneCommand(CLI::App& app, Program& program) {
  auto flags = std::make_shared<TuneFlags>();
  CLI::App* verb =
      app.add_subcommand("tune", "Fix what doctor finds; without --apply, only show the changes");
  flags->host.AddTo(*verb);
  verb->add_flag("--apply", flags->apply, "Make the changes, and record them in the journal");
  verb->add_flag("--persist", flags->persist, "Also reapply the changes at each boot");
  verb->add_flag("--link-may-pause", flags->link_may_pause,
                 "Include changes that interrupt the network");
  verb->add_flag("--script", flags->script, "Print the changes as a shell script")
      ->excludes("--apply");
  verb->add_flag("--undo", flags->undo, "Revert all changes recorded in the journal")
      ->excludes("--apply", "--script", "--persist", "--only");
  verb->add_option("--plan", flags->plan, "Follow a plan that --persist wrote")
      ->type_name("FILE")
      ->excludes("--config", "--pid", "--profile", "--only", "--link-may-pause");
  verb->add_option("--journal", flags->journal, "Where changes are recorded")
      ->type_name("FILE")
      ->capture_default_str();
  verb->callback([&program, flags] { program.run = [flags] { return TuneHost(*flags); }; });
}

}  // namespace martlet::cli
