// Messages of the verbs besides their output.
#pragma once

#include <string>
#include <string_view>

namespace martlet::cli {

/// Writes "16:05:01 text" and a newline to standard error, in the format of the `nats` command.
/// Flushes standard output first, so that a terminal shows both in the right order.
void Log(std::string_view text);

/// Appends bytes to standard output.
void Print(std::string_view text);

}  // namespace martlet::cli
