// The file with the process id, for scripts.
#pragma once

#include <string>
#include <sys/types.h>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"

namespace martlet::ops {

/// The pid file of this server. It exists while the server runs, and is locked.
///
/// The lock shows that the server is alive. The pid cannot show it: it may belong to another
/// process by now, and in containers it is always 1.
///
/// Ownership:  owns the lock and the file, and removes the file when it is destroyed. It can be
///             moved but not copied.
class PidFile {
 public:
  PidFile() = default;  // none
  PidFile(PidFile&&) = default;
  PidFile& operator=(PidFile&& other) noexcept;
  ~PidFile();

  /// Writes `pid` in decimal without a newline, and overwrites the file of a dead server. A new
  /// file gets mode 0600.
  ///
  /// Fails if another server has locked the file, or with an error in the reference's words: `open
  /// /x/y: no such file or directory`. The caller adds the prefix `Could not write pidfile: `.
  static absl::StatusOr<PidFile> Write(const std::string& path, pid_t pid);

  /// For one that is written and locked already.
  PidFile(std::string path, base::UniqueFd fd) : path_(std::move(path)), fd_(std::move(fd)) {}
  const std::string& path() const { return path_; }
  int descriptor() const { return fd_.get(); }

 private:
  std::string path_;
  base::UniqueFd fd_;  // holds the lock
};

}  // namespace martlet::ops
