// Which server of a cluster answers a request to the API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "jetstream/api/api.h"
#include "jetstream/replication/requests/recent_changes.h"
#include "jetstream/replication/requests/request_copies.h"
#include "jetstream/replication/requests/request_ledger.h"
#include "jetstream/replication/requests/stalled_routes.h"
#include "jetstream/shared/meta_requests.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

class Cluster;
class Strand;

/// All servers hear each request. The leader of the stream answers it, or the meta leader if it is
/// about the set of streams or names none that exists. A server that knows no such leader keeps the
/// request through an election, and then says that JetStream is unavailable.
///
/// A server does not hear an account that it has not looked up yet. So the others also pass such an
/// account's requests to the meta leader, which takes such a copy while the account is new to it,
/// unless its own arrives ahead of a fence on the routes.
///
/// Requests for the meta leader are remembered for its successor: see MetaRequests. After a failure
/// the successor answers those without a receipt (RequestLedger). They are in doubt, so it performs
/// them only if a second time does no harm, and else says that JetStream was unavailable.
///
/// Every server watches each request about a stream until its receipt. So if the stream is deleted,
/// whichever server leads the meta group by then says "not found" to those that have none. It may
/// have started since, so the others pass on what is still without a receipt after kKeepMs.
///
/// All stream shards hear each request too, and one decides: see ShardOf().
///
/// Ownership: the cluster's.
/// Thread:    that of the engine.
/// Bound:     kKeptBytesMax of requests wait for a leader; more get
///            an error. kRecentBytesMax of requests are remembered.
class RequestRouter {
 public:
  static constexpr uint64_t kKeepMs = 1500;
  static constexpr uint64_t kReplyInterestMs = 500;
  static constexpr size_t kKeptBytesMax = size_t{16} << 20;
  static constexpr size_t kRecentBytesMax = size_t{4} << 20;

  explicit RequestRouter(Cluster& cluster) : cluster_(cluster) {}

  /// The shard of its stream, or the first one if the meta leader always answers it.
  unsigned ShardOf(std::string_view account, const RequestTarget& target) const;
  unsigned ShardOf(const note::Request& request) const;
  /// The strand that is to get the request; null: none.
  Strand* Route(Account& account, const Incoming& message, const Sender& sender);
  /// In the turn of that strand, by when this server may not lead any more.
  void Perform(Account& account, Context& context, const Incoming& message);
  /// For a request that no server can have performed yet.
  void Keep(const Account& account, const Incoming& message);
  /// A leader may have changed, or time has passed. Not during a delivery, since it matches
  /// subjects.
  void Retry();
  /// Takes over the requests that a lost leader has left unanswered.
  void Tick();
  size_t kept() const { return kept_.size() + system_waits_.size(); }

  void OnRequest(note::Request request);
  /// For a request of the system account that has met no leader. Unless another server answers it,
  /// the next meta leader calls `refuse`, or this server if there is none in time.
  void AwaitMetaLeader(uint64_t key, std::function<void(Strand&)> refuse);
  void Refuse(note::Request request, ApiError error = NoCluster());
  /// For one that has come in a note, up to that time.
  bool AwaitsReplyInterest(const note::Request& request, uint64_t until) const;
  RecentChanges& changes() { return changes_; }
  /// This server leads by a transfer, which has settled all requests for the stream.
  void OnTransferred(const StreamKey& key) { LeaveTo(RequestLedger::kAnyLeader, key); }
  /// This server has learned of a stream, whose leader has had the recent requests for it.
  void OnNewStream(const StreamKey& key, bool is_just_created);

 private:
  enum class Action : uint8_t { kPerform, kLeave, kWait, kRefuse };
  struct Decision {
    Action action;
    ServerId leader = 0;           // for kLeave; 0: unknown
    std::string_view strand = {};  // for kPerform
  };
  struct Kept {
    note::Request request;
    uint64_t until = 0;
    bool is_own = false;            // the others have left it to this server
    uint64_t interest_until = 0;    // so long it waits for a subscriber to its reply
    bool is_recent = false;         // `recent_` has it too
    std::string stream = {};        // in `recent_`: its leader answers, if it exists
    bool is_in_doubt = false;       // though it is this server's own
    bool may_lack_receipt = false;  // from the leader of its stream
    uint64_t heard_at = 0;          // in `recent_`; see Host::SteadyMs()
    uint64_t fence = 0;             // see AwaitsOwnCopy()
    bool is_held_back = false;      // see StalledRoutes
  };
  struct SystemWait {
    uint64_t key = 0;
    uint64_t until = 0;
    bool expects_receipt = false;
    std::function<void(Strand&)> refuse;
  };

  static uint64_t RequestKey(const Account& account, const Incoming& message);
  /// Whether the meta leader decides about it.
  bool IsForMeta(const Account& account, const RequestTarget& target) const;
  /// Whether only the ledger knows if it had an answer, which may be from either kind of leader.
  bool IsSettledByReceipt(const Account& account, const RequestTarget& target) const;
  Strand* RouteFirstCopy(Account& account, const RequestTarget& target, const Incoming& message,
                         const Sender& sender, bool expects_receipt);
  void RefuseHeldBack(const Account& account, const RequestTarget& target, const Incoming& message);
  /// For a request that is left to `leader`.
  void PassOn(const Account& account, const RequestTarget& target, ServerId leader,
              const Incoming& message);
  /// False: this server has or had another copy.
  bool IsFirstCopy(const Account& account, const Incoming& message, bool is_passed_on);
  /// For a copy that was passed on.
  bool AwaitsOwnCopy(const Account& account, Kept& kept);
  Decision Decide(const Account& account, const RequestTarget& target, bool is_late) const;
  Decision DecideForMeta(const RequestTarget& target, bool is_late) const;
  Decision DecideForStream(const StreamKey& key, const RequestTarget& target, bool is_late) const;
  Strand& StrandOf(const Account& account, const RequestTarget& target, const Decision& decision);
  void Keep(Kept kept);
  /// For one that this server could not finish as the meta leader.
  void KeepForMeta(const Account& account, const RequestTarget& target, const Incoming& message,
                   bool is_handed_over = false);
  /// Whether the previous meta leader has taken it.
  bool TakeInherited(const Account& account, const RequestTarget& target, const Incoming& message);
  /// For the watched requests about that stream.
  void LeaveTo(ServerId leader, const StreamKey& key);
  void Remember(const Account& account, const Incoming& message);
  /// If this server has become the meta leader, or has stayed it, it takes what the transfer has
  /// left.
  void FollowMetaTerm();
  /// Whether this server was frozen or cut off lately. What it has just heard may then be older
  /// than all that the note of a transfer lists as performed.
  bool WasAway() const;
  void ForgetRecent(uint64_t up_to);
  void Watch(const Account& account, const RequestTarget& target, ServerId leader,
             const Incoming& message, uint64_t wait_ms = 0);
  /// Whether its name was deleted lately, and it does not lead a new stream of that name.
  bool HasDeletedStream(const Context& turn) const;
  bool IsForDeletedStream(const note::Request& request) const;
  bool IsOrphan(const RequestLedger::Watched& watched) const;
  /// Whether it may be the late copy of a creation, from before a deletion or an update.
  bool MayBeOutdated(const Account& account, const Context& turn, const Incoming& message) const;
  void SendReceipt(const Account& account, Context& turn, const Incoming& message);
  bool IsAnswered(const Account& account, const Incoming& message) const;
  /// False: it waits on.
  bool Dispatch(Kept& kept);

  Cluster& cluster_;
  std::deque<Kept> kept_;
  size_t kept_bytes_ = 0;
  std::vector<SystemWait> system_waits_;
  RecentChanges changes_;
  std::deque<Kept> recent_;  // for the meta leader, and not performed here
  size_t recent_bytes_ = 0;
  bool has_recent_streams_ = false;  // or a wave of creations would search itself
  MetaRequests::Term meta_term_;
  uint64_t away_from_ = UINT64_MAX;  // unless it is current with the meta group again before
  uint64_t was_away_until_ = 0;
  RequestCopies copies_;
  StalledRoutes stalled_;
};

note::Request CopyOf(const Account& account, const Incoming& message);
/// It borrows from the request.
Incoming ViewOf(const Account& account, const note::Request& request);

}  // namespace martlet::jetstream
