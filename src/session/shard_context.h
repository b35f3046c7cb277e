// The parts of a shard that its sessions work with. No ring, no socket, no clock.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "auth/publish_cache.h"
#include "base/counter.h"
#include "base/linked_list.h"
#include "base/log.h"
#include "base/random.h"
#include "base/timer_wheel.h"
#include "s2/writer.h"
#include "session/chunk_pool.h"
#include "session/output_budget.h"
#include "session/server_settings.h"
#include "session/shard_outbox.h"
#include "session/work.h"
#include "subject/match_cache.h"
#include "subject/subject_index.h"

namespace martlet::session {

class ClientSession;
class Barriers;
class Delivery;
class Departures;
class LocalInterest;
class RouteSession;
class Service;
class Session;

/// What JetStream has, told by its shard a few times a second.
struct StreamStats {
  base::Counter memory_bytes;
  base::Counter store_bytes;
  base::Counter reserved_memory_bytes;
  base::Counter reserved_store_bytes;
  base::Counter accounts;
  base::Counter streams;
  base::Counter consumers;
  base::Counter messages;
  base::Counter bytes;
  base::Counter requests;
  base::Counter errors;
};

/// Traffic of one shard. Written by it, read by the monitor.
struct ShardStats {
  // Clients.
  base::Counter in_messages;
  base::Counter in_bytes;
  base::Counter out_messages;
  base::Counter out_bytes;
  base::Counter connections;  // open now
  base::Counter total_connections;
  base::Counter subscriptions;
  base::Counter subscriptions_made;  // ever
  base::Counter slow_consumers;
  base::Counter stale_connections;
  base::Counter stalls;  // pauses of publishers for the sake of slow subscribers

  // Routes.
  base::Counter route_in_messages;
  base::Counter route_in_bytes;
  base::Counter route_out_messages;
  base::Counter route_out_bytes;
  base::Counter routes;                     // open now
  base::Counter remote_subscriptions;       // what other servers want, now
  base::Counter remote_subscriptions_made;  // ever
  base::Counter slow_routes;
  base::Counter stale_routes;

  base::Counter interest_differences;  // found by checks of routes
  base::Counter lost_interest;         // messages from elsewhere that found no subscriber any more
  base::Counter lost_routes;  // messages for a route that was gone when they came to its shard

  std::array<base::Counter, kLabourNames.size()> long_turns;  // by what they were busy with
  base::Counter longest_turn_ns;                              // of these

  StreamStats streams;

  uint64_t all_messages() const {
    return in_messages.Get() + out_messages.Get() + route_in_messages.Get() +
           route_out_messages.Get();
  }
  uint64_t all_out_bytes() const { return out_bytes.Get() + route_out_bytes.Get(); }
};

/// What one shard's sessions share. Plain data of one thread, but for the index, the rings behind
/// the outbox and the log, each of which says itself how it is shared.
struct ShardContext {
  ShardContext(unsigned shard_id, subject::SubjectIndex& shared_index, Interconnect& interconnect,
               base::Log& shared_log, const ServerSettings& shared_facts, uint64_t now_ms,
               uint64_t seed)
      : shard(shard_id),
        accounts(interconnect.accounts()),
        index(shared_index),
        cache(shared_index, shard_id),
        outbox(interconnect, shard_id),
        log(shared_log),
        facts(&shared_facts),
        timers(now_ms),
        random(seed),
        now_ns(now_ms * 1'000'000) {}

  const unsigned shard;
  Accounts& accounts;
  subject::SubjectIndex& index;
  subject::MatchCache cache;
  ShardOutbox outbox;
  base::Log& log;
  const ServerSettings* facts;
  /// Ticks are milliseconds of running time: what is silence, and what is late, is measured by it.
  base::TimerWheel timers;
  base::Random random;
  /// When the turn began, by the monotonic clock: for ages and round trips. The shard says so.
  uint64_t now_ns;
  ChunkPool pool;
  s2::Writer s2;  // of all routes that compress
  auth::PublishCache publish_cache;
  ShardStats stats;
  OutputBudget output_budget;    // what is left for the outputs of all shards; see OutputWatch
  uint32_t sends_in_flight = 0;  // that wait for their sockets
  uint32_t slow_outputs = 0;     // of clients that were closed as slow, and are still there
  Interconnect::Backlog& backlog() { return outbox.interconnect().backlog(shard); }
  uint64_t next_event_sequence = 1;  // of the server's own messages
  uint64_t next_stall_warning_ms = 0;

  /// What the shard has done so far. Bytes alone do not tell: a small SUB may pass thousands of
  /// filters, and a small PUB go to thousands of subscribers.
  Work work() const {
    // Copies of one message are written next to each other, and often shared.
    constexpr uint64_t kCopiesInStep = 16;
    constexpr uint64_t kBytesInStep = 4096;
    const uint64_t copies = stats.out_messages.Get() + stats.route_out_messages.Get();
    return {
        .operations = operation_steps,
        .matching = cache.stats().steps,
        .subscriptions = index.steps(shard),
        .delivery = delivery_steps + copies / kCopiesInStep + stats.all_out_bytes() / kBytesInStep};
  }
  uint64_t Steps() const { return work().steps(); }
  uint64_t delivery_steps = 0;   // to subscriptions, one after the other, and to members of groups
  uint64_t operation_steps = 0;  // for operations, and for what mistakes in them cause
  static constexpr uint64_t kLogSteps = 16;  // of a line in the log
  static constexpr uint64_t kErrorSteps = 4;
  static constexpr uint64_t kShareSteps = Shares::kShareSteps;
  Shares shares;

  Delivery* delivery = nullptr;       // set by the shard before the first session
  LocalInterest* interest = nullptr;  // the same
  Barriers* barriers = nullptr;
  Departures* departures = nullptr;
  std::vector<Session*> touched;                          // to be looked at when the turn ends
  std::vector<Service*> services_at_work;                 // that want Work() in this turn
  std::vector<Session*> waiting_for_rings;                // paused until the outbox is not blocked
  absl::flat_hash_map<uint64_t, ClientSession*> clients;  // by client id
  /// Registered routes, by their keys; and how many keys have been given.
  absl::flat_hash_map<subject::RouteKey, RouteSession*> routes;
  uint32_t route_keys = 0;
  base::LinkedList roster;  // the same in the order in which they came; markers stand among them

  /// Handles what other shards have sent; set by the shard. Sessions call it where the order of
  /// their own input against that of other shards must hold (docs/engine.md section 2, "PONG is a
  /// barrier").
  std::function<void()> drain_inbound = [] {};
};

}  // namespace martlet::session
