#include "store/foreign_files.h"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <system_error>

#include "base/go_text.h"

namespace martlet::store {
namespace {

namespace fs = std::filesystem;

absl::Status UnlessAbsent(const fs::path& path, int error) {
  if (error == 0 || error == ENOENT || error == ENOTDIR) return absl::OkStatus();
  return absl::UnavailableError("cannot look for streams of nats-server in " + path.string() +
                                ": " + base::GoErrno(error));
}

absl::Status FindChangeBelow(const fs::path& directory, std::optional<int64_t>& latest) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  std::error_code error;
  for (fs::recursive_directory_iterator file(directory, error), end; !error && file != end;
       file.increment(error)) {
    // nats-server puts a dot before the name of a stream that it is deleting.
    if (file.depth() == 0 && file->path().filename().native().starts_with('.')) {
      file.disable_recursion_pending();
      continue;
    }
    struct stat status = {};
    if (::lstat(file->path().c_str(), &status) != 0 && errno != ENOENT) {
      return UnlessAbsent(file->path(), errno);
    }
    latest = std::max(latest.value_or(0),
                      int64_t{status.st_mtim.tv_sec} * kSecondNs + status.st_mtim.tv_nsec);
  }
  return UnlessAbsent(directory, error.value());
}

}  // namespace

std::string ForeignDirectory(const std::string& store_dir) {
  return (fs::path(store_dir) / "jetstream").string();
}

// They are in jetstream/<account>/streams/<name>.
absl::StatusOr<std::optional<int64_t>> FindForeignChange(const std::string& store_dir) {
  std::optional<int64_t> latest;
  std::error_code error;
  for (fs::directory_iterator account(ForeignDirectory(store_dir), error), end;
       !error && account != end; account.increment(error)) {
    if (account->path().filename() == "lost+found") continue;
    if (absl::Status status = FindChangeBelow(account->path() / "streams", latest); !status.ok()) {
      return status;
    }
  }
  if (absl::Status status = UnlessAbsent(ForeignDirectory(store_dir), error.value());
      !status.ok()) {
    return status;
  }
  return latest;
}

bool IsOnlyForeignMounted(const std::string& store_dir) {
  const auto is_mounted = [](const std::string& path) {
    struct statx status;
    return ::statx(AT_FDCWD, path.c_str(), 0, 0, &status) == 0 &&
           (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  };
  return is_mounted(ForeignDirectory(store_dir)) && !is_mounted(store_dir + "/martlet");
}

}  // namespace martlet::store
