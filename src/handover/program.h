// How the process was started.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "handover/fields.h"

namespace martlet::handover {

/// Taken once, by the first binary of the process, and passed on unchanged. A value.
struct Program {
  /// Before the process hides arguments, pins a thread or renames it. `shown` stays empty.
  static Program OfThisProcess(std::span<char* const> argv);
  /// Gives the calling thread the name, CPUs and priority that the process began with. An exec
  /// leaves it those of the thread that has made the call.
  void Restore() const;
  /// Whether this process executes the file that is at `path` now.
  bool IsRunning() const;

  void Export(Writer& out) const;
  static Program Import(Reader& in);

  /// Absolute. Symbolic links are not resolved, so that an upgrade follows them anew.
  std::string path;
  std::string name;                    // as ps shows it
  std::vector<std::string> arguments;  // from argv[0] on
  std::vector<std::string> shown;      // the same without secrets
  std::vector<int> cpus;
  int policy = 0;
  int priority = 0;
};

}  // namespace martlet::handover
