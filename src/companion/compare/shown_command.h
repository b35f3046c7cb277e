// Command lines for reports and errors, without what lets one into a server. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace martlet::compare {

/// The words of a command of martlet or of a server, with *** for passwords, tokens, the
/// credentials in URLs, and the values of variables that a configuration file may use. A word that
/// is itself a command line is treated likewise.
std::vector<std::string> ShownWords(const std::vector<std::string>& words);

/// The same for a line that ParseCommand() reads. It stays as it was typed if it has no secret.
std::string ShownCommand(std::string_view line);

/// `text` with those of `words` that it repeats as ShownWords() has them.
std::string ShownText(std::string text, const std::vector<std::string>& words);

}  // namespace martlet::compare
