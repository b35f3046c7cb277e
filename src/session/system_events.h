// Client events published to the system account.
#pragma once

#include <string_view>

namespace martlet::session {

class ClientSession;

/// The client has authenticated in an account of its own, and later leaves it. Nothing is written
/// where nobody listens. Clients of the global account make no events, as in the reference.
///
/// Source: docs/internals/spec/monitoring-and-logs.md section 5; reference accountConnectEvent,
///         accountDisconnectEvent.
void TellConnect(ClientSession& client);
void TellDisconnect(ClientSession& client, std::string_view reason);
/// It was refused.
void TellRefusal(ClientSession& client, std::string_view reason);

}  // namespace martlet::session
