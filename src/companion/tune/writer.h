// Performs changes, on a folder that stands for a host or on this host.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include <absl/status/statusor.h>

#include "host/kernel_text.h"
#include "host/tree.h"

namespace martlet::tune {

/// Changes the tree below `root`. Each call takes effect completely or not at all.
class Writer {
 public:
  explicit Writer(std::string root) : root_(std::move(root)) {}
  virtual ~Writer() = default;

  const std::string& root() const { return root_; }

  /// Sets a value, writes a file, or creates a folder if `path` ends with a slash.
  /// kUnimplemented: the kernel manages this interrupt itself.
  virtual absl::Status Write(const std::string& path, const std::string& value);
  /// Removes a file or an empty folder, and what an interrupted Write() left. It need not exist.
  virtual absl::Status Remove(const std::string& path);
  /// Runs systemctl with `arguments`. A folder has no services.
  virtual absl::Status Systemctl(const host::Texts& /*arguments*/) { return absl::OkStatus(); }

 private:
  std::string root_;
};

/// Changes this host, through the kernel's files, netlink and systemd.
class LiveWriter : public Writer {
 public:
  using Runner = std::function<absl::Status(const host::Texts& command)>;
  explicit LiveWriter(Runner run) : Writer(""), run_(std::move(run)) {}

  absl::Status Write(const std::string& path, const std::string& value) override;
  absl::Status Systemctl(const host::Texts& arguments) override;

 private:
  Runner run_;
};

}  // namespace martlet::tune
