// The parts of a shard that messages need. No socket, no clock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "accounts/version.h"
#include "auth/publish_cache.h"
#include "base/log.h"
#include "base/random.h"
#include "base/timer_wheel.h"
#include "delivery/backlog_subjects.h"
#include "delivery/chunk_pool.h"
#include "delivery/import_trail.h"
#include "delivery/output_budget.h"
#include "delivery/shard_outbox.h"
#include "delivery/shard_stats.h"
#include "delivery/work.h"
#include "subject/match_cache.h"
#include "subject/subject_index.h"

namespace martlet::delivery {

class GatewayRecipient;
class ImportHost;
struct LeafPeer;
class LeafOutput;
class Recipient;
class RouteRecipient;
class Session;

/// What one shard's sessions share. Plain data of one thread, but for the index, the rings behind
/// the outbox and the log, each of which says itself how it is shared.
struct ShardCore {
  ShardCore(unsigned shard_id, subject::SubjectIndex& shared_index, Interconnect& interconnect,
            base::Log& shared_log, const Options& shared_options, uint64_t now_ms, uint64_t seed)
      : shard(shard_id),
        accounts(interconnect.accounts()),
        index(shared_index),
        cache(shared_index, shard_id),
        outbox(interconnect, shard_id),
        log(shared_log),
        options(&shared_options),
        timers(now_ms),
        random(seed),
        now_ns(now_ms * 1'000'000) {}

  const unsigned shard;
  Accounts& accounts;
  martlet::accounts::Versions versions;
  subject::SubjectIndex& index;
  subject::MatchCache cache;
  ShardOutbox outbox;
  base::Log& log;
  const Options* options;
  std::string_view cluster_name;      // for mappings; it lives as long as the options
  std::string_view server_id;         // it lives as long
  ImportHost* import_host = nullptr;  // null: no account has imports
  /// Ticks are milliseconds of running time, used to measure silence and lateness.
  base::TimerWheel timers;
  base::Random random;
  /// When the turn began, by the monotonic clock: for ages and round trips. Set by the shard.
  uint64_t now_ns;
  ChunkPool pool;
  auth::PublishCache publish_cache;
  ShardStats stats;
  OutputBudget output_budget;    // what is left for the outputs of all shards; see OutputWatch
  uint32_t sends_in_flight = 0;  // that wait for their sockets
  uint32_t slow_outputs = 0;     // of clients that were closed as slow, and are still there
  Interconnect::Backlog& backlog() { return outbox.interconnect().backlog(shard); }

  /// What the shard has done so far. Bytes alone do not tell: a small SUB may pass thousands of
  /// filters, and a small PUB go to thousands of subscribers.
  Work work() const {
    // Copies of one message are written next to each other, and often shared.
    constexpr uint64_t kCopiesInStep = 16;
    constexpr uint64_t kBytesInStep = 4096;
    const uint64_t copies = stats.all_out_messages();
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

  std::vector<Session*> touched;  // to be looked at when the turn ends
  struct RingWait {
    Session* session;
    ShardOutbox::Receivers receivers;
    bool is_route;
  };
  std::vector<RingWait> waiting_for_rings;
  /// Moves waiting records into their rings, and resumes the sessions that need not wait any
  /// longer.
  void FlushOutbox();
  absl::flat_hash_map<uint64_t, Recipient*> clients;               // by client id
  absl::flat_hash_map<subject::RouteKey, RouteRecipient*> routes;  // the registered ones
  /// A link has one key for its own account, and one for each stream import that it uses.
  struct LeafTarget {
    LeafOutput* output;
    const LeafPeer* peer;
  };
  absl::flat_hash_map<subject::RouteKey, LeafTarget> leaves;
  absl::flat_hash_map<subject::RouteKey, GatewayRecipient*> gateways;  // outbound and registered
  absl::flat_hash_map<uint64_t, GatewayRecipient*> inbound_gateways;   // by their ids
  /// A key that none of them has.
  subject::RouteKey NextRouteKey();
  uint32_t route_keys = 0;  // the last one that was given
  BacklogSubjects backlog_subjects;
  /// When the oldest message that other shards have passed on in this turn was read there.
  uint64_t oldest_forwarded_ns = UINT64_MAX;

  /// What routes or gateways have carried for an account.
  struct RouteTraffic {
    uint64_t in_msgs = 0;
    uint64_t in_bytes = 0;
    uint64_t out_msgs = 0;
    uint64_t out_bytes = 0;
  };
  std::vector<RouteTraffic> route_traffic;  // by account
  std::vector<RouteTraffic> gateway_traffic;
  RouteTraffic& RouteTrafficOf(AccountId account) { return TrafficOf(route_traffic, account); }
  RouteTraffic& GatewayTrafficOf(AccountId account) { return TrafficOf(gateway_traffic, account); }
  static RouteTraffic& TrafficOf(std::vector<RouteTraffic>& all, AccountId account) {
    if (account >= all.size()) [[unlikely]]
      all.resize(account + 1);
    return all[account];
  }
  [[gnu::cold]] static void ExportTraffic(const std::vector<RouteTraffic>& all,
                                          handover::Writer& out);
  [[gnu::cold]] static std::vector<RouteTraffic> ImportTraffic(handover::Reader& in);

  /// For a message that leaves its account here through an import.
  TrailStep TrailStepFor(const Message& message) const {
    return TrailStepOf(options->cluster.port != 0 ? cluster_name : server_id,
                       accounts[message.account].name, message.subject);
  }
  std::string received_trail;  // of the message from a peer that is being published
  std::string mqtt_head;       // of the PUBLISH that is being written
};

}  // namespace martlet::delivery
