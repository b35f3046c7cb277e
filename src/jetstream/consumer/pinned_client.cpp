#include "jetstream/consumer/pinned_client.h"

#include "jetstream/account.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

void PinnedClient::Pin(PullRequest& request) {
  id_ = request.pin = context_.NewId();
  pinned_at_ns_ = context_.now();
  Renew();
  consumer_.Tell("PINNED", "consumer_group_pinned", [&](json::Writer& json) {
    json.Member("account", std::string_view(consumer_.stream().account().name()));
    json.Member("group", std::string_view(request.group));
    json.Member("pinned_id", std::string_view(id_));
  });
}

void PinnedClient::Renew() {
  context_.ArmAt(timer_, After(context_.now(), config_.priority_timeout_ns));
}

void PinnedClient::Unpin(std::string_view group) {
  if (!id_.empty()) {
    Forget();
    const std::string& own = config_.priority_groups.front();
    consumer_.Tell("UNPINNED", "consumer_group_unpinned", [&](json::Writer& json) {
      json.Member("account", std::string_view(consumer_.stream().account().name()));
      json.Member("group", group.empty() ? std::string_view(own) : group);
      json.Member("reason", group.empty() ? "timeout" : "admin");
    });
  }
  consumer_.WantDelivery();
}

void PinnedClient::Forget() {
  id_.clear();
  pinned_at_ns_ = 0;
  timer_.Disarm();
}

}  // namespace martlet::jetstream
