// Counts the servers that share the system account with this one through links and gateways.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <absl/container/flat_hash_map.h>

#include "base/hash.h"
#include "handover/fields.h"
#include "session/system/service.h"

namespace martlet::session {

/// Tools wait for as many answers as STATSZ has `active_servers`. A server beyond a link or a
/// gateway counts from its first STATSZ event until its SHUTDOWN event, or until it has been silent
/// for kSilentMs.
///
/// Thread: its shard's. The count is ShardStats::linked_servers.
/// Bound:  kServersMax; further ones are not counted.
/// Source: reference remoteServerUpdate, checkRemoteServers.
class LinkedServers final : public Service {
 public:
  static constexpr size_t kServersMax = 65536;
  static constexpr uint64_t kSilentMs = 35'000;  // three events were due

  using Service::Service;
  ~LinkedServers() override { Close(); }

  /// Does nothing if it has been opened or closed, or while neither links nor gateways are
  /// configured.
  void Open(AccountId system);
  void Close();

  void OnMessage(const Subscription& subscription, const Message& message,
                 const delivery::Source& source) override;
  void Work() override;

  /// Their ids. After an import they count as just heard.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  void OnSweepTimer();

  bool may_open_ = true;
  absl::flat_hash_map<std::string, uint64_t, base::TextHash> heard_ms_;  // by server id
  base::Timer sweep_timer_ = base::Timer::Bind<&LinkedServers::OnSweepTimer>(this);
};

/// Whether the message has crossed a link, to this server or to a member of its cluster.
inline bool HasCrossedLink(const Message& message, const delivery::Source& source) {
  return IsFromLeaf(source.origin) || !message.leaf_origin().empty();
}

/// Where the server is that an event or an answer names. Neither a gateway nor a route tells how
/// far a message has come.
enum class Whence : uint8_t { kOwnCluster, kOtherCluster, kBeyondLink };
Whence WhenceOf(ShardContext& context, const Message& message, const delivery::Source& source);
/// The same for the user of a request that an import has made: a nats-server passes those of its
/// links on to gateways. True if the header that names the user is unreadable.
bool IsAskedBeyondLink(ShardContext& context, const Message& request,
                       const delivery::Source& source);

/// Has this server repeat its STATSZ event soon, for a server that has not heard it yet.
void TellOfNewcomer(ShardContext& context);

}  // namespace martlet::session
