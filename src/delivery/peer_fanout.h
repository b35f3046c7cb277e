// Sends messages to other servers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "delivery/link_queues.h"
#include "delivery/local_fanout.h"
#include "delivery/origin.h"
#include "delivery/shard_core.h"
#include "delivery/shard_fanout.h"

namespace martlet::delivery {

/// Makes one copy for each route or link, however many of its filters match, and holds publishers
/// while a route has no room.
///
/// Ownership:  a part of Delivery.
/// Thread:     its shard's.
class PeerFanout {
 public:
  PeerFanout(ShardCore& core, LocalFanout& local, ShardFanout& shards)
      : core_(core), local_(local), shards_(shards) {}

  bool has_targets() const { return targets_used_ > 0; }
  /// Notes a route for the present message. `queue` is empty for plain interest.
  void AddTarget(subject::RouteKey route, std::string_view queue);
  /// Notes the route of the remote member with this number. False: there are fewer by now.
  bool PickRemote(const subject::MatchResult::Group& group, uint32_t pick);
  /// Until it is called with nothing: the message whose reply begins at `own` goes to other servers
  /// with that other reply; see session::ReplyRouter.
  void SetReplyForServers(const char* own, std::string_view other) {
    own_reply_ = own;
    other_reply_ = other;
  }
  void ForgetTargets();
  /// Sends one copy to each noted route, and forgets them.
  void SendToTargets(const Message& message, const Source& source);
  /// The same for a second pick, after the plain subscriptions have had their copies. It has the
  /// mark of PassOn(), so that a Martlet gives it only to the group.
  [[gnu::cold]] void SendPickAgain(const Message& message, const Source& source);
  /// Writes to a route of this shard, or sends records to its shard. For `shared` see
  /// ShardFanout::Forward.
  void SendToRoute(subject::RouteKey route, std::string_view queues, const Message& message,
                   const Source& source, SharedPayload*& shared);
  /// Nobody here has taken the message: the next Martlet above the source's `passed_rank` that has
  /// members gets it, maybe the one that it came from. So it visits each of them at most once.
  /// Another kind of server would not keep that order, and gets it only if the members here
  /// `have_left`.
  bool PassOn(const subject::MatchResult::Group& group, const Message& message,
              const Source& source, bool have_left);
  /// For a request that must go to a hub. Only the uplink of the caller's server announces the
  /// reply subject, and this server's could overtake it. False: the caller is on no other Martlet
  /// of this cluster, or the request has been returned before.
  [[gnu::cold]] bool ReturnToCaller(std::string_view queue, const Message& request,
                                    const Source& source);
  /// For the group of that filter, and with the mark if its peer knows that.
  void PassOnTo(const subject::Filter& filter, const Message& message, const Source& source);
  /// Moves that mark from the front of `queues` into the source. False: there is none.
  static bool TakePassedOnMark(std::string_view& queues, Source& source);
  static bool IsPassedOn(std::string_view queues) {
    if (!queues.starts_with(kPassedOnMark)) [[likely]]
      return false;
    Source unused = {};
    return TakePassedOnMark(queues, unused);
  }
  /// A message of another shard for a route of this one.
  void OnRouted(const MessageRecord& record);
  /// Holds or releases a publisher of this shard.
  void OnHold(const HoldRecord& record);
  void HoldPublisher(uint64_t publisher, unsigned shard);
  /// See Delivery.
  void ReleasePublisher(uint64_t publisher, unsigned shard);

 private:
  void DeliverToRoute(subject::RouteKey key, RouteRecipient& route, std::string_view queues,
                      const Message& message, const Source& source);
  [[gnu::noinline]] void DeliverToLink(subject::RouteKey key, std::string_view queues,
                                       const Message& message, const Source& source);
  void DeliverToGateway(GatewayRecipient& gateway, std::string_view queues, const Message& message,
                        const Source& source);
  [[gnu::noinline]] void SendWithOtherReply(subject::RouteKey route, std::string_view queues,
                                            Message message, const Source& source,
                                            SharedPayload*& shared);
  [[gnu::cold, gnu::noinline]] bool SendInParts(subject::RouteKey route, std::string_view queues,
                                                const Message& message, const Source& source,
                                                SharedPayload*& shared);
  [[gnu::noinline]] size_t PlaceAmongMany(subject::RouteKey route);
  void OnOrTo(unsigned shard, const HoldRecord& record);

  ShardCore& core_;
  LocalFanout& local_;
  ShardFanout& shards_;
  LinkQueues queues_{core_, *this};
  // Routes that are to get the present message, and for which groups.
  struct Target {
    subject::RouteKey route;
    std::string queues;  // a blank between two
  };
  std::vector<Target> targets_;
  size_t targets_used_ = 0;  // of them; the rest are kept for their strings
  static constexpr size_t kFewTargets = 8;
  absl::flat_hash_map<subject::RouteKey, size_t> places_;  // of the targets behind the first few
  const char* own_reply_ = nullptr;
  std::string_view other_reply_;
  std::string trail_;
  std::string renamed_;  // the subject of an imported message
  std::string renamed_groups_;
};

}  // namespace martlet::delivery
