// What a client and the log are told about malformed input.
#pragma once

#include <string_view>

#include "proto/client_parser.h"

namespace martlet::session {

class ClientSession;

/// Logs the parser's error, sends -ERR where the reference does, and closes the client.
void CloseForParseError(ClientSession& client, const proto::ErrorDetail& detail);
/// Closes a client that has sent an INFO with this text, unless it is a JSON object or null.
void CheckClientInfo(ClientSession& client, std::string_view text);

}  // namespace martlet::session
