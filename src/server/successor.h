// The start of a binary that an upgrade has executed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "control/upgrade/process_state.h"
#include "handover/record_file.h"
#include "handover/role.h"

namespace martlet::server {

/// The record, for the server that takes over.
///
/// Thread: the one that starts the server.
class Successor {
 public:
  explicit Successor(handover::Role role);

  /// What follows `process`. A failure of it rolls back, or ends the process.
  handover::Reader& record() { return record_; }
  /// Why this is the previous binary again; empty: it is not.
  const std::string& failure() const { return role_.reason; }

  /// Rolls back if it can, and else ends the process. Any thread may call it.
  [[noreturn]] static void GiveUp(std::string_view reason);
  /// There is no way back any more.
  static void Commit();
  /// Frees the record, after the pause.
  void Release();

  control::ProcessState process;

 private:
  const handover::Role role_;
  handover::MappedRecord file_;
  handover::Failure failure_;
  handover::Reader record_;
  std::vector<int> descriptors_;
};

/// Runs the process in the role that `variable` gives it, and returns the exit code. The caller
/// must not catch exceptions, because destructors would close the connections before the rollback.
int RunInRole(const char* variable, char* const* argv);

}  // namespace martlet::server
