// Sends the fences of a stream shard to the other shards, and takes their answers.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "delivery/shard_messages.h"
#include "jetstream/host.h"
#include "session/system/service.h"
#include "shard/stream/gateway_fences.h"
#include "shard/stream/route_fences.h"

namespace martlet::shard {

/// See jetstream::Host::FenceRoutes() and FenceGateways().
///
/// Thread: its shard's.
class FencePort {
 public:
  FencePort(session::ShardContext& context, jetstream::Host& host)
      : context_(context), host_(host) {}

  uint64_t FenceRoutes();
  std::weak_ptr<void> FenceGateways(const std::vector<subject::RouteKey>& links);
  /// At the end of a turn, so that the fences follow all subscriptions that it has made.
  void Flush();
  /// Returns whether a fence may have passed.
  bool OnRecord(const delivery::RouteFenceRecord& record);

  const RouteFences& routes() const { return routes_; }
  /// The numbers go on after an upgrade.
  uint64_t last() const { return last_; }
  void set_last(uint64_t fence) { last_ = fence; }

 private:
  using Record = delivery::RouteFenceRecord;

  session::ShardContext& context_;
  jetstream::Host& host_;
  GatewayFences gateways_;
  RouteFences routes_;
  uint64_t last_ = 0;
  bool is_unsent_ = false;
};

}  // namespace martlet::shard
