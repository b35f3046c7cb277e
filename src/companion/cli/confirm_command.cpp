// `martlet jetstream confirm`: an operator decides that a server may use a store that is in doubt.
#include <CLI/CLI.hpp>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <unistd.h>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "base/unique_fd.h"
#include "companion/cli/log.h"
#include "companion/cli/verbs.h"
#include "companion/report/number.h"
#include "store/confirmation.h"
#include "store/store_format.h"

namespace martlet::cli {
namespace {

struct ConfirmFlags {
  std::string store_dir;
  bool without_missing = false;
};

// A store that no server has opened is not in doubt yet, and a wrong path must confirm nothing.
absl::StatusOr<std::filesystem::path> FindStoreToConfirm(const std::filesystem::path& store_dir) {
  for (const std::filesystem::path& root : {store_dir / "martlet", store_dir}) {
    std::error_code error;
    if (std::filesystem::is_regular_file(root / store::kFormatFile, error)) return root;
    if (error && error.value() != ENOENT && error.value() != ENOTDIR) {
      return absl::UnavailableError("cannot read " + root.string() + ": " +
                                    base::GoErrno(error.value()));
    }
  }
  return absl::NotFoundError(store_dir.string() +
                             " has no store: name the store_dir of a server that has been started");
}

absl::StatusOr<int> ConfirmStore(const ConfirmFlags& flags) {
  const absl::StatusOr<std::filesystem::path> root = FindStoreToConfirm(flags.store_dir);
  if (!root.ok()) return root.status();
  const auto failed = [&] {
    return absl::UnavailableError("cannot write to " + root->string() + ": " +
                                  base::GoErrno(errno));
  };
  const base::UniqueFd directory(::open(root->c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory) return failed();
  const std::string name =
      store::Confirmation{base::UnixNanoseconds() / 1'000'000'000, flags.without_missing}
          .FileName();
  const base::UniqueFd file(
      ::openat(directory.get(), name.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644));
  if (!file || ::fsync(file.get()) != 0 || ::fsync(directory.get()) != 0) return failed();
  Print("Confirmed " + report::Printable(root->string()) +
        " for the next start of its server: start or restart that within an hour.\n"
        "Messages that only another copy or an earlier store of this server has" +
        (flags.without_missing ? ", or only the missing servers," : "") + " are then given up.\n");
  return 0;
}

}  // namespace

void AddConfirmCommand(CLI::App& jetstream, Program& program) {
  auto flags = std::make_shared<ConfirmFlags>();
  CLI::App* const command = jetstream.add_subcommand(
      "confirm",
      "Let a server use an empty, copied, moved or outdated store from its next start. This gives "
      "up the messages that only another copy or an earlier store has");
  command->add_option("DIR", flags->store_dir, "The store_dir of the server, which may be running")
      ->required();
  command->add_flag("--without-missing", flags->without_missing,
                    "Do not wait for missing servers, and give up what only they have");
  command->callback([&program, flags] { program.run = [flags] { return ConfirmStore(*flags); }; });
}

}  // namespace martlet::cli
