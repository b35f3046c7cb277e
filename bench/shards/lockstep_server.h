// The data shards of a server, driven one after the other.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <martlet/options.h>

#include "delivery/shard_outbox.h"
#include "lockstep_loop.h"
#include "shard/shard.h"

namespace martlet::lockstep {

/// Totals of all shards since the start.
struct Counts {
  uint64_t deliveries = 0;
  uint64_t index_walks = 0;
  uint64_t records = 0;
  uint64_t record_bytes = 0;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;
  uint64_t sends = 0;
  uint64_t wake_ups = 0;
  uint64_t sleeps = 0;
};

/// Real shards with real sessions, on lockstep loops. What they tell the control shard is dropped.
///
/// Lifetime: until the process ends; its threads are never joined.
class Server {
 public:
  Server(unsigned shards, const Options& options);

  /// A new connection, on the shard that the server would choose.
  Socket& Connect();
  /// Moves the clock and offers all input. Then each shard that has work runs until it sleeps.
  /// False: none had any.
  bool Step(uint64_t elapsed_ns);
  Counts Count() const;

 private:
  Kernel kernel_;
  const std::unique_ptr<base::Log> log_;
  subject::SubjectIndex index_;
  delivery::Interconnect interconnect_;
  shard::Placement placement_;
  const session::ServerSettings settings_;
  shard::Shared shared_;
  delivery::ShardOutbox control_;
  std::vector<Loop*> loops_;
  std::vector<shard::Shard*> shards_;
};

}  // namespace martlet::lockstep
