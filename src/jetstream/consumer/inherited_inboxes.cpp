#include "jetstream/consumer/inherited_inboxes.h"

#include <algorithm>
#include <set>

#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

// With the last dot, so that it is no inbox itself.
std::string_view InboxPrefix(std::string_view inbox) {
  return inbox.substr(0, inbox.rfind('.') + 1);
}

}  // namespace

bool InheritedInboxes::IsWanted(std::string_view inbox, Audience audience) const {
  return consumer_.context().interest.IsWanted(consumer_.stream().account_id(), inbox, audience,
                                               {});
}

// A client that never expires its requests does not know the status.
bool InheritedInboxes::MayBeAwaited(const PullRequest& request) const {
  return request.heartbeat_ns > 0 || request.expires_ns > consumer_.context().now();
}

// One subscription with a wildcard may have a new reply subject for each request. It is told once.
void InheritedInboxes::Add(const PullRequest& request, bool is_recorded) {
  if (!MayBeAwaited(request)) return;
  const bool is_own = (is_recorded && request.heartbeat_ns > 0) ||
                      inboxes_.contains(request.reply) || IsWanted(request.reply, Audience::kExact);
  inboxes_[is_own ? request.reply : std::string(InboxPrefix(request.reply))] = {request.Ended()};
}

void InheritedInboxes::Remove(std::string_view inbox) {
  for (const std::string_view key : {inbox, InboxPrefix(inbox)}) {
    if (const auto found = inboxes_.find(key); found != inboxes_.end()) inboxes_.erase(found);
  }
}

void InheritedInboxes::CheckSoon() {
  constexpr uint64_t kCheckMs = 25;
  if (!timer_.armed()) consumer_.context().timers.Arm(timer_, kCheckMs);
}

void InheritedInboxes::Check() {
  constexpr uint64_t kIdleMs = 100;
  const uint64_t now = consumer_.context().timers.now();
  std::set<std::string_view> waiting;
  requests_.ForEach([&](const PullRequest& request) {
    waiting.insert(request.reply);
    waiting.insert(InboxPrefix(request.reply));
  });
  for (auto at = inboxes_.begin(); at != inboxes_.end();) {
    auto& [key, state] = *at;
    if (waiting.contains(key)) {
      ++at;
    } else if (state.idle_since = std::min(state.idle_since, now);
               now < state.idle_since + kIdleMs) {
      CheckSoon();
      ++at;
    } else {
      // Clients subtract the rest from their count, and report no error.
      if (MayBeAwaited(state.last) && IsWanted(state.last.reply, Audience::kAnybody)) {
        consumer_.SendHeaders(state.last.reply,
                              "NATS/1.0 408 Request Timeout\r\n" + state.last.Rest() + "\r\n");
      }
      at = inboxes_.erase(at);
    }
  }
}

}  // namespace martlet::jetstream
