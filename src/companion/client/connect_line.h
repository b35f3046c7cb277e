// The CONNECT of a client.
#pragma once

#include <string>

#include "companion/client/connection.h"

namespace martlet::client {

/// Returns `CONNECT {json}` and CR LF, the answer to the INFO `info`. Source:
/// docs/internals/spec/client-protocol.md section 4.
std::string ConnectLine(const Target& target, const Credentials& credentials,
                        const proto::ServerInfo& info, const ConnectionOptions& options);

}  // namespace martlet::client
