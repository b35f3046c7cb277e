// What the server makes of a CONNECT.
#pragma once

#include <string>
#include <string_view>

#include "mqtt/decode.h"
#include "mqtt/session_record.h"
#include "proto/close_reason.h"
#include "proto/connect_info.h"

namespace martlet::session {

class ClientSession;

/// Whether the server takes its will.
mqtt::Fault CheckWill(const mqtt::Connect& connect, const ClientSession& client);

/// Its login, as that of a NATS client. The password also serves as a token and as a JWT.
proto::ConnectInfo LoginOf(const mqtt::Connect& connect, const ClientSession& client);

/// The session that it asks for, within the server's limits and the user's permissions.
mqtt::SessionRecord RecordOf(const mqtt::Connect& connect, const ClientSession& client);

/// The keep alive that holds. Only version 5 can be told of another one than its own.
uint16_t KeepAliveOf(const mqtt::Connect& connect, const ClientSession& client);

std::string ConnackProperties(const mqtt::Connect& connect, const mqtt::SessionRecord& record,
                              const ClientSession& client);

/// What a client is told when the server closes it for this reason. kSuccess: nothing.
mqtt::Reason ReasonForClose(proto::CloseReason reason, bool is_connected, bool is_lame_duck);
/// The reverse, for the monitor and for events.
proto::CloseReason CloseReasonFor(mqtt::Reason reason);

}  // namespace martlet::session
