// The files of a configuration, as they were when it was read.
#pragma once

#include <map>
#include <string>

#include "config/environment.h"
#include "handover/fields.h"

namespace martlet::config {

/// Contents by path. With them, another version derives the running settings in its own terms.
using RecordedFiles = std::map<std::string, std::string>;

void Export(const RecordedFiles& files, handover::Writer& out);
RecordedFiles ImportFiles(handover::Reader& in);

/// Passes all calls on, and keeps the files that were read.
///
/// Ownership: borrows both arguments.
class RecordingEnvironment : public Environment {
 public:
  RecordingEnvironment(Environment& real, RecordedFiles& files) : real_(real), files_(files) {}

  absl::StatusOr<std::string> ReadFile(const std::string& path, size_t bytes_max) override;
  std::optional<std::string> Variable(const std::string& name) override {
    return real_.Variable(name);
  }
  absl::Status CheckKeyPair(const std::string& cert_file, const std::string& key_file) override {
    return real_.CheckKeyPair(cert_file, key_file);
  }
  absl::Status CheckCertificates(const std::string& ca_file) override {
    return real_.CheckCertificates(ca_file);
  }
  bool IsWritableDirectory(const std::string& path) override {
    return real_.IsWritableDirectory(path);
  }
  std::vector<int> UsableCpus() override { return real_.UsableCpus(); }

 private:
  Environment& real_;
  RecordedFiles& files_;
};

/// Has only the recorded files, and passes the checks that they have passed once.
///
/// Ownership: borrows both arguments.
class ReplayEnvironment : public Environment {
 public:
  ReplayEnvironment(Environment& real, const RecordedFiles& files) : real_(real), files_(files) {}

  absl::StatusOr<std::string> ReadFile(const std::string& path, size_t bytes_max) override;
  std::optional<std::string> Variable(const std::string& name) override {
    return real_.Variable(name);
  }
  absl::Status CheckKeyPair(const std::string&, const std::string&) override {
    return absl::OkStatus();
  }
  absl::Status CheckCertificates(const std::string&) override { return absl::OkStatus(); }
  bool IsWritableDirectory(const std::string&) override { return true; }

 private:
  Environment& real_;
  const RecordedFiles& files_;
};

}  // namespace martlet::config
