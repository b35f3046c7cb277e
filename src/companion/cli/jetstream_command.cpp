// `martlet jetstream import`: the streams of a nats-server become those of a martlet-server.
#include <CLI/CLI.hpp>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "companion/cli/log.h"
#include "companion/cli/verbs.h"
#include "jetstream/store_import.h"
#include "store/file_disk.h"
#include "store/foreign_files.h"

namespace martlet::cli {
namespace {

namespace fs = std::filesystem;

struct ImportFlags {
  std::string from;
  std::string into;
};

// A process that has a file open below the directory; empty: none, or none that we may look at.
std::string FindUserOf(const fs::path& directory) {
  std::error_code error;
  const std::string prefix = fs::canonical(directory, error).string() + "/";
  for (fs::directory_iterator process("/proc", error), end; !error && process != end;
       process.increment(error)) {
    std::error_code gone;
    for (fs::directory_iterator fd(process->path() / "fd", gone), last; !gone && fd != last;
         fd.increment(gone)) {
      std::error_code closed;
      if (fs::read_symlink(fd->path(), closed).string().starts_with(prefix)) {
        return process->path().filename().string();
      }
    }
  }
  return {};
}

// What root has written belongs to whoever the streams belong to, for it is his server that opens
// it.
void GiveTo(const fs::path& owner, const fs::path& directory) {
  struct stat status;
  if (::geteuid() != 0 || ::stat(owner.c_str(), &status) != 0 || status.st_uid == 0) return;
  std::error_code error;
  const auto give = [&](const fs::path& path) {
    return ::lchown(path.c_str(), status.st_uid, status.st_gid) == 0;
  };
  bool given = give(directory);
  for (fs::recursive_directory_iterator file(directory, error), end; !error && file != end;
       file.increment(error)) {
    given &= give(file->path());
  }
  if (!given) Print("the files in " + directory.string() + " stay with root\n");
}

absl::StatusOr<int> Import(const ImportFlags& flags) {
  fs::path store_dir = fs::path(flags.from).lexically_normal();
  if (!store_dir.has_filename()) store_dir = store_dir.parent_path();
  // People name either of the two.
  if (!store::LatestForeignChange(store_dir) && store_dir.filename() == "jetstream") {
    store_dir = store_dir.parent_path();
  }
  const std::optional<int64_t> before = store::LatestForeignChange(store_dir);
  const std::string foreign = store::ForeignDirectory(store_dir);
  if (!before) return absl::NotFoundError("there are no streams of nats-server in " + foreign);
  const auto running = [&](const std::string& how) {
    return absl::FailedPreconditionError("nats-server is running" + how + ": stop it first");
  };
  if (const std::string user = FindUserOf(foreign); !user.empty()) {
    return running(" (process " + user + " has files in " + foreign + " open)");
  }
  const auto from = store::FileDisk::OpenToRead(store_dir);
  if (!from.ok()) return from.status();
  const std::string into = flags.into.empty() ? store_dir.string() : flags.into;
  const auto to = store::FileDisk::OpenForImport(into);
  if (!to.ok()) return to.status();

  const auto print = [](base::LogLevel level, const std::string& line) {
    Print((level == base::LogLevel::kInfo ? "" : "warning: ") + line + "\n");
  };
  jetstream::StoreImport import(**from, **to, print);
  const jetstream::StoreImport::Result result = import.Run();
  const bool changed = store::LatestForeignChange(store_dir) != before;
  if (changed || !result.error.empty()) {
    import.Undo();
    return changed ? running("") : absl::UnavailableError(result.error);
  }
  if (!(*to)->NoteImport(*before)) return absl::UnavailableError((*to)->error());
  GiveTo(foreign, fs::path(into) / "martlet");
  Print("taken over: streams " + std::to_string(result.streams) + ", messages " +
        std::to_string(result.messages) + ", consumers " + std::to_string(result.consumers) + "; " +
        foreign + " is as it was\n");
  return result.problems == 0 ? 0 : 2;
}

}  // namespace

void AddJetStreamCommand(CLI::App& app, Program& program) {
  auto flags = std::make_shared<ImportFlags>();
  CLI::App* jetstream = app.add_subcommand("jetstream", "Streams in the files of a server");
  jetstream->require_subcommand(1);
  CLI::App* import = jetstream->add_subcommand(
      "import",
      "Take over the streams and consumers of a nats-server that has stopped (exit status 0, 1, or "
      "2 if something was left out)");
  import->add_option("DIR", flags->from, "Its store_dir, in which nothing is changed")->required();
  import->add_option("--into", flags->into, "The store_dir of martlet-server, if it is another one")
      ->type_name("DIR");
  import->callback([&program, flags] { program.run = [flags] { return Import(*flags);
};
}  // namespace martlet::cli
);
}

}  // namespace martlet::cli
