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

/// Prints one step of a long command, made printable. It reaches a pipe or a file at once, so that
/// it can be followed there and outlives a kill.
void PrintStep(const std::string& line);

}  // namespace martlet::cli
