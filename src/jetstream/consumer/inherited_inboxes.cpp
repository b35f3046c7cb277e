#include "jetstream/consumer/inherited_inboxes.h"

#include <set>
#include <utility>

#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

void InheritedInboxes::Remove(std::string_view inbox) {
  if (const auto found = inboxes_.find(inbox); found != inboxes_.end()) inboxes_.erase(found);
}

void InheritedInboxes::CheckSoon() {
  constexpr uint64_t kCheckMs = 100;
  if (!timer_.armed()) consumer_.context().timers.Arm(timer_, kCheckMs);
}

void InheritedInboxes::Check() {
  std::set<std::string_view> waiting;
  requests_.ForEach([&](const PullRequest& request) { waiting.insert(request.reply); });
  for (auto at = inboxes_.begin(); at != inboxes_.end();) {
    auto& [inbox, state] = *at;
    if (waiting.contains(inbox)) {
      ++at;
    } else if (!std::exchange(state.was_idle, true)) {
      CheckSoon();
      ++at;
    } else {
      // Clients subtract the rest from their count, and report no error.
      if (consumer_.context().host.IsWanted(consumer_.stream().account_id(), inbox,
                                            Audience::kAnybody, {})) {
        consumer_.SendHeaders(inbox,
                              "NATS/1.0 408 Request Timeout\r\n" + state.last.Rest() + "\r\n");
      }
      at = inboxes_.erase(at);
    }
  }
}

}  // namespace martlet::jetstream
