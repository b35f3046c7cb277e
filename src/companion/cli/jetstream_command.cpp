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
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "base/log.h"
#include "companion/cli/configured_bucket.h"
#include "companion/cli/log.h"
#include "companion/cli/verbs.h"
#include "companion/report/number.h"
#include "jetstream/backup/store_import.h"
#include "jetstream/stream/store_encryption.h"
#include "store/file_disk.h"
#include "store/foreign_files.h"

namespace martlet::cli {
namespace {

namespace fs = std::filesystem;

struct ImportFlags {
  std::vector<std::string> from;
  std::string into;
  std::string config_file;
  bool keeps_replicas = false;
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

// The server that opens what root has written runs as the owner of its store_dir, or else as that
// of the source.
void GiveTo(const fs::path& source, const fs::path& directory) {
  struct stat status;
  const auto has_owner = [&](const fs::path& path) {
    return ::stat(path.c_str(), &status) == 0 && status.st_uid != 0;
  };
  if (::geteuid() != 0 || !(has_owner(directory.parent_path()) || has_owner(source))) return;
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

// The store_dir of one nats-server.
struct ImportSource {
  fs::path store_dir;
  std::optional<int64_t> changed_ns;  // nothing: it has no streams
  std::unique_ptr<store::FileDisk> disk;
};

absl::Status StillRunning(const std::string& how) {
  return absl::FailedPreconditionError("nats-server is running" + how + ": stop it first");
}

absl::StatusOr<ImportSource> OpenSource(const std::string& named) {
  fs::path store_dir = fs::path(named).lexically_normal();
  if (!store_dir.has_filename()) store_dir = store_dir.parent_path();
  auto changed = store::FindForeignChange(store_dir);
  // People name either of the two.
  if (changed.ok() && !*changed && store_dir.filename() == "jetstream") {
    store_dir = store_dir.has_parent_path() ? store_dir.parent_path() : ".";
    changed = store::FindForeignChange(store_dir);
  }
  if (!changed.ok()) return changed.status();
  const std::string foreign = store::ForeignDirectory(store_dir);
  std::error_code error;
  if (!fs::is_directory(foreign, error)) {
    return absl::NotFoundError("there are no streams of nats-server in " + foreign);
  }
  if (const std::string user = FindUserOf(foreign); !user.empty()) {
    return StillRunning(" (process " + user + " has files in " + foreign + " open)");
  }
  auto disk = store::FileDisk::OpenToRead(store_dir);
  if (!disk.ok()) return disk.status();
  return ImportSource{store_dir, *changed, *std::move(disk)};
}

// A member of a cluster keeps its Raft logs below the system account.
bool IsClusterMember(const ImportSource& source) {
  std::error_code error;
  for (fs::directory_iterator account(store::ForeignDirectory(source.store_dir), error), end;
       !error && account != end; account.increment(error)) {
    std::error_code unreadable;
    if (fs::exists(account->path() / "_js_", unreadable)) return true;
  }
  return false;
}

// Lets a server start in `into`, unless nats-server has streams there that were not imported.
absl::Status FinishImport(const std::vector<ImportSource>& sources, const std::string& into,
                          store::FileDisk& to) {
  const auto own = store::FindForeignChange(into);
  if (!own.ok()) return own.status();
  const ImportSource* noted = *own ? nullptr : &sources.front();
  for (const ImportSource& source : sources) {
    const auto changed = store::FindForeignChange(source.store_dir);
    if (!changed.ok()) return changed.status();
    if (*changed != source.changed_ns) return StillRunning("");
    std::error_code error;
    if (fs::equivalent(source.store_dir, into, error)) noted = &source;
  }
  if (noted == nullptr || !noted->changed_ns || to.NoteImport(*noted->changed_ns)) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(to.error());
}

// As a start of the server does, so that the files are encrypted from their first byte.
absl::Status UnlockTarget(store::Disk& to, const JetStreamOptions& options) {
  const auto log = base::Log::Open({.timestamps = false});
  if (!log.ok()) return log.status();
  absl::Status status = jetstream::UnlockStreams(to, options, **log);
  if (status.ok()) return status;
  const bool lacks_key = options.key.empty() && absl::IsFailedPrecondition(status);
  return {status.code(),
          "nothing was imported: " + std::string(status.message()) +
              (lacks_key ? "; name the server's file with that key in --config" : "")};
}

absl::StatusOr<int> Import(const ImportFlags& flags) {
  absl::StatusOr<JetStreamOptions> target =
      flags.config_file.empty() ? JetStreamOptions() : ReadJetStreamOptions(flags.config_file);
  if (!target.ok()) return target.status();
  std::vector<ImportSource> sources;
  std::vector<store::Disk*> disks;  // those with streams
  for (const std::string& named : flags.from) {
    absl::StatusOr<ImportSource> source = OpenSource(named);
    if (!source.ok()) return source.status();
    if (source->changed_ns) disks.push_back(source->disk.get());
    sources.push_back(*std::move(source));
  }
  const std::string foreign = store::ForeignDirectory(sources.front().store_dir);
  if (disks.empty())
    return absl::NotFoundError("there are no streams of nats-server in " + foreign);
  std::string& into = target->store_dir;
  if (!flags.into.empty()) into = flags.into;
  if (into.empty()) into = sources.front().store_dir.string();
  const auto to = store::FileDisk::OpenForImport(into);
  if (!to.ok()) return to.status();
  if (absl::Status unlocked = UnlockTarget(**to, *target); !unlocked.ok()) return unlocked;

  const auto print = [](base::LogLevel level, const std::string& line) {
    Print((level == base::LogLevel::kInfo ? "" : "warning: ") + report::Printable(line) + "\n");
  };
  using Replicas = jetstream::StoreImport::Replicas;
  jetstream::StoreImport importer(disks, **to, print,
                                  flags.keeps_replicas ? Replicas::kKeep : Replicas::kOne);
  const jetstream::StoreImport::Result result = importer.Run();
  const absl::Status status = result.error.empty() ? FinishImport(sources, into, **to)
                                                   : absl::UnavailableError(result.error);
  if (!status.ok()) importer.Undo();
  GiveTo(foreign, fs::path(into) / "martlet");
  if (!status.ok())
    return absl::Status(status.code(), "nothing was imported: " + std::string(status.message()));
  if (IsClusterMember(sources.front())) {
    Print(
        "note: import the directories of all members with one command, on one member only; on the "
        "others, move the jetstream directory away. With --keep-replicas, that member copies the "
        "streams to the others. Memory streams are not in these files. See 'Replacing a JetStream "
        "cluster' in the manual\n");
  }
  Print("taken over: streams " + std::to_string(result.streams) + ", messages " +
        std::to_string(result.messages) + ", consumers " + std::to_string(result.consumers) + "; " +
        foreign + " is as it was\n");
  return result.problems == 0 ? 0 : 2;
}

}  // namespace

void AddJetStreamCommand(CLI::App& app, Program& program) {
  auto flags = std::make_shared<ImportFlags>();
  CLI::App* jetstream =
      app.add_subcommand("jetstream", "Take over the streams of a nats-server, or confirm a store");
  jetstream->require_subcommand(1);
  CLI::App* command = jetstream->add_subcommand(
      "import",
      "Import the streams and consumers of a nats-server that has stopped (exit status 0, 1, or "
      "2 after warnings)");
  command
      ->add_option(
          "DIR", flags->from,
          "Its store_dir, in which nothing is changed; for a cluster, that of every member")
      ->required();
  command
      ->add_option(
          "--into", flags->into,
          "The store_dir of martlet-server, if it is not that of --config, or else the first DIR")
      ->type_name("DIR");
  command
      ->add_option("-c,--config", flags->config_file,
                   "The configuration file of martlet-server, whose jetstream.key encrypts the "
                   "imported streams")
      ->type_name("FILE");
  command->add_flag("--keep-replicas", flags->keeps_replicas,
                    "For a cluster: keep the replica counts, instead of reducing them to one");
  command->callback([&program, flags] { program.run = [flags] { return Import(*flags); }; });
  AddMigrateCommand(*jetstream, program);
  AddConfirmCommand(*jetstream, program);
}

}  // namespace martlet::cli
