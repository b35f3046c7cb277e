// The files and variables of this process.
#pragma once

#include <chrono>

#include "config/environment.h"

namespace martlet::config {

/// Thread: any; ReadFile and the checks block on the disk.
class SystemEnvironment : public Environment {
 public:
  /// `pipe_patience` is the time to wait for a writer each time that a pipe is empty. A pipe
  /// without any data is an error, because an empty configuration would mean a server without
  /// passwords.
  explicit SystemEnvironment(std::chrono::milliseconds pipe_patience = std::chrono::seconds(10))
      : pipe_patience_(pipe_patience) {}

  absl::StatusOr<std::string> ReadFile(const std::string& path, size_t bytes_max) override;
  std::optional<std::string> Variable(const std::string& name) override;
  absl::Status CheckKeyPair(const std::string& cert_file, const std::string& key_file) override;
  absl::Status CheckCertificates(const std::string& ca_file) override;
  bool IsWritableDirectory(const std::string& path) override;
  std::vector<int> UsableCpus() override;

 private:
  const std::chrono::milliseconds pipe_patience_;
};

}  // namespace martlet::config
