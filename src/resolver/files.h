// The directory of a resolver, as its store sees it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

namespace martlet::resolver {

/// Every call may block.
class Files {
 public:
  virtual ~Files() = default;

  virtual absl::StatusOr<std::vector<std::string>> List() = 0;
  /// Only a file that does not exist is NotFound.
  virtual absl::StatusOr<std::string> Read(const std::string& name) = 0;
  /// A reader finds either the old text or the new one. If `is_durable`, this also holds after a
  /// power cut, and after Sync() it is the new one.
  virtual absl::Status Write(const std::string& name, std::string_view text, bool is_durable) = 0;
  /// Succeeds if there is no such file.
  virtual absl::Status Remove(const std::string& name) = 0;
  virtual absl::Status Sync() = 0;
};

}  // namespace martlet::resolver
