// The services that JetStream needs from the server around it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "auth/nkey.h"
#include "base/log_line.h"
#include "base/memory_guard.h"
#include "base/shared_view.h"
#include "jetstream/interest.h"
#include "subject/account.h"
#include "subject/reserved.h"

namespace martlet::jetstream {

using subject::Purpose;

/// Who must know the subscriptions so far before a response leaves.
enum class Barrier : uint8_t { kNone, kMembers, kClusters };

/// A message that JetStream publishes. The views are borrowed.
struct Outgoing {
  AccountId account = subject::kGlobalAccount;
  std::string_view subject;
  std::string_view shown_subject;  // shown to the receiver instead; empty: the subject
  std::string_view reply;
  std::string_view headers;  // the whole block, or empty
  std::string_view body;
  Purpose purpose = Purpose::kResponse;
  bool is_request = false;  // of a mirror or source to its origin, with the purpose kEvent
  Barrier barrier = Barrier::kNone;
  /// Nothing that outlives a power cut rests on it, so it may leave before the sync of a replicated
  /// stream that allows that.
  bool may_precede_commit = false;
};

/// Who has published a message.
struct Sender {
  uint64_t connection = 0;  // 0: it cannot be paused, like a route
  unsigned shard = 0;
  bool may_be_dropped = false;    // the disk hangs, so nobody should wait for room
  uint64_t fence = UINT64_MAX;    // it was sent after all Host::FenceRoutes() up to this one
  bool is_follower = false;       // see Outgoing::is_request
  bool is_remote = false;         // it has come by a route or a leaf link
  bool asks_each_member = false;  // a hub has sent each member its own copy, whatever the groups
  bool is_from_hub = false;
  bool is_in_transfer = false;  // see Host::SubscribeForTransfer()
  std::string_view trail = {};  // valid during the call; see subject/move_mark.h
};

inline constexpr std::string_view kNotClustered =
    "replicas > 1 not supported in non-clustered mode";

/// Of a server in a cluster with replicated streams. Its store keeps both ids for good.
struct Membership {
  uint64_t cluster = 0;
  uint64_t server = 0;  // a raft::ServerId
  bool founds = false;  // it begins as the only member, and the others join it
  // What an operator has said about this start of the store.
  bool is_confirmed = false;
  bool skips_missing = false;
};

/// Thread: that of the engine.
class Host {
 public:
  static constexpr uint64_t kClustersTimeoutMs = 500;  // of AwaitClusters()

  virtual ~Host() = default;

  /// From now on, messages arrive with the returned number, which is never 0.
  virtual uint64_t Subscribe(AccountId account, std::string_view subject) = 0;
  virtual void Unsubscribe(uint64_t subscription) = 0;
  /// For the Outbox alone. Returns false if the message has no recipient. The engine's own
  /// subscriptions get it during the call.
  virtual bool Publish(const Outgoing& message) = 0;
  /// It lasts as long as the host.
  virtual Interest& interest() = 0;
  /// Other shards have more to do than they can; deliveries have to wait.
  virtual bool IsCongested() = 0;
  /// Engine::Work() has something to do.
  virtual void WantWork() = 0;
  /// The same for the engine of another stream shard.
  virtual void WakeShard(unsigned shard) = 0;
  /// Any thread may call it, after Directory::Post() to this shard.
  virtual void WakeFromThread() {}
  /// Stops reading from a client, until as many calls of Resume().
  virtual void Pause(const Sender& sender) = 0;
  virtual void Resume(const Sender& sender) = 0;
  /// A line for the log.
  virtual void Report(base::LogLevel level, const std::string& line) = 0;
  /// Nanoseconds since 1970.
  virtual int64_t Now() = 0;
  /// Unlike Now() it does not jump, and unlike the clock of the timers it counts a freeze.
  virtual uint64_t SteadyMs() = 0;
  /// Of the whole process.
  virtual const base::MemoryGuard& Memory() {
    static const base::MemoryGuard kUnlimited;
    return kUnlimited;
  }
  /// 22 characters that no other call returns.
  virtual std::string NewId() { return auth::NewNuid(); }
  /// As Subscribe() for a literal subject, and push consumers notice it as they do a client's.
  virtual uint64_t SubscribeAsClient(AccountId account, std::string_view subject) {
    return Subscribe(account, subject);
  }
  /// Whether the engine before an upgrade had this subscription, and this one has not made it yet.
  virtual bool HadSubscribed(AccountId /*account*/, std::string_view /*subject*/) { return false; }
  /// Asks for an account that the engine does not know; with `has_streams` until it has come.
  /// False: the server has no resolver.
  virtual bool WantAccount(const std::string& /*name*/, bool /*has_streams*/) { return false; }

  // For a server with gateways.
  /// Calls `done` when all clusters know the subscriptions so far, or that has timed out. The
  /// engine lasts until then.
  virtual void AwaitClusters(AccountId /*account*/, const std::function<void()>& done) { done(); }
  /// Publishes in that cluster alone, whatever its interest. False: there is no link.
  virtual bool SendToCluster(std::string_view /*cluster*/, const Outgoing& /*message*/) {
    return false;
  }
  /// Joins that group, and takes no messages, for as long as the result lives; see
  /// subject/move_mark.h.
  virtual std::shared_ptr<void> Mark(AccountId /*account*/, std::string_view /*subject*/,
                                     std::string_view /*group*/) {
    return nullptr;
  }
  /// How many servers this cluster has, or is configured to have.
  virtual size_t CountServers() { return 1; }
  /// False while another member of the cluster holds its streams.
  virtual bool ServesStreams() { return true; }

  // For a server in a cluster.
  /// As Subscribe(), but of all servers that have called it only one gets each message.
  virtual uint64_t SubscribeInGroup(AccountId account, std::string_view subject) {
    return Subscribe(account, subject);
  }
  /// Has every Martlet that hears of it set Sender::is_in_transfer in all copies of a message. It
  /// hears of the earlier subscriptions first. With `is_for_hubs`, a hub sets it instead, in the
  /// copy for one of the members that have called this.
  virtual uint64_t SubscribeForTransfer(AccountId /*account*/, std::string_view /*subject*/,
                                        bool /*is_for_hubs*/) {
    return 0;
  }
  /// Returns a rising number. Messages that other shards and servers have sent before they hear of
  /// this call have a lower Sender::fence, however long their routes hold them back.
  virtual uint64_t FenceRoutes() { return 0; }
  /// Whether all those messages have arrived, and their senders know the subscriptions before that
  /// call. Engine::OnFencePassed() tells of a change.
  virtual bool HasPassed(uint64_t /*fence*/) { return true; }
  /// What a durable write has taken lately.
  virtual uint64_t SyncMicroseconds() { return 0; }
  /// See store::SyncMeter::IsBottleneck().
  virtual bool IsSyncBound() { return false; }
  /// Sends a PING on each of this server's gateways that leads to a subscriber of
  /// one of the subjects. The result expires with the last PONG; see Engine::OnFencePassed().
  virtual std::weak_ptr<void> FenceGateways(AccountId /*account*/,
                                            const std::vector<std::string_view>& /*subjects*/) {
    return {};
  }
  /// For the metrics: a change of leader has lost these, and nobody could be told.
  virtual void CountLostPublishes(uint64_t /*count*/) {}
  /// Whether a call of the disk has had no answer for long.
  virtual bool IsDiskHung() { return false; }
  /// To the Engine::OnFrame() of the server with that store. False: it is dropped, because there is
  /// no route or that is full.
  virtual bool SendFrame(uint64_t /*server*/, std::string_view /*frame*/,
                         const base::SharedView& /*tail*/) {
    return false;
  }
  /// Whether the same stream shard of that server takes frames on a connection of their own. It is
  /// said again twice a second.
  virtual void SetConnected(uint64_t /*server*/, bool /*is_connected*/) {}
  /// A client asks for replicas before Engine::Join(). Returns an empty text if that call is to be
  /// expected soon, else why not.
  virtual std::string WantCluster() { return std::string(kNotClustered); }
  /// The first state of the cluster is durable: Membership::founds must not be true again.
  virtual void OnFounded() {}
};

}  // namespace martlet::jetstream
