// Which server of a cluster answers a request to the API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "jetstream/api/api.h"
#include "jetstream/replication/meta_requests.h"
#include "jetstream/replication/notes.h"

namespace martlet::jetstream {

class Cluster;
class Strand;

/// All servers hear each request. The leader of the stream answers it, or the meta leader if it is
/// about the set of streams or names none that exists. A server that knows no such leader keeps the
/// request through an election, and then says that JetStream is unavailable.
///
/// A server does not hear an account that it has not looked up yet. So the others also pass such an
/// account's requests to the meta leader, which takes whichever copy comes first while the account
/// is new to it.
///
/// Requests for the meta leader are remembered for its successor: see MetaRequests.
///
/// All stream shards hear each request too, and one decides: see ShardOf().
///
/// Ownership: the cluster's.
/// Thread:    that of the engine.
/// Bound:     kKeptBytesMax of requests wait for a leader, and as many for their answer; more get
///            an error. kHeardMax hashes and kRecentBytesMax of requests are remembered.
class RequestRouter {
 public:
  static constexpr uint64_t kKeepMs = 1500;
  static constexpr uint64_t kReplyInterestMs = 500;
  static constexpr size_t kKeptBytesMax = size_t{16} << 20;
  static constexpr uint64_t kNewAccountMs = 5000;
  static constexpr size_t kHeardMax = 65536;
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
  size_t kept() const { return kept_.size(); }

  void OnRequest(note::Request request);
  /// The creations and updates that the meta group has performed, and that the leader of the stream
  /// answers when it has reached that version.
  std::vector<note::Request> TakePerformed(const StreamKey& key, uint64_t config_version);
  bool HasPerformed(const StreamKey& key) const { return performed_.contains(key); }
  /// Whether this server may have to answer any of them.
  bool OwesAnswers() const;
  void DropPerformed(const StreamKey& key);
  /// For a member that has started or was upgraded, and may be elected without having them.
  void RepeatPerformed(ServerId to);
  /// This server has learned of a stream, whose leader has had the recent requests for it.
  void OnNewStream(const StreamKey& key);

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
    bool is_own = false;          // the others have left it to this server
    uint64_t interest_until = 0;  // so long it waits for a subscriber to its reply
    bool is_recent = false;       // `recent_` has it too
    std::string stream = {};      // in `recent_`: its leader answers, if it exists
  };
  struct Heard {
    uint64_t until = 0;
    bool awaits_own_copy = false;
  };

  /// Whether the meta leader decides about it.
  bool IsForMeta(const Account& account, const RequestTarget& target) const;
  /// For a request that is left to `leader`.
  void PassOn(const Account& account, const RequestTarget& target, ServerId leader,
              const Incoming& message);
  /// False: this server has or had another copy.
  bool IsFirstCopy(const Account& account, const Incoming& message, bool is_passed_on);
  Decision Decide(const Account& account, const RequestTarget& target, bool is_late) const;
  Decision DecideForMeta(const RequestTarget& target, bool is_late) const;
  Decision DecideForStream(const StreamKey& key, const RequestTarget& target, bool is_late) const;
  Strand& StrandOf(const Account& account, const RequestTarget& target, const Decision& decision);
  void Keep(Kept kept);
  void Remember(const Account& account, const Incoming& message);
  /// If this server has become the meta leader, or has stayed it, it takes what the transfer has
  /// left.
  void FollowMetaTerm();
  void ForgetRecent(uint64_t up_to);
  void Refuse(note::Request request);
  /// All replicas have a performed request, and one of them says that it stays unanswered.
  void GiveUpPerformed(const StreamKey& key, note::Request request);
  void RetryPerformed();
  uint64_t AgeOfPerformed(const Kept& kept) const;
  bool AwaitsReplyInterest(const Kept& kept) const;
  /// False: it waits on.
  bool Dispatch(Kept& kept);

  Cluster& cluster_;
  std::deque<Kept> kept_;
  size_t kept_bytes_ = 0;
  std::map<StreamKey, std::vector<Kept>> performed_;
  size_t performed_bytes_ = 0;
  std::deque<Kept> recent_;  // for the meta leader, and not performed here
  size_t recent_bytes_ = 0;
  bool has_recent_streams_ = false;  // or a wave of creations would search itself
  MetaRequests::Term meta_term_;
  std::map<uint64_t, Heard> heard_;  // by a hash of the request
  uint64_t heard_swept_at_ = 0;
  uint64_t heard_is_full_until_ = 0;
};

note::Request CopyOf(const Account& account, const Incoming& message);
/// It borrows from the request.
Incoming ViewOf(const Account& account, const note::Request& request);

}  // namespace martlet::jetstream
