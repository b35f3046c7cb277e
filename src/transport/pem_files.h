// Reads the files with certificates and keys.
#pragma once

#include <map>
#include <string>

#include <absl/status/statusor.h>

namespace martlet::transport {

/// Errors have the reference's text.
absl::StatusOr<std::string> ReadPemFile(const std::string& path);

/// While this lives, ReadPemFile() in its thread answers from `files`, which has contents by path,
/// and adds those that it has to read. So after an upgrade the same contexts can be made again,
/// whatever has happened to the files.
///
/// Ownership: borrows `files`.
class [[nodiscard]] KeptPemFiles {
 public:
  using Files = std::map<std::string, std::string>;

  explicit KeptPemFiles(Files& files);
  ~KeptPemFiles();
  KeptPemFiles(const KeptPemFiles&) = delete;
  KeptPemFiles& operator=(const KeptPemFiles&) = delete;

 private:
  Files* const before_;
};

}  // namespace martlet::transport
