// Answers to clients who want to know that their subscriptions are known everywhere.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "delivery/message.h"
#include "delivery/shard_messages.h"
#include "handover/fields.h"
#include "session/vocabulary.h"

namespace martlet::session {

class ClientSession;
class RouteSession;
struct ShardContext;

/// A request on this subject is answered when every subscription that its client made before is
/// known to each server behind a route. Ours, not the reference's; docs/clusters.md describes it.
inline constexpr std::string_view kBarrierSubject = "$SYS.REQ.MARTLET.BARRIER";

/// One shard's part in such answers.
///
/// The client's shard asks each shard with routes, through the ring that carried the earlier
/// interest changes. That shard sends a PING after them on each route that carries the account, and
/// answers when all PONGs have arrived: by then each peer has read everything before the PING. A
/// route that closes meanwhile is neither awaited nor counted.
///
/// The server's own barriers reach other clusters too. These learn of interest from any member, by
/// its inbound gateways, so each member pings its own. One that can do so says that before its
/// PONG, and reports apart from it, so that other PONGs do not wait for a distant region.
///
/// Thread: its shard's, always.
/// Bound:  kWaitingMax requests at a time; more are answered at once, as incomplete. After
///         kPatienceMs each is answered as it stands.
class Barriers {
 public:
  static constexpr size_t kWaitingMax = 4096;
  static constexpr uint64_t kPatienceMs = 5000;
  static constexpr uint64_t kGatewayTimeoutMs = 500;

  explicit Barriers(ShardContext& context) : context_(context) {}
  ~Barriers() { timer_.Disarm(); }
  Barriers(const Barriers&) = delete;
  Barriers& operator=(const Barriers&) = delete;

  /// A client's request.
  void Begin(const Message& request, const ClientSession& client);
  /// Calls `done`, perhaps at once, when all clusters know this shard's subscriptions so far, or
  /// after kGatewayTimeoutMs. It does not outlast an upgrade. REQUIRES: the server has gateways.
  void AwaitClusters(subject::AccountId account, std::function<void()> done);
  /// The same for the members of this cluster.
  void AwaitMembers(subject::AccountId account, std::function<void()> done);
  /// A PUB on a route of this shard.
  void OnRouteMessage(RouteSession& route, std::string_view subject, std::string_view number);

  void OnRecord(const BarrierRecord& record);
  void OnRecord(const BarrierDoneRecord& record);
  /// A stream shard asks for the same PINGs, also on uplinks, and learns of each PONG.
  void OnRecord(const delivery::RouteFenceRecord& record);

  /// From a link of this shard: the PONG has come, or never will.
  void OnPong(uint64_t part, bool came);

  /// The requests that wait. Fences are left out, because the streams that asked have closed.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  // A request of this shard's client.
  struct Request {
    subject::AccountId account = 0;
    std::string reply = {};
    bool trusted = false;  // see Delivery::Respond
    uint32_t shards_missing = 0;
    uint32_t routes = 0;
    std::function<void()> done = {};  // instead of the reply
  };
  // This shard's work on one request.
  struct Part {
    unsigned origin;
    uint64_t request;
    uint32_t missing;
    uint32_t routes;
    bool asks_gateways = false;
  };
  struct Deadline {
    uint64_t request;  // or a part that asks gateways, since a report may never come
    uint64_t at_ms;
  };

  void Begin(Request request, BarrierRecord record);
  void AddDeadline(uint64_t id, uint64_t delay_ms);
  void PartDone(unsigned origin, uint64_t request, uint32_t routes);
  void FenceGateway(const delivery::RouteFenceRecord& record);
  void AnswerFence(delivery::RouteFenceRecord asked, delivery::RouteFenceRecord::Step step);
  void Answer(const Request& request, bool complete);
  void OnTimer();
  void ArmTimer();

  ShardContext& context_;
  uint64_t last_id_ = 0;
  absl::flat_hash_map<uint64_t, Request> requests_;
  absl::flat_hash_map<uint64_t, Part> parts_;
  absl::flat_hash_map<uint64_t, delivery::RouteFenceRecord> fences_;  // as asked, with their routes
  std::deque<Deadline> deadlines_;
  base::Timer timer_ = base::Timer::Bind<&Barriers::OnTimer>(this);
};

}  // namespace martlet::session
