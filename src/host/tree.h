// A host as a tree of small text files.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::host {

/// Everything that checks know about a host. Paths are absolute, as on the host itself.
///
/// Thread:     one at a time.
class Tree {
 public:
  virtual ~Tree() = default;

  /// The text without trailing white space. kNotFound if there is no such file.
  virtual absl::StatusOr<std::string> Read(const std::string& path) = 0;
  /// The names in a folder, shorter ones first, so that "rx-2" precedes "rx-10".
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& path) = 0;
};

/// The files below a folder; with an empty `root`, those of this host.
///
/// Errors:     anything but a regular file of at most 16 MiB is refused, so no read blocks.
class FileTree : public Tree {
 public:
  explicit FileTree(std::string root = "") : root_(std::move(root)) {}

  absl::StatusOr<std::string> Read(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) override;

 private:
  std::string root_;
};

/// "what: reason", as kNotFound for ENOENT and as kUnavailable otherwise.
absl::Status SystemError(const std::string& what, int error);

}  // namespace martlet::host
