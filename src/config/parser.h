// Parses a configuration file and the files that it includes.
#pragma once

#include <cstddef>
#include <string>

#include <absl/status/statusor.h>

#include "config/environment.h"
#include "config/problems.h"
#include "config/value.h"

namespace martlet::config {

/// Limits of a configuration. The reference has none.
struct ParseLimits {
  size_t bytes_max = size_t{32} << 20;  // for all files together
  size_t values_max = 1'000'000;        // a value counts each time that it is referred to
  size_t include_depth_max = 32;
};

/// Reads `path` and the files that it includes, and resolves variables. The error is the first one,
/// in the reference's words: `Parse error on line 3: 'Unexpected EOF.'`.
///
/// Some input that the reference refuses is accepted and noted in `problems`: a byte order mark, an
/// include with an absolute path, a variable within a text.
///
/// Source:     docs/internals/spec/config-and-cli.md section 2; reference conf/parse.go.
absl::StatusOr<Map> ParseFile(const std::string& path, Environment& environment,
                              const ParseLimits& limits = {}, Problems* problems = nullptr);

/// Whether no message may show the value of `key`, which is in lower case.
bool IsSecretKey(std::string_view key);

}  // namespace martlet::config
