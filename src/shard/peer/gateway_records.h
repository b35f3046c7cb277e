// The records between the control shard and the shards that serve gateways.

#pragma once

#include <string>
#include <vector>

#include "delivery/shard_messages.h"
#include "gateway/events.h"
#include "session/server_settings.h"

namespace martlet::shard {

/// How a link was dialled.
struct GatewayDial {
  std::string cluster;
  session::TlsPointer tls;         // null: none
  std::vector<std::string> hosts;  // the peer's certificate must be valid for one of them
};

/// A socket to another cluster. The receiver owns the descriptor and `dial`.
struct AdoptGatewayRecord {
  delivery::RecordKind kind = delivery::RecordKind::kAdoptGateway;
  int fd = -1;
  gateway::LinkId link = 0;
  GatewayDial* dial = nullptr;  // null: the link is inbound
};

/// The receiver owns the action.
struct GatewayActionRecord {
  delivery::RecordKind kind = delivery::RecordKind::kGatewayAction;
  gateway::LinkId link = 0;
  gateway::LinkAction* action = nullptr;
};

/// For the first shard: whether nats-servers of another cluster take requests for JetStream.
struct GatewayRelayRecord {
  delivery::RecordKind kind = delivery::RecordKind::kGatewayRelay;
  bool on = false;
};

/// The receiver, the control shard, owns the event.
struct GatewayEventRecord {
  delivery::RecordKind kind = delivery::RecordKind::kGatewayEvent;
  gateway::LinkEvent* event = nullptr;
};

}  // namespace martlet::shard
