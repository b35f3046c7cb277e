// What the control shard and the other shards tell each other during an upgrade.
#pragma once

#include <cstdint>
#include <string>

#include "delivery/shard_messages.h"
#include "handover/features.h"
#include "handover/fields.h"

namespace martlet::shard {

/// In their order. Each begins when all shards have finished the one before.
enum class HandoverStep : uint8_t {
  kCount,         // changes nothing
  kAnnounce,      // clients that cannot stay are asked to leave
  kCloseStreams,  // leaders move, then streams close; what is sent to them waits
  kCloseClients,  // no more accepts; clients and links that cannot stay are closed
  kCloseRoutes,   // the same for routes
  kPrepare,       // between turns, what would else lengthen the pause
  kFreeze,        // no more input; ends when no record is on its way between shards
  kExport,        // the shard does not run afterwards
  kCancel,        // instead of kCloseClients or any step before it
};

/// How many connections an upgrade keeps.
struct Staying {
  struct Count {
    uint64_t stay = 0;
    uint64_t reconnect = 0;
  };
  void Add(const Staying& more) {
    for (const auto kind :
         {&Staying::clients, &Staying::routes, &Staying::links, &Staying::gateways}) {
      (this->*kind).stay += (more.*kind).stay;
      (this->*kind).reconnect += (more.*kind).reconnect;
    }
  }

  Count clients;
  Count routes;
  Count links;  // to leaf nodes and hubs
  Count gateways;
};

/// The control shard sends one for a step, and each shard answers when it has done that.
struct HandoverRecord {
  delivery::RecordKind kind = delivery::RecordKind::kHandover;
  HandoverStep step = HandoverStep::kCount;
  handover::Features features = 0;  // of the next binary
  // The answer.
  uint32_t shard = 0;
  uint64_t announced = 0;          // clients that have been asked to leave
  std::string* failure = nullptr;  // of kCloseStreams; the receiver owns it
  uint64_t records = 0;            // that the shard has got from other shards so far
  Staying staying = {};
  handover::Writer* state = nullptr;  // of kExport; the receiver owns it
};

}  // namespace martlet::shard
