// Carries the session of a client or a link across an upgrade.
#pragma once

#include <cstdint>
#include <optional>

#include "delivery/outbound.h"
#include "handover/features.h"
#include "handover/fields.h"
#include "leaf/events.h"
#include "session/listener_id.h"
#include "session/peer.h"

namespace martlet::session {

class ClientSession;
struct ShardContext;

/// Neither direction sends an event or a line to the client.
///
/// Thread: the session's shard.
class ClientHandover {
 public:
  /// What a session needs for its construction.
  struct Identity {
    uint64_t id = 0;
    Peer peer;
    ListenerId listener = ListenerId::kClients;
    std::optional<leaf::Solicitation> dialled = {};  // of a link that this server has dialled
  };

  /// Of the next binary. Its connection may have layers that need more.
  static handover::Features Needs(const ClientSession& client);
  /// The session is of no use afterwards. `wire`: see Session::ExportOutput().
  static void Export(ClientSession& client, delivery::Outbound* wire, handover::Writer& out);

  /// Fails `in` unless the shard can have such a client.
  static Identity ImportIdentity(const ShardContext& context, handover::Reader& in);
  /// Instead of ClientSession::Start(), and after AcceptLeaf() or DialLeaf() for a link. After a
  /// failure the session can only be closed.
  static void Import(ClientSession& client, handover::Reader& in);
  /// Before its first input. It may close the client.
  static void OnTakenOver(ClientSession& client);

 private:
  static void ExportDetails(const ClientSession& client, handover::Writer& out);
  static void ExportSubscriptions(const ClientSession& client, handover::Writer& out);
  static void ImportDetails(ClientSession& client, handover::Reader& in);
  static void ImportSubscriptions(ClientSession& client, handover::Reader& in);
};

}  // namespace martlet::session
