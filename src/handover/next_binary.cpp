#include "handover/next_binary.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/exec_pointers.h"
#include "base/go_text.h"
#include "base/memory_limit.h"
#include "base/releases.h"
#include "handover/execute.h"
#include "handover/record_file.h"
#include "handover/role.h"

namespace martlet::handover {
namespace {

constexpr size_t kCheckOutputBytesMax = 4096;

absl::Status CallFailed(const std::string& what, int error) {
  return absl::FailedPreconditionError("cannot " + what + ": " + base::GoErrno(error));
}

// Returns the errno.
int ExecuteAs(int binary, const Role& role, std::vector<std::string> arguments) {
  std::vector<std::string> variables = role.Environment();
  return ExecuteFile(binary, base::PointersTo(arguments).data(),
                     base::PointersTo(variables).data());
}

}  // namespace

absl::StatusOr<std::unique_ptr<NextBinary>> NextBinary::Check(const Program& program,
                                                              const Writer& fields) {
  std::unique_ptr<NextBinary> next(new NextBinary(program));
  absl::Status status = next->Open();
  if (status.ok()) status = next->StartCheck(fields);
  if (!status.ok()) return status;
  return next;
}

NextBinary::~NextBinary() {
  if (child_ == 0) return;
  ::kill(child_, SIGKILL);
  ::waitpid(child_, nullptr, 0);
}

absl::Status NextBinary::Open() {
  // The record is written when there is no way back, and this limit also applies to memory.
  rlimit limit = {};
  if (::getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur < base::MemoryLimit())
    return absl::FailedPreconditionError(
        "the limit on file sizes (ulimit -f) is below the size of memory");
  binary_.Reset(::open(program_.path.c_str(), O_PATH | O_CLOEXEC));
  if (!binary_ || ::fstat(binary_.get(), &checked_) != 0)
    return CallFailed("open " + program_.path, errno);
  own_binary_.Reset(::open("/proc/self/exe", O_PATH | O_CLOEXEC));
  if (!own_binary_) return CallFailed("open /proc/self/exe", errno);
  for (auto [file, name] :
       {std::pair(&record_, "martlet-handover"), std::pair(&output_, "martlet-check")}) {
    absl::StatusOr<base::UniqueFd> made = NewMemoryFile(name);
    if (!made.ok()) return made.status();
    *file = *std::move(made);
  }
  return absl::OkStatus();
}

absl::Status NextBinary::StartCheck(const Writer& fields) {
  const absl::StatusOr<base::UniqueFd> record = NewMemoryFile("martlet-handover");
  if (!record.ok()) return record.status();
  if (absl::Status written = WriteRecord(record->get(), std::array{&fields}); !written.ok())
    return written;

  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  for (const int fd : {STDOUT_FILENO, STDERR_FILENO})
    ::posix_spawn_file_actions_adddup2(&actions, output_.get(), fd);
  for (const int fd : {record->get(), binary_.get()})
    ::posix_spawn_file_actions_adddup2(&actions, fd, fd);
  // A release that does not know the variable only prints its version.
  std::vector<std::string> arguments = {program_.shown.front(), "-v"};
  std::vector<std::string> variables = Role{.record = record->get()}.Environment();
  const std::string path = "/proc/self/fd/" + std::to_string(binary_.get());
  pid_t child = 0;
  const int error =
      ::posix_spawn(&child, path.c_str(), &actions, nullptr, base::PointersTo(arguments).data(),
                    base::PointersTo(variables).data());
  ::posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return CallFailed("run " + program_.path, error);
  child_ = child;
  return absl::OkStatus();
}

std::optional<absl::StatusOr<std::string>> NextBinary::PollCheck() {
  // It stays 0 if SIGCHLD is ignored. Then the output alone decides.
  int status = 0;
  if (::waitpid(child_, &status, WNOHANG) == 0) return std::nullopt;
  child_ = 0;
  std::string bytes(kCheckOutputBytesMax, '\0');
  bytes.resize(static_cast<size_t>(
      std::max<ssize_t>(0, ::pread(output_.get(), bytes.data(), bytes.size(), 0))));
  const std::string output(base::Trim(bytes));
  const auto refuse = [&](const std::string& why) {
    return absl::FailedPreconditionError(program_.path + " " + why +
                                         (output.empty() ? "" : ": " + output));
  };
  if (WIFSIGNALED(status))
    return refuse("has crashed with signal " + std::to_string(WTERMSIG(status)));
  if (status != 0) return refuse("cannot take over");
  const size_t passed = output.find(kCheckPassed);
  if (passed == std::string::npos) return refuse("does not support upgrades in place");
  if (const size_t line = output.find(kCheckFeatures, passed); line != std::string::npos) {
    std::from_chars(&output[line + kCheckFeatures.size()], output.data() + output.size(),
                    features_);
    features_ &= kOwnFeatures;
  }
  const size_t begin = passed + kCheckPassed.size();
  std::string version = output.substr(begin, output.find('\n', begin) - begin);
  if (!base::IsTooOld(version)) return version;
  return absl::FailedPreconditionError(program_.path + " is Martlet " + version +
                                       ", and this release goes back only to " +
                                       base::kPreviousRelease);
}

absl::Status NextBinary::Execute(std::span<const Writer* const> parts) {
  absl::Status written = WriteRecord(record_.get(), parts, /*is_wiped=*/true);
  if (!written.ok()) return written;
  KeepOpen(std::array{record_.get(), binary_.get(), own_binary_.get()});
  Role role = {.kind = Role::Kind::kTake,
               .record = record_.get(),
               .binary = binary_.get(),
               .previous = own_binary_.get()};
  struct stat now {};
  if (::fstat(binary_.get(), &now) != 0 || now.st_size != checked_.st_size ||
      std::memcmp(&now.st_mtim, &checked_.st_mtim, sizeof now.st_mtim) != 0) {
    role.reason = "it was overwritten after its check";
  } else {
    role.reason = "exec: " + base::GoErrno(ExecuteAs(binary_.get(), role, program_.shown));
  }
  role.kind = Role::Kind::kBack;
  ::fcntl(own_binary_.get(), F_SETFD, FD_CLOEXEC);
  return CallFailed("run any binary", ExecuteAs(own_binary_.get(), role, program_.shown));
}

}  // namespace martlet::handover
