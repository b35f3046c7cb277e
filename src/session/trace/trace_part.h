// What one shard does with a traced message.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "session/owned_message.h"
#include "session/shard_context.h"
#include "session/trace/trace_event.h"

namespace martlet::session {

/// Shared by the shards, and never changed.
struct TracedMessage {
  OwnedMessage message;
  Source source;  // without `client`
  bool is_probe = false;
  uint64_t number = 0;  // among the traces of its shard
  subject::AccountId ingress_account = 0;
};

/// It travels in the ring that the message would take, so the order of a publisher's messages
/// holds.
struct TracePart final : TraceRecord::Part {
  struct Group {
    std::string queue;
    uint32_t reserved = 0;
  };
  /// Or a link.
  struct Route {
    subject::RouteKey key = 0;
    std::string queues;  // a blank between two
    std::string hop;     // empty: the trace ends at this link
  };

  std::shared_ptr<const TracedMessage> traced;
  bool has_plain = false;
  std::vector<Group> groups;  // afterwards: those whose member has left
  std::vector<Route> routes;
  TraceSteps steps;
  bool is_done = false;
};

/// Delivers the message, or only looks for a probe, and notes each step. `done` gets the part, at
/// once or when a stream has answered. Returns whether anybody takes the message.
bool PerformPart(std::unique_ptr<TracePart> part, ShardContext& context,
                 std::function<void(std::unique_ptr<TracePart>)> done);

}  // namespace martlet::session
