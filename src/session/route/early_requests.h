// Requests that another member has passed on before the interest in their responses is here.
#pragma once

#include <cstdint>

#include "base/timer_wheel.h"
#include "session/gateway/unmatched_messages.h"

namespace martlet::session {

struct ShardContext;

/// A request whose queue member has left takes two routes, and can overtake the subscription to its
/// reply subject, which takes a third.
///
/// Ownership: a route's.
/// Bound:     that of UnmatchedMessages.
class EarlyRequests {
 public:
  EarlyRequests(ShardContext& context, uint64_t route) : context_(context), route_(route) {}
  ~EarlyRequests() { timer_.Disarm(); }
  EarlyRequests(const EarlyRequests&) = delete;
  EarlyRequests& operator=(const EarlyRequests&) = delete;

  /// True: it is published later.
  bool Hold(subject::AccountId account, const proto::RouteOp& request);

 private:
  bool IsAwaited(subject::AccountId account, std::string_view reply) const;
  void OnTimer();

  ShardContext& context_;
  const uint64_t route_;
  UnmatchedMessages waiting_{/*awaits_replies=*/true};
  base::Timer timer_ = base::Timer::Bind<&EarlyRequests::OnTimer>(this);
};

}  // namespace martlet::session
