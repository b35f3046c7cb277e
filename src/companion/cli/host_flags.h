// The flags with which `martlet doctor` and `martlet tune` choose a host and a server.
#pragma once

#include <optional>
#include <string>

#include <absl/status/statusor.h>

#include "companion/cli/cli11.h"
#include "host/setup.h"

namespace martlet::cli {

struct HostFlags {
  std::string config;
  int pid = 0;
  std::string profile;
  std::string root;
  host::Texts only;
  bool host_is_mine = false;

  void AddTo(CLI::App& verb);
  /// The flags that select the same server in another command, each after a blank.
  std::string Repeated() const;
  /// From -c or --pid; else from the capture, the one running server, the installed configuration
  /// file, or the defaults.
  absl::StatusOr<host::Setup> FindSetup(host::Tree& tree) const;
  /// From -c, or else the installed configuration file. None for --pid and --root, or without a
  /// valid file.
  std::optional<Options> FindOptions() const;
};

}  // namespace martlet::cli
