// Writes messages as JSON, for `sub --dump`.
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/status.h>

#include "companion/cli/session.h"

namespace martlet::cli {

/// Returns the message in the format of a nats.Msg in Go's encoding/json, with the payload in
/// base64.
std::string MessageJson(const Received& message);

/// Writes the message to the file NUMBER.json in `directory`. If `directory` is "-", writes it to
/// standard output, followed by a zero byte.
absl::Status Dump(const Received& message, const std::string& directory, uint64_t number);

}  // namespace martlet::cli
