// The requests to the server that each account announces on its links.
#pragma once

#include <string_view>

#include "delivery/message.h"
#include "session/vocabulary.h"

namespace martlet::session {

class ClientSession;

/// Answers such a request of a link's peer, about the link's own user and account. Returns whether
/// the caller may publish the message, for the servers beyond. False: it is such a request, and
/// neither do the link's permissions name it nor is the link one of the system account.
bool TakeLinkRequest(const Message& request, ClientSession& link);

/// Sends a client's request, which this server answers itself, to the links that want it.
void PassRequestToLinks(const Message& request, ClientSession& client);

/// Whether the client or link could publish to the reply subject itself; see Delivery::Respond().
bool IsTrustedReply(std::string_view reply, const ClientSession& client);

}  // namespace martlet::session
