// This host as a tree.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include <absl/status/statusor.h>

#include "host/kernel_text.h"
#include "host/tree.h"

namespace martlet::doctor {

/// The files of this host. What only system calls can tell appears as files below /martlet, and the
/// second sample of counters below /later.
class LiveTree : public host::FileTree {
 public:
  /// Reads `paths`, waits, and reads them again. From then on they keep their first text, and
  /// "/later" before a path gives the second.
  void Sample(const host::Texts& paths, std::chrono::seconds interval);

  absl::StatusOr<std::string> Read(const std::string& path) override;

 private:
  std::map<std::string, absl::StatusOr<std::string>> samples_;
};

/// The files that sampled checks compare, a second apart.
host::Texts CounterFiles(const host::Texts& cards);

/// The cards behind a listening address, through bonds, bridges and VLANs. Software interfaces
/// count only if there is no hardware.
host::Texts CardsOf(const std::string& address);

/// The CPUs on which any thread of a process may run; empty if it has ended.
host::Cpus AffinityOf(int pid);

}  // namespace martlet::doctor
