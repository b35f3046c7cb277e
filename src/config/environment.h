// The files and variables that a configuration can refer to.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

namespace martlet::config {

/// Access to files, variables and certificates. Tests replace it.
///
/// Errors:     have the texts of the reference's runtime: "open x: no such file or directory".
class Environment {
 public:
  virtual ~Environment() = default;

  /// Returns the whole file. Fails with kResourceExhausted if it has more than `bytes_max`.
  virtual absl::StatusOr<std::string> ReadFile(const std::string& path, size_t bytes_max) = 0;
  /// Returns a variable from the environment of the process.
  virtual std::optional<std::string> Variable(const std::string& name) = 0;
  /// Checks that the files contain a certificate and its key in PEM format.
  virtual absl::Status CheckKeyPair(const std::string& cert_file, const std::string& key_file) = 0;
  /// Checks that the file contains certificates in PEM format. kNotFound means that it cannot be
  /// read.
  virtual absl::Status CheckCertificates(const std::string& ca_file) = 0;
  /// Whether the path is a writable directory. Also true if nothing exists there.
  virtual bool IsWritableDirectory(const std::string& path) = 0;
  /// The CPUs that the server could run on. Empty if they are unknown; then any CPU is accepted.
  virtual std::vector<int> UsableCpus() { return {}; }
};

}  // namespace martlet::config
