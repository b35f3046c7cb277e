// The flags for the servers and the method of `martlet bench compare`, `suite`, `sweep` and
// `scale`.
#pragma once

#include <array>
#include <cstddef>
#include <string>

#include <absl/status/statusor.h>

#include "companion/cli/cli11.h"
#include "companion/cli/program.h"
#include "companion/compare/compare.h"

namespace martlet::cli {

/// The values as typed. Those set before the flags are added are the defaults. It must outlive the
/// parsing.
struct MethodFlags {
  static constexpr size_t kServersMax = 4;

  std::array<std::string, kServersMax> servers;
  std::array<std::string, kServersMax> labels{"a", "b", "c", "d"};
  std::string server_cpus, load_cpus, seed;
  size_t rounds = 6;
  int tries = 4;
  bool unpinned = false;

  /// The first `required` servers must be given.
  void AddServersTo(CLI::App& app, size_t required, bool takes_urls = true);
  /// Returns the group of these flags, for further ones.
  CLI::App& AddMethodTo(CLI::App& app);
  /// The same without the flags that choose CPUs.
  CLI::App& AddRoundsTo(CLI::App& app);

  /// Returns everything but the scenarios.
  absl::StatusOr<compare::Options> Make(const Program& program) const;
};

/// The compare::Runner of these commands: load::Run(), which Ctrl-C ends.
absl::StatusOr<load::Result> RunUntilInterrupted(const load::Plan& plan,
                                                 const load::OnInterval& on_interval);

}  // namespace martlet::cli
