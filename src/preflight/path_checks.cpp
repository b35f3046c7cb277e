#include "preflight/path_checks.h"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "base/go_text.h"
#include "base/log_sink.h"
#include "base/open_file.h"
#include "base/unique_fd.h"
#include "base/unix_socket.h"
#include "cluster/store_record.h"
#include "config/show.h"
#include "ops/log_options.h"
#include "store/checkpoint.h"
#include "store/default_directory.h"
#include "store/file_disk.h"
#include "store/store_key.h"

namespace martlet::preflight {
namespace {

namespace fs = std::filesystem;

absl::Status WrongPath(const std::string& key, const std::string& path, const std::string& why) {
  return absl::FailedPreconditionError(key + " " + path + ": " + why);
}

absl::Status PathStatus(const std::string& key, const std::string& path, int error) {
  return error == 0 ? absl::OkStatus() : WrongPath(key, path, base::GoErrno(error));
}

// The functions that end in Error return an errno, or 0.
int AccessError(const fs::path& path, int mode) {
  return ::faccessat(AT_FDCWD, path.c_str(), mode, AT_EACCESS) == 0 ? 0 : errno;
}

fs::path Resolved(const fs::path& path) {
  std::error_code error;
  const fs::path absolute = fs::absolute(path, error);
  const fs::path resolved = fs::weakly_canonical(absolute, error);
  return error ? absolute.lexically_normal() : resolved;
}

// For one that is created with its parents, if it is missing.
int DirectoryError(const fs::path& path, int mode) {
  const int error = AccessError(path / "", mode);
  if (error != ENOENT || !path.has_relative_path()) return error;
  return DirectoryError(path.parent_path(), W_OK | X_OK);
}

// `made` is a directory that exists by then, with its parents; it may be empty.
int CreationError(const std::string& path, const fs::path& made) {
  const fs::path parent = Resolved(path).parent_path() / "";
  const int error = AccessError(parent, W_OK | X_OK);
  return error == ENOENT && (made / "").string().starts_with(parent.string()) ? 0 : error;
}

int WriteError(const std::string& path, const fs::path& made) {
  struct stat there {};
  if (::stat(path.c_str(), &there) != 0) return errno == ENOENT ? CreationError(path, made) : errno;
  if (S_ISDIR(there.st_mode)) return EISDIR;
  // The reader of a pipe would notice an open.
  if (!S_ISREG(there.st_mode)) return AccessError(path, W_OK);
  return base::OpenToWrite(path, O_WRONLY | O_APPEND, 0) ? 0 : errno;
}

bool IsLocked(const fs::path& path) {
  std::error_code error;
  if (!fs::is_regular_file(path, error)) return false;
  const base::UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  return fd && ::flock(fd.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

// Empty without JetStream. A server opens its store after its log, and before its other files.
fs::path StoreRoot(const Options& options) {
  return options.jetstream.enabled ? Resolved(fs::path(StoreDirectory(options)) / "martlet")
                                   : fs::path();
}

absl::Status CheckMembership(store::Disk& disk, bool is_clustered) {
  store::Checkpoint checkpoint(disk, "member");
  std::string text;
  const bool is_there = checkpoint.Load(text);
  if (checkpoint.refused()) return absl::UnavailableError(checkpoint.read_error());
  if (!is_there && !checkpoint.has_both_files()) return absl::OkStatus();
  const std::optional<cluster::StoreRecord> record = cluster::DecodeStoreRecord(text);
  if (!is_there || !record) return absl::DataLossError("its files member.* are damaged");
  if (record->cluster == 0 || is_clustered) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "it belongs to a member of a replicated cluster, but the configuration has no cluster block");
}

absl::Status CheckStoreContents(store::Disk& disk, const Options& options) {
  const bool aes = options.jetstream.cipher == StoreCipher::kAes;
  const store::KeySettings settings = {
      .key = options.jetstream.key,
      .previous_key = options.jetstream.previous_key,
      .algorithm = aes ? store::Algorithm::kAes256Gcm : store::Algorithm::kChaCha20Poly1305};
  absl::Status key = store::UnlockStore(disk, settings, /*has_encrypted_files=*/false).status();
  if (key.ok()) return CheckMembership(disk, options.cluster.port != 0);
  // Else the start would write a new key, which this disk refuses.
  return absl::IsFailedPrecondition(key) ? key : absl::OkStatus();
}

}  // namespace

std::string StoreDirectory(const Options& options) {
  return store::OrDefaultDirectory(options.jetstream.store_dir);
}

bool HaveOneStore(const Options& one, const Options& other) {
  return one.jetstream.enabled && StoreRoot(one) == StoreRoot(other);
}

absl::Status CheckLog(const Options& options) {
  if (options.log_file.empty())
    return base::OpenLogSink(ops::LogOptionsOf(options, "martlet-server")).status();
  return PathStatus("log_file", options.log_file, WriteError(options.log_file, {}));
}

absl::Status CheckPidFile(const Options& options, const Options* running) {
  const std::string& path = options.pid_file;
  if (path.empty()) return absl::OkStatus();
  const bool is_own = running != nullptr && Resolved(running->pid_file) == Resolved(path);
  if (!is_own && IsLocked(path))
    return WrongPath("pid_file", path, "it belongs to a server that is still running");
  return PathStatus("pid_file", path, WriteError(path, StoreRoot(options)));
}

absl::Status CheckUnixSocket(const Options& options, const Options* running) {
  const std::string& path = options.unix_socket.path;
  if (path.empty()) return absl::OkStatus();
  struct stat there {};
  const bool exists = ::lstat(path.c_str(), &there) == 0;
  if (exists && !S_ISSOCK(there.st_mode))
    return WrongPath("unix_socket", path, "another kind of file is in the way");
  if (exists && (running == nullptr || Resolved(running->unix_socket.path) != Resolved(path))) {
    // A listening stream socket does not notice this.
    const base::UniqueFd probe(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    const base::SocketAddress address = base::UnixAddress(path);
    if (::connect(probe.get(), address.get(), address.length) == 0 || errno == EPROTOTYPE)
      return WrongPath("unix_socket", path, "another process is using this socket");
  }
  return PathStatus("unix_socket", path, CreationError(path, StoreRoot(options)));
}

absl::Status CheckStore(const Options& options, const Options* running) {
  if (!options.jetstream.enabled) return absl::OkStatus();
  const std::string directory = StoreDirectory(options);
  const fs::path root = StoreRoot(options);
  int error = DirectoryError(root, R_OK | W_OK | X_OK);
  if (error == 0) error = WriteError(root / "lock", root);
  if (error != 0) return PathStatus("store_dir", directory, error);
  if ((running == nullptr || !HaveOneStore(options, *running)) && IsLocked(root / "lock"))
    return WrongPath("store_dir", directory, "another server uses it");
  const auto disk = store::FileDisk::Inspect(directory);
  if (!disk.ok() || *disk == nullptr) return disk.status();
  const absl::Status status = CheckStoreContents(**disk, options);
  return status.ok() ? status : WrongPath("store_dir", directory, std::string(status.message()));
}

absl::Status CheckResolverDirectory(const std::string& path) {
  return PathStatus("resolver directory", path, DirectoryError(Resolved(path), R_OK | X_OK));
}

// Alerts compare the usage with the limit, so they would stay silent until the disk is full.
std::string CheckVolumeSize(const JetStreamOptions& options) {
  if (!options.enabled) return {};
  const std::string directory = store::OrDefaultDirectory(options.store_dir);
  std::error_code error;
  fs::path there = Resolved(fs::path(directory) / "martlet");  // it may have to be made
  while (!fs::exists(there, error) && there.has_relative_path()) there = there.parent_path();
  const uint64_t capacity = fs::space(there, error).capacity;
  if (error || capacity == 0 || std::cmp_less_equal(options.max_store_bytes, capacity)) return {};
  return "jetstream.max_file is " + config::show::Bytes(options.max_store_bytes) +
         ", but the volume of " + directory + " has only " +
         config::show::Bytes(static_cast<int64_t>(capacity)) +
         ". Lower the limit, or the disk can fill up before the limit is reached";
}

}  // namespace martlet::preflight
