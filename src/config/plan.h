// Compares a new configuration with that of a running server.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <martlet/options.h>

#include "config/config.h"
#include "config/reading.h"

namespace martlet::config {

/// One setting with a new value.
struct Change {
  std::string key;          // in the file
  std::string_view option;  // its name in the reference: "MaxPayload"
  Reload reload;            // kHot or kRestart
  std::string before;
  std::string after;
  std::string line;          // for the log after the change; empty if there is none
  std::string refusal = {};  // why it needs a restart; empty: its option and values say it
};

/// All changes, in the order in which they are applied and logged.
struct Plan {
  std::vector<Change> changes;

  /// Returns the reference's refusal for the first change that needs a restart, or an empty text if
  /// all can be applied now.
  std::string Refusal() const;
};

/// Compares settings, with defaults filled in. Pure. Source: docs/internals/spec/config-and-cli.md
/// section 6; reference diffOptions.
Plan Compare(const Options& running, const Options& wanted);

/// Compares two files setting by setting. For blocks (cluster, tls...) it only detects that
/// something differs.
Plan CompareFiles(const ReadResult& running, const ReadResult& wanted);

/// Settings as text, by key.
using Described = std::map<std::string, std::string, std::less<>>;
Described Describe(const Options& options);
/// Compares with a running server of which only this text is known. Missing keys count as equal.
Plan Compare(const Described& running, const Options& wanted);

}  // namespace martlet::config
