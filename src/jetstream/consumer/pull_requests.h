// Requests that wait at a pull consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"

namespace martlet::jetstream {

inline constexpr std::string_view kPullPrefix = "$JS.API.CONSUMER.MSG.NEXT.";

/// Times are nanoseconds since 1970; 0: none.
struct PullRequest {
  using IsObject = void;
  std::string reply;
  int64_t messages = 1;   // that are still wanted
  int64_t bytes = 0;      // that may still come; 0: no limit
  int64_t delivered = 0;  // messages
  int64_t expires_ns = 0;
  int64_t heartbeat_ns = 0;  // a duration
  int64_t next_heartbeat_ns = 0;
  bool no_wait = false;

  // Of priority groups.
  bool is_object = false;  // the others need not name a group
  std::string group;
  std::string pin;  // `id`
  int64_t min_pending = 0;
  int64_t min_ack_pending = 0;
  int64_t priority = 0;

  // For the other replicas.
  uint64_t id = 0;          // within its consumer
  int64_t bytes_asked = 0;  // at its beginning
  bool has_ended = false;   // then `messages` and `bytes` are those that it has asked for

  bool operator==(const PullRequest&) const = default;
  /// Entries have them by position, so new ones go to the end.
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("id", self.id);
    field("reply", self.reply);
    field("has_ended", self.has_ended);
    field("messages", self.messages);
    field("bytes", self.bytes);
    field("bytes_asked", self.bytes_asked);
    field("delivered", self.delivered);
    field("expires", self.expires_ns);
    field("heartbeat", self.heartbeat_ns);
    field("no_wait", self.no_wait);
    field("is_object", self.is_object);
    field("group", self.group);
    field("pin", self.pin);
    field("min_pending", self.min_pending);
    field("min_ack_pending", self.min_ack_pending);
    field("priority", self.priority);
  }

  /// Several clients go on waiting for such a request whatever status it gets.
  bool is_single() const {
    return messages == 1 && !no_wait && expires_ns != 0 && heartbeat_ns == 0;
  }
  /// See PullRequests::RecordArrival().
  bool is_arrival() const { return id == 0 && has_ended; }
  /// What is kept of it when it is over.
  PullRequest Ended() const;
  /// "Nats-Pending-Messages: 1\r\nNats-Pending-Bytes: 0\r\n"
  std::string Rest() const;
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
};

/// Reads the text of a request. Returns the fault, or an empty text. Source: reference
/// nextReqFromMsg.
std::string ReadPullRequest(std::string_view text, int64_t now_ns, PullRequest& request);

/// First in, first out, one message for each in turn; by priorities, the lowest number first.
///
/// Bound: `max`; the caller answers those that find no room.
class PullRequests {
 public:
  PullRequests(size_t max, bool by_priority) : max_(max), by_priority_(by_priority) {}

  bool empty() const { return requests_.empty(); }
  size_t size() const { return requests_.size(); }
  bool full() const { return requests_.size() >= max_; }
  PullRequest& front() { return requests_.front().request; }
  /// `is_recorded`: the other replicas have it already.
  void Add(PullRequest request, bool is_recorded = false);
  /// Whether the lowest priority number goes first, also among those that wait already.
  void SetByPriority(bool by_priority);
  /// Moves the first request to the end.
  void Cycle() { requests_.splice(requests_.end(), requests_, requests_.begin()); }
  void Pop() {
    OnEnded(requests_.front());
    requests_.pop_front();
  }
  /// Records that the first request got a message. It moves behind its equals, or is removed if it
  /// is complete. Returns whether it was removed.
  bool Serve();

  /// Removes those for which `remove(request)` is true.
  template <class Remove>
  void RemoveIf(Remove&& remove) {
    requests_.remove_if([&](Waiting& one) {
      const bool removes = remove(one.request);
      if (removes) OnEnded(one);
      return removes;
    });
  }
  template <class Visit>
  void ForEach(Visit&& visit) const {
    for (const Waiting& one : requests_) visit(one.request);
  }

  // For the entries of a replica.
  /// The next changes say that a request has come, so no later leader takes it for lost.
  void RecordArrival(std::string_view reply);
  /// Returns all requests if `records`, and from then on notes their changes.
  std::vector<PullRequest> TakeAll(bool records);
  /// In the place of that, while it is empty: the first changes end these requests of an earlier
  /// leader.
  void Replace(const std::vector<uint64_t>& ids, bool records);
  /// The requests that have begun, got messages or ended since the last call of either.
  std::vector<PullRequest> TakeChanges();
  bool has_changes() const { return has_changes_; }
  /// Removes those that the other replicas have, which the next leader serves.
  void DropRecorded();

 private:
  struct Waiting {
    PullRequest request;
    bool is_recorded = false;
    bool is_changed = true;
  };

  void Place(std::list<Waiting>& one);
  void OnEnded(const Waiting& one);

  const size_t max_;
  bool by_priority_;
  bool records_ = false;
  bool has_changes_ = false;
  uint64_t last_id_ = 0;
  std::list<Waiting> requests_;
  std::vector<PullRequest> ended_;
};

}  // namespace martlet::jetstream
