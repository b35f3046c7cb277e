// The state that a server shows to other processes of the same user.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <utility>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"

namespace martlet::ops {

/// Names and values in memory that other processes find under /proc/PID/fd. This needs no port and
/// leaves no file behind, and the kernel gives access only to the same user and root.
///
/// Thread:     any, but one at a time. A reader that sees parts of two states reads again.
class PublishedState {
 public:
  using Values = std::map<std::string, std::string, std::less<>>;

  PublishedState();
  /// Goes on with the memory of the binary before an upgrade, so that readers never miss it.
  void Inherit(base::UniqueFd memory) { memory_ = std::move(memory); }
  int descriptor() const { return memory_.get(); }
  /// Replaces all values.
  void Publish(const Values& values) const;

  /// Returns the values of another process. Fails if it shows none, or if access is denied.
  static absl::StatusOr<Values> Of(pid_t pid);
  /// The same in two steps, for whoever reads often: the search takes long among many descriptors.
  static absl::StatusOr<std::string> Find(pid_t pid);
  static absl::StatusOr<Values> Read(const std::string& path);

 private:
  base::UniqueFd memory_;
};

/// Returns the format in memory: one line for each value, with newlines and backslashes escaped,
/// and an end mark.
std::string StateText(const PublishedState::Values& values);
absl::StatusOr<PublishedState::Values> ParseStateText(std::string_view text);

}  // namespace martlet::ops
