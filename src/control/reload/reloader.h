// Reads the configuration again while the server runs.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "config/environment.h"
#include "config/plan.h"
#include "config/recorded_files.h"
#include "ops/command_line.h"

namespace martlet::control {

/// Knows the source of the configuration, and decides what a reload must change. It does not apply
/// the changes.
///
/// Thread:     the control shard's; reading files blocks it.
class Reloader {
 public:
  /// `argv0` is the path with which the program was started. `digest` identifies the file with
  /// which the server was started; empty: no file.
  Reloader(ops::Invocation invocation, std::string argv0, std::string digest,
           config::Environment& environment)
      : invocation_(std::move(invocation)),
        argv0_(std::move(argv0)),
        digest_(std::move(digest)),
        environment_(environment) {}

  const std::string& argv0() const { return argv0_; }
  const std::string& digest() const { return digest_; }
  const ops::Invocation& invocation() const { return invocation_; }

  struct Next {
    Options options;
    std::map<std::string, std::string> preload;  // taken out of the options, as at the start
    config::Plan plan;
    std::string digest;
    std::string warnings;              // complete lines
    std::vector<std::string> ignored;  // keys that do not take effect as written
    config::RecordedFiles files;
  };
  /// Returns the settings in the file, with the flags applied to them. Fails if nothing may be
  /// changed, because there is no file, it has errors, or a change needs a restart. The errors are
  /// in the reference's words. Source: docs/internals/spec/config-and-cli.md section 6; reference
  /// Server.Reload.
  absl::StatusOr<Next> Read(const Options& running) const;
  /// The same for valid options that come from no file.
  static absl::StatusOr<Next> Accept(const Options& running, Options wanted);

 private:
  const ops::Invocation invocation_;
  const std::string argv0_;
  const std::string digest_;
  config::Environment& environment_;
};

}  // namespace martlet::control
