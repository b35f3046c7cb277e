// The command line of a server, as typed, and the program to execute for it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

namespace martlet::compare {

/// A command line in the form for execve(2). A value.
struct Command {
  std::vector<std::pair<std::string, std::string>> environment;  // set before the program starts
  std::vector<std::string> words;                                // the program first; never empty
};

/// Splits `line` with the quoting rules of the POSIX shell. Blanks separate words, '...' is
/// literal, "..." preserves everything except \" \\ \$ \` and an escaped newline, and a backslash
/// outside quotes escapes the next character. Leading NAME=value words are environment variables.
/// There is no shell and no expansion: $x, *, ~, | and similar characters are ordinary.
///
/// Fails on an open quote, a backslash at the end and a line without a program.
absl::StatusOr<Command> ParseCommand(std::string_view line);

/// The words of such a line, with those that set variables.
absl::StatusOr<std::vector<std::string>> SplitWords(std::string_view line);
/// Where the name of NAME=value ends; npos when the word is none.
size_t AssignmentAt(std::string_view word);

/// Replaces every "{port}" in words and values with `port`. If there is none and `append_port` is
/// set, appends the flags of nats-server: -a 127.0.0.1 -p PORT.
Command WithPort(Command command, uint16_t port, bool append_port);

/// Returns a word as it must be typed, with quotes if necessary.
std::string QuoteWord(std::string_view word);

}  // namespace martlet::compare
