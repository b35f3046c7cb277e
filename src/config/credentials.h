// Checks that every configured credential will be enforced.
#pragma once

#include <string>

#include <martlet/options.h>

namespace martlet::config {

/// Returns why a listener would ignore a user, password or token, or an empty text. It takes the
/// final options, so that the same rules hold for files, flags, their mixtures and embedded
/// servers.
std::string CheckCredentials(const Options& options);

}  // namespace martlet::config
