// Runs the commands that users pass to verbs.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet::cli {

struct CommandResult {
  std::string output;  // standard output and standard error together
  std::string error;   // empty: it exited with 0; else an error in Go's words
};

/// Runs `words` (not empty) with `input` on standard input, and adds `environment` to the
/// environment of this process. Waits for its end and calls `meanwhile` about a hundred times a
/// second until then.
CommandResult RunCommand(const std::vector<std::string>& words, std::string_view input,
                         const std::vector<std::pair<std::string, std::string>>& environment,
                         const std::function<void()>& meanwhile);

}  // namespace martlet::cli
