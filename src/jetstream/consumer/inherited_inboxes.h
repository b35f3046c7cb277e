// The clients that were pulling from a consumer when its leader failed.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/pull_requests.h"

namespace martlet::jetstream {

/// A client counts the messages that it is still owed. Requests and deliveries that were lost with
/// the leader stay in its count, so it waits for its own timeout, or never asks again. Once a
/// client has no request left and sends none, it is told that its last one has timed out.
///
/// Ownership:  its PullDelivery's.
/// Bound:      the requests that were recorded or overheard.
class InheritedInboxes {
 public:
  InheritedInboxes(ConsumerContext& consumer, const PullRequests& requests)
      : consumer_(consumer), requests_(requests) {}

  bool empty() const { return inboxes_.empty(); }
  /// The oldest first.
  void Add(const PullRequest& request, bool is_recorded);
  /// Its client has sent a request to this leader.
  void Remove(std::string_view inbox);
  /// Requests may have ended.
  void CheckSoon();

 private:
  struct Inbox {
    PullRequest last;
    uint64_t idle_since = UINT64_MAX;  // on the clock of the timers
  };

  bool IsWanted(std::string_view inbox, Audience audience) const;
  bool MayBeAwaited(const PullRequest& request) const;
  void Check();

  ConsumerContext& consumer_;
  const PullRequests& requests_;
  std::map<std::string, Inbox, std::less<>> inboxes_;  // also by their prefixes
  Timer timer_ = Timer::Bind<&InheritedInboxes::Check>(this);
};

}  // namespace martlet::jetstream
