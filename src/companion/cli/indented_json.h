// Prints answers of the JetStream API as JSON.
#pragma once

#include <string>
#include <string_view>

namespace martlet::cli {

/// Indents a valid JSON object by two blanks for each level, and leaves out what belongs to an
/// answer of the API and not to a stream: "type" and the members about pages.
std::string IndentedJson(std::string_view object);

}  // namespace martlet::cli
