// Checks options that a program has filled in. Pure.
#pragma once

#include <absl/status/statusor.h>

#include <martlet/options.h>

namespace martlet::embed {

/// Returns the options with the values that a file would imply, or their first mistake. They have
/// not passed through the file's reader, so this also checks ranges and references between them.
absl::StatusOr<Options> AcceptOptions(const Options& given, bool is_reload = false);

}  // namespace martlet::embed
