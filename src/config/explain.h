// Lists the value of every key of a configuration, and where it comes from.
#pragma once

#include <string>

#include "config/config.h"

namespace martlet::config {

/// Returns lines like `cluster.port = 6222  # server.conf:3:1`, in the order of the key tables.
/// Values have the syntax of the file, with variables and includes resolved and secrets redacted.
/// REQUIRES: `read` has no errors.
std::string Explain(const ReadResult& read);

}  // namespace martlet::config
