// Prints message bodies, unchanged or converted by a command (--translate).
#pragma once

#include <string>
#include <string_view>

namespace martlet::cli {

/// A converted body: the text to print, and an error.
struct Translated {
  std::string text;
  std::string error;  // empty: no error
};

/// Passes `payload` through `command`, in which {{Subject}} is replaced by `subject`. An empty
/// command leaves it unchanged. Waits for the end of the command.
Translated Translate(std::string_view payload, const std::string& command,
                     std::string_view subject);

/// Prints the converted `payload` and a newline, or "nil body" if it is empty and there is no
/// command. For `sub --raw`.
void PrintBodyCompact(std::string_view payload, const std::string& command,
                      std::string_view subject);

/// The same, followed by an empty line, or by two if the body does not end with a newline, as in
/// `nats`.
void PrintBody(std::string_view payload, const std::string& command, std::string_view subject);

}  // namespace martlet::cli
