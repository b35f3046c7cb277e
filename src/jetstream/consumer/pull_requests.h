// Requests that wait at a pull consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <string_view>

#include "handover/fields.h"

namespace martlet::jetstream {

/// Times are nanoseconds since 1970; 0: none.
struct PullRequest {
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
  PullRequest& front() { return requests_.front(); }
  void Add(PullRequest request);
  /// Whether the lowest priority number goes first, also among those that wait already.
  void SetByPriority(bool by_priority);
  /// Moves the first request to the end.
  void Cycle() { requests_.splice(requests_.end(), requests_, requests_.begin()); }
  void Pop() { requests_.pop_front(); }
  /// Records that the first request got a message. It moves behind its equals, or is removed if it
  /// is complete. Returns whether it was removed.
  bool Serve();

  /// Removes those for which `remove(request)` is true.
  template <class Remove>
  void RemoveIf(Remove&& remove) {
    requests_.remove_if(remove);
  }

 private:
  void Place(std::list<PullRequest>& one);

  const size_t max_;
  bool by_priority_;
  std::list<PullRequest> requests_;
};

}  // namespace martlet::jetstream
