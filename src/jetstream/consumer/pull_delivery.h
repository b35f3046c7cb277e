// Delivery on request: the pull side of a consumer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/consumer/ack_state.h"
#include "jetstream/consumer/clock_watch.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/consumer_cursor.h"
#include "jetstream/consumer/inherited_inboxes.h"
#include "jetstream/consumer/pinned_client.h"
#include "jetstream/consumer/pull_requests.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Admits pull requests, keeps them alive with heartbeats, ends them with a status, and chooses the
/// one that gets the next message. In a push consumer it refuses all requests.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
/// Bound:      max_waiting requests; further ones are refused.
/// Source:     docs/internals/spec/jetstream-consumers.md section 4.
class PullDelivery {
 public:
  PullDelivery(ConsumerContext& consumer, const ConsumerCursor& cursor, const AckState& acks);

  /// The number of waiting requests.
  size_t waiting() const { return requests_.size(); }
  const PinnedClient& pin() const { return pin_; }
  void Unpin(std::string_view group) { pin_.Unpin(group); }
  /// Follows the priority policy of a new configuration.
  void OnUpdate();

  /// Handles a message on `$JS.API.CONSUMER.MSG.NEXT`.
  void OnNext(const Incoming& message);
  /// Queues the request in `text`, or refuses it.
  void AddRequest(std::string_view reply, std::string_view text);

  /// Returns the request that gets the next message and charges it the bytes, or null if none can
  /// take it. Call Serve() next; the request is valid until then.
  const PullRequest* NextRequest(int64_t bytes);
  /// Counts the message for that request. Returns the headers of a status that must follow the
  /// message, or an empty text.
  std::string Serve();

  /// Ends expired and abandoned requests, and sends the heartbeats that are due. `at_end`: nothing
  /// is left to deliver, which also ends requests with `no_wait`.
  void CheckRequests(bool at_end);
  /// The next message cannot be read: ends the requests with `no_wait` that would never expire.
  void FailWithoutWait();
  /// Ends all requests. `with_rest`: the status says how many messages and bytes were still wanted.
  void Finish(std::string_view status, bool with_rest);
  /// Moves all requests into `out`; their clients are told nothing.
  void HandOver(handover::Writer& out);
  void Import(handover::Reader& in);
  /// Goes on with what an earlier leader has recorded.
  void Inherit(const std::vector<PullRequest>& recorded);
  /// A request to an earlier leader, which may have lost it, or its answers. If it is a single
  /// fetch that `is_unrecorded`, it is served.
  void OnOverheard(std::string_view reply, std::string_view text, int64_t sent_ns,
                   bool is_unrecorded);
  PullRequests& requests() { return requests_; }
  bool may_lack_interest() const { return interest_fence_ != 0; }

 private:
  void Admit(PullRequest request);
  bool HasInterest(const PullRequest& request) const;
  /// For a request that this server has not got from its client.
  void ExpectInterest(const PullRequest& request);
  bool AwaitsInterest(const PullRequest& request) const;
  void RestoreOrder();
  bool IsCounted(const PullRequest& request) const;
  bool Refuses(const PullRequest& request, std::string& status);
  bool ServesPin(PullRequest& request, bool& cycles, bool& assigned);
  void SendStatusWithRest(const PullRequest& request, std::string_view status);
  void TimeOut(const PullRequest& request);
  void FollowClock();
  void OnRequestTimer();

  ConsumerContext& consumer_;
  Context& context_;
  const ConsumerConfig& config_;
  const ConsumerCursor& cursor_;
  const AckState& acks_;
  PullRequests requests_;
  bool awaits_link_ = false;
  uint64_t interest_fence_ = 0;  // see ExpectInterest(); 0: none is open
  uint64_t interest_until_ = 0;
  ClockWatch clock_;
  PinnedClient pin_;
  std::unique_ptr<InheritedInboxes> inherited_;  // null: there are none
  Timer request_timer_ = Timer::Bind<&PullDelivery::OnRequestTimer>(this);
};

}  // namespace martlet::jetstream
