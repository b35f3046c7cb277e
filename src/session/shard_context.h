// The parts of a shard that its sessions work with. No ring, no socket, no clock.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "auth/nkey.h"
#include "base/linked_list.h"
#include "delivery/delivery.h"
#include "delivery/shard_core.h"
#include "s2/writer.h"
#include "session/account_clients.h"
#include "session/client/failover_hold.h"
#include "session/server_settings.h"
#include "session/vocabulary.h"

namespace martlet::session {

class AuthCallouts;
class Barriers;
class ClientSession;
class Departures;
struct GatewayContext;
class Imports;
class LocalInterest;
class MqttService;
class RemoteClients;
class RouteSession;
class Service;
class Tracer;

/// Adds what the protocols need to the core that delivery works with. Plain data of one thread.
struct ShardContext : delivery::ShardCore {
  ShardContext(unsigned shard_id, subject::SubjectIndex& shared_index, Interconnect& interconnect,
               base::Log& shared_log, const ServerSettings& shared_settings, uint64_t now_ms,
               uint64_t seed)
      : ShardCore(shard_id, shared_index, interconnect, shared_log, shared_settings.options, now_ms,
                  seed),
        settings(&shared_settings) {
    cluster_name = shared_settings.info.cluster;
    server_id = shared_settings.info.server_id;
  }

  /// Switches to new settings, the core's options included, and returns the old ones.
  const ServerSettings& ExchangeSettings(const ServerSettings& next) {
    options = &next.options;
    cluster_name = next.info.cluster;
    server_id = next.info.server_id;
    return *std::exchange(settings, &next);
  }

  const ServerSettings* settings;    // changed only by ExchangeSettings()
  s2::Writer s2;                     // of all routes that compress
  std::string mapped_subject;        // of the message that a client publishes
  uint64_t next_event_sequence = 1;  // of the server's own messages
  uint64_t next_stall_warning_ms = 0;
  bool knows_of_sync = false;  // a login has been told that the resolver's first sync is over

  Delivery* delivery = nullptr;       // set by the shard before the first session
  LocalInterest* interest = nullptr;  // the same
  Barriers* barriers = nullptr;
  Departures* departures = nullptr;
  Imports* imports = nullptr;         // null: no account has any
  MqttService* mqtt = nullptr;        // null: the server has no MQTT port
  GatewayContext* gateway = nullptr;  // null: the server has no gateways
  AuthCallouts* callouts = nullptr;
  RemoteClients* remote_clients = nullptr;
  const auth::ServerIdentity* identity = nullptr;  // the server's keys
  AccountClients account_clients;
  FailoverHold failover{*this};
  std::vector<ClientSession*> uplinks;     // the links that are up and lead to a hub
  Tracer* tracer = nullptr;                // null: nothing is traced
  bool exports_groups_apart = true;        // the next binary has handover::kGroupsApart
  std::vector<Service*> services_at_work;  // that want Work() in this turn
  base::LinkedList roster;  // clients in the order of their arrival, interspersed with markers

  /// Handles what other shards have sent; set by the shard. Sessions call it where the order of
  /// their own input against that of other shards must hold (docs/internals/engine.md section 2,
  /// "PONG is a barrier"). A record may add or close any connection, so no caller may be walking a
  /// list of them.
  std::function<void()> drain_inbound = [] {};
  /// For the resolver: a link of the system account is up; ShardStats::linked_servers has changed.
  std::function<void()> on_system_link = [] {};
  std::function<void(size_t)> on_linked_servers = [](size_t) {};
};

}  // namespace martlet::session
