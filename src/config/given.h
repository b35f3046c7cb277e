// Options that a program has filled in, instead of a file.
#pragma once

#include <string>

#include "config/config.h"

namespace martlet::config {

/// Does to the mappings, exports, imports and operators in `config.options` what reading a file
/// does: checks them, replaces placeholders and decodes JWTs. Returns the first fault, or an empty
/// text.
std::string FinishGiven(Config& config);

}  // namespace martlet::config
