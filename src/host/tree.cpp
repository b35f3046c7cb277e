#include "host/tree.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <dirent.h>
#include <fcntl.h>
#include <string>
#include <sys/stat.h>
#include <vector>

#include <absl/status/statusor.h>

#include "base/go_text.h"
#include "base/unique_fd.h"

namespace martlet::host {

absl::Status SystemError(const std::string& what, int error) {
  return {error == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kUnavailable,
          what + ": " + base::GoErrno(error)};
}

absl::StatusOr<std::string> FileTree::Read(const std::string& path) {
  // /proc/interrupts of a large machine has several megabytes.
  constexpr size_t kBytesMax = size_t{16} << 20;
  const base::UniqueFd fd(::open((root_ + path).c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  struct stat info = {};
  if (!fd || ::fstat(fd.get(), &info) != 0) return SystemError(path, errno);
  if (!S_ISREG(info.st_mode)) return absl::UnavailableError(path + ": not a readable file");
  if (static_cast<size_t>(info.st_size) > kBytesMax) return SystemError(path, EFBIG);
  std::string text;
  char piece[16384];
  while (const ssize_t got = ::read(fd.get(), piece, sizeof piece)) {
    if (got < 0) return SystemError(path, errno);
    text.append(piece, static_cast<size_t>(got));
    if (text.size() > kBytesMax) return SystemError(path, EFBIG);
  }
  text.erase(text.find_last_not_of(" \t\n") + 1);
  return text;
}

absl::StatusOr<std::vector<std::string>> FileTree::List(const std::string& path) {
  DIR* folder = ::opendir((root_ + path).c_str());
  if (folder == nullptr) return SystemError(path, errno);
  std::vector<std::string> names;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream.
  while (const dirent* entry = ::readdir(folder)) {
    if (entry->d_name[0] != '.') names.emplace_back(entry->d_name);
  }
  ::closedir(folder);
  std::sort(names.begin(), names.end(), [](const std::string& a, const std::string& b) {
    return a.size() != b.size() ? a.size() < b.size() : a < b;
  });
  return names;
}

}  // namespace martlet::host
