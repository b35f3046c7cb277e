// Client events published to the system account.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "delivery/accounts.h"
#include "delivery/shard_messages.h"
#include "json/writer.h"
#include "session/vocabulary.h"

namespace martlet::session {

class ClientSession;
struct ShardContext;

/// The client has authenticated in an account of its own, and later leaves it. Nothing is written
/// where nobody listens. Clients of the global account make no events, as in the reference.
///
/// Source: docs/internals/spec/monitoring-and-logs.md section 5; reference accountConnectEvent,
///         accountDisconnectEvent.
void TellConnect(ClientSession& client);
void TellDisconnect(ClientSession& client, std::string_view reason);
/// It was refused.
void TellRefusal(ClientSession& client, std::string_view reason);
/// Its JWT or a callout service has refused it. This event is published in `account` itself.
void TellAccountOfRefusal(ClientSession& client, AccountId account, std::string_view reason);
/// The name by which people know the account: that in its JWT, or else its own.
std::string_view NameTagOf(const ShardContext& context, AccountId account);

/// For the control shard, which publishes the event about the connections of an account.
struct ClientsChangedRecord {
  delivery::RecordKind kind = delivery::RecordKind::kClientsChanged;
  delivery::Account* account = nullptr;
};
/// Where it does. The first is the subject of earlier releases of the reference.
std::array<std::string, 2> ConnsSubjects(const std::string& account);

/// The value of the header Nats-Request-Info: only account and round trip, unless `detailed`.
std::string DescribeClient(const ClientSession& client, bool detailed);
/// The JSON object that names the client in JetStream's audit advisories.
std::string DescribeForAudit(const ClientSession& client);

}  // namespace martlet::session
