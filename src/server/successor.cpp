#include "server/successor.h"

#include <array>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>

#include <martlet/version.h>

#include "base/alarm.h"
#include "base/ascii.h"
#include "base/exec_pointers.h"
#include "base/releases.h"
#include "config/adjustments.h"
#include "config/system_environment.h"
#include "control/reload/reloader.h"
#include "handover/features.h"
#include "handover/rollback.h"
#include "ops/log_options.h"
#include "server/peer_check.h"
#include "server/server.h"
#include "shard/stream/open_store.h"
#include "transport/pem_files.h"

namespace martlet::server {
namespace {

using handover::Role;

// The record of a check has no version, so the binary of the parent process is asked for its own.
// Nothing: it does not tell.
std::optional<std::string> RunningVersion() {
  constexpr std::string_view kMark = "martlet-server: v";
  const absl::StatusOr<base::UniqueFd> output = handover::NewMemoryFile("martlet-version");
  if (!output.ok()) return std::nullopt;
  std::vector<std::string> arguments = {"/proc/" + std::to_string(::getppid()) + "/exe", "-v"};
  std::array<char*, 1> no_variables = {};
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    ::posix_spawn_file_actions_adddup2(&actions, output->get(), fd);
  if (pid_t child = 0; ::posix_spawn(&child, arguments.front().c_str(), &actions, nullptr,
                                     base::PointersTo(arguments).data(), no_variables.data()) == 0)
    ::waitpid(child, nullptr, 0);
  ::posix_spawn_file_actions_destroy(&actions);
  std::array<char, 256> bytes = {};
  if (::pread(output->get(), bytes.data(), bytes.size() - 1, 0) <= 0) return std::nullopt;
  std::string_view text = bytes.data();
  const size_t mark = text.find(kMark);
  if (mark == text.npos) return std::nullopt;
  text.remove_prefix(mark + kMark.size());
  return std::string(text.substr(0, text.find_first_of(" \n")));
}

// The settings with which the previous binary has been running.
Start ReadStart(handover::Reader& record) {
  handover::Program program = handover::Program::Import(record);
  const config::RecordedFiles files = config::ImportFiles(record);
  program.Restore();
  config::SystemEnvironment system;
  config::ReplayEnvironment environment(system, files);
  const std::vector<std::string_view> arguments(program.arguments.begin() + 1,
                                                program.arguments.end());
  std::variant<Start, ops::ExitNow> prepared = Prepare(arguments, environment, /*is_running=*/true);
  if (const auto* exit = std::get_if<ops::ExitNow>(&prepared))
    Successor::GiveUp(
        "the running configuration is refused; correct the file and reload first, or restart with "
        "other flags: " +
        std::string(base::Trim(exit->err)));
  Start start = std::get<Start>(std::move(prepared));
  start.program = std::move(program);
  start.files = files;  // with the certificates
  return start;
}

// All that could make the start or the reload after it fail, as far as another process can tell.
absl::Status CheckTakeOver(Start start, handover::Reader& record) {
  const auto about = [](const char* what, const absl::Status& status) {
    return absl::FailedPreconditionError(what + std::string(status.message()));
  };
  // Only the records of 0.4.0 and earlier end here.
  if (const auto version = record.more() ? std::nullopt : RunningVersion();
      version && base::IsTooOld(*version)) {
    return absl::FailedPreconditionError("the server runs Martlet " + *version +
                                         ": upgrade it to " + base::kPreviousRelease + " first");
  }
  Options& running = start.options;
  running.resolver.preload.clear();
  const std::string& argv0 = start.program.arguments.front();
  session::Listeners listeners;
  std::optional<Options> reloaded;
  if (!start.invocation.config_file.empty()) {
    config::SystemEnvironment environment(std::chrono::milliseconds(100));
    auto next = control::Reloader(start.invocation, argv0, start.digest, environment).Read(running);
    if (!next.ok()) return about("the configuration cannot be reloaded: ", next.status());
    reloaded = std::move(next->options);
  }
  for (const auto port : {config::ServerPort::kRoutes, config::ServerPort::kGateways}) {
    // A guarded port has judged its connections, and strangers that wait at it must not hold up
    // an upgrade.
    if (record.Flag()) continue;
    absl::Status peers = CheckConnectedServers(port, running, reloaded.value_or(running));
    if (!peers.ok()) return peers;
  }
  // Pages that log in with cookies today may be of another origin, and would be locked out.
  const std::string cookies = config::CookieWarning((reloaded ? *reloaded : running).websocket);
  if (!record.Flag() && !cookies.empty()) {
    return absl::FailedPreconditionError("after this upgrade, " + cookies +
                                         ". That key needs a restart, so upgrade by a restart");
  }
  const transport::KeptPemFiles kept(start.files);
  if (const absl::Status read = session::ReadCertificates(running, listeners, /*fetches=*/false);
      !read.ok())
    return about("the running configuration is not usable any more, reload first: ", read);
  const absl::StatusOr<std::unique_ptr<base::Log>> log =
      base::Log::Open(ops::LogOptionsOf(running, argv0));
  if (!log.ok()) return log.status();
  if (!running.jetstream.enabled) return absl::OkStatus();
  return shard::ReopenStore(running.jetstream, base::UniqueFd(), **log).status();
}

void SetDeadlines(const Role& role, char* const* argv) {
  if (role.kind == Role::Kind::kTake) {
    handover::ArmRollback(role, argv);
  } else if (role.kind == Role::Kind::kBack) {
    base::SetAlarm(std::chrono::seconds(handover::kTakeBackSeconds),
                   "the upgrade has failed, and the previous binary has not taken over in time");
  }
}

}  // namespace

Successor::Successor(Role role)
    : role_(std::move(role)),
      file_(role_.record),
      failure_{.handler = GiveUp},
      record_(file_.bytes(), failure_),
      descriptors_(handover::ReadHeader(record_)) {}

void Successor::GiveUp(std::string_view reason) {
  handover::RollBack(reason);
  std::fprintf(stderr, "%s\n", std::string(reason).c_str());
  std::_Exit(1);
}

void Successor::Commit() {
  handover::DisarmRollback();
  base::ClearAlarm();
}

void Successor::Release() {
  // One that was closed meanwhile may be another by now, which has the flag already.
  handover::CloseOnExec(std::exchange(descriptors_, {}));
  file_.Unmap();
  handover::WipeRecord(role_.record);
  for (const int fd : {role_.record, role_.binary, process.store_lock}) {
    if (fd >= 0) ::close(fd);
  }
}

int RunInRole(const char* variable, char* const* argv) {
  const std::optional<Role> role = Role::Parse(variable);
  if (!role)
    Successor::GiveUp(std::string(Role::kVariable) + " is reserved for upgrades: unset it");
  SetDeadlines(*role, argv);
  Successor successor(*role);
  Start start = ReadStart(successor.record());
  if (role->kind == Role::Kind::kCheck) {
    if (const absl::Status status = CheckTakeOver(std::move(start), successor.record());
        !status.ok())
      Successor::GiveUp(std::string(status.message()));
    std::printf("%s%s%s%s\n", std::string(handover::kCheckPassed).c_str(), kVersion,
                std::string(handover::kCheckFeatures).c_str(),
                std::to_string(handover::kOwnFeatures).c_str());
    return 0;
  }
  successor.process = control::ProcessState::Import(successor.record());
  std::string argv0 = start.program.arguments.front();
  return Server(std::move(start), std::move(argv0), successor).Run();
}

}  // namespace martlet::server
