// What a server with gateways adds to the context of its shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "delivery/young_interest.h"
#include "session/gateway/gateway_board.h"
#include "session/gateway/link_directory.h"
#include "session/gateway/reply_router.h"

namespace martlet::session {

class GatewaySession;

/// One for all shards.
struct SharedGateways {
  delivery::YoungInterest young;
  LinkDirectory directory;
  /// The shards that have inbound links; as Interconnect::interest_listeners().
  std::atomic<uint64_t> listeners = 0;
};

/// Plain data of one shard.
struct GatewayContext {
  GatewayContext(ShardContext& context, SharedGateways& of_all)
      : shared(of_all), board(context, of_all.listeners), replies(context, of_all.directory) {}

  SharedGateways& shared;
  GatewayBoard board;
  ReplyRouter replies;
  std::vector<GatewaySession*> links;  // the registered ones
};

}  // namespace martlet::session
