// Records what checks read, so that they can be repeated elsewhere.
#pragma once

#include <map>
#include <set>
#include <string>

#include <absl/status/statusor.h>

#include "host/setup.h"

namespace martlet::doctor {

/// A tree that reads each file of another one once, and can write all it has read to a folder.
///
/// Lifetime:   borrows `source`.
class Capture : public host::Tree {
 public:
  explicit Capture(host::Tree& source) : source_(source) {}

  absl::StatusOr<std::string> Read(const std::string& path) override;
  absl::StatusOr<host::Texts> List(const std::string& path) override;

  /// Leaves out memory addresses, command lines, and the names of programs that no check mentions.
  /// Fails if `folder` exists and is not empty.
  absl::Status Save(const std::string& folder, const host::Setup& setup) const;

 private:
  host::Tree& source_;
  std::map<std::string, absl::StatusOr<std::string>> files_;
  std::set<std::string> entries_;  // listed folders and what they contain
};

}  // namespace martlet::doctor
