// The binary that is to replace this one.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <sys/stat.h>
#include <sys/types.h>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "handover/features.h"
#include "handover/fields.h"
#include "handover/program.h"

namespace martlet::handover {

/// Holds the file open from its check to its exec, so that no other one can take its place. It also
/// takes in advance all descriptors that the exec needs.
///
/// Thread: one at a time.
class NextBinary {
 public:
  /// Opens what is at the program's path now, and starts it as a child process that checks
  /// `fields`. `program` is borrowed.
  static absl::StatusOr<std::unique_ptr<NextBinary>> Check(const Program& program,
                                                           const Writer& fields);
  /// Kills a check that has not ended.
  ~NextBinary();
  NextBinary(const NextBinary&) = delete;
  NextBinary& operator=(const NextBinary&) = delete;

  /// Its version, or why it cannot take over. Nothing: the check still runs. Does not wait.
  std::optional<absl::StatusOr<std::string>> PollCheck();
  /// Those that both binaries have. REQUIRES: the check has passed.
  Features features() const { return features_; }

  /// Executes it with a record. If that fails, or the file has changed since its check, it executes
  /// this binary again. Returns only if that fails too.
  /// REQUIRES: KeepOpen() has had their descriptors.
  absl::Status Execute(std::span<const Writer* const> parts);

 private:
  explicit NextBinary(const Program& program) : program_(program) {}

  absl::Status Open();
  absl::Status StartCheck(const Writer& fields);

  const Program& program_;
  base::UniqueFd binary_;
  struct stat checked_ {};
  base::UniqueFd own_binary_;
  base::UniqueFd record_;
  base::UniqueFd output_;  // of the check
  pid_t child_ = 0;
  Features features_ = 0;
};

}  // namespace martlet::handover
