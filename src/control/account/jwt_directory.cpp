#include "control/account/jwt_directory.h"

#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include "auth/jwt.h"
#include "base/go_text.h"
#include "base/open_file.h"
#include "base/unique_fd.h"

namespace martlet::control {
namespace {

absl::Status DirectoryError(std::string_view call, const std::string& path) {
  const int error = errno;
  return absl::UnavailableError(std::string(call) + " " + path + ": " + base::GoErrno(error));
}

// Goes by the path each time, so that a directory that was replaced is not written to unseen.
class JwtDirectory final : public resolver::Files {
 public:
  JwtDirectory(std::string path, absl::Status created)
      : path_(std::move(path)), created_(std::move(created)) {}

  absl::StatusOr<std::vector<std::string>> List() override {
    DIR* const directory = ::opendir(path_.c_str());
    if (directory == nullptr) return created_.ok() ? DirectoryError("open", path_) : created_;
    std::vector<std::string> names;
    for (;;) {
      errno = 0;
      const dirent* const entry =
          ::readdir(directory);  // NOLINT(concurrency-mt-unsafe): not shared
      if (entry == nullptr) break;
      names.emplace_back(entry->d_name);
    }
    absl::Status status = errno == 0 ? absl::OkStatus() : DirectoryError("read", path_);
    ::closedir(directory);
    if (!status.ok()) return status;
    return names;
  }

  absl::StatusOr<std::string> Read(const std::string& name) override {
    const std::string path = path_ + "/" + name;
    const base::UniqueFd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    if (!file) return errno == ENOENT ? absl::NotFoundError(path) : DirectoryError("open", path);
    std::string text;
    char block[4096];
    // The beginning of a longer file is refused by whoever decodes it.
    while (text.size() <= auth::kJwtBytesMax) {
      const ssize_t bytes = ::read(file.get(), block, sizeof block);
      if (bytes == 0) break;
      if (bytes < 0 && errno != EINTR) return DirectoryError("read", path);
      if (bytes > 0) text.append(block, static_cast<size_t>(bytes));
    }
    return text;
  }

  absl::Status Write(const std::string& name, std::string_view text, bool is_durable) override {
    const std::string path = path_ + "/" + name;
    const std::string temporary = path + ".new";
    absl::Status status = Create(temporary, text, is_durable);
    if (status.ok() && ::rename(temporary.c_str(), path.c_str()) != 0) {
      status = DirectoryError("rename", path);
    }
    if (!status.ok()) ::unlink(temporary.c_str());
    return status;
  }

  absl::Status Remove(const std::string& name) override {
    const std::string path = path_ + "/" + name;
    if (::unlink(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
    return DirectoryError("remove", path);
  }

  absl::Status Sync() override {
    const base::UniqueFd directory(::open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (directory && ::fsync(directory.get()) == 0) return absl::OkStatus();
    return DirectoryError("sync", path_);
  }

 private:
  static absl::Status Create(const std::string& path, std::string_view text, bool is_durable) {
    const base::UniqueFd file = base::OpenToWrite(path, O_WRONLY | O_CREAT, 0600);
    if (!file || ::ftruncate(file.get(), 0) != 0) return DirectoryError("open", path);
    while (!text.empty()) {
      const ssize_t bytes = ::write(file.get(), text.data(), text.size());
      if (bytes < 0 && errno != EINTR) return DirectoryError("write", path);
      if (bytes > 0) text.remove_prefix(static_cast<size_t>(bytes));
    }
    if (is_durable && ::fdatasync(file.get()) != 0) return DirectoryError("sync", path);
    return absl::OkStatus();
  }

  const std::string path_;
  const absl::Status created_;
};

absl::Status CreateAndResolve(std::string& path) {
  for (size_t end = 0; end != path.npos;) {
    end = path.find('/', end + 1);
    const std::string part = path.substr(0, end);
    if (::access(part.c_str(), F_OK) != 0 && ::mkdir(part.c_str(), 0700) != 0 && errno != EEXIST) {
      return DirectoryError("mkdir", part);
    }
  }
  char absolute[PATH_MAX];
  if (::realpath(path.c_str(), absolute) == nullptr) return DirectoryError("open", path);
  path = absolute;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<resolver::Files>> OpenJwtDirectory(std::string& path) {
  absl::Status created = CreateAndResolve(path);
  if (path.empty()) return created;  // its files would be those of the root
  return std::make_unique<JwtDirectory>(path, std::move(created));
}

}  // namespace martlet::control
