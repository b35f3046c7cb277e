// The client that is pinned in a priority group.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "jetstream/consumer/consumer_config.h"
#include "jetstream/consumer/consumer_context.h"
#include "jetstream/consumer/pull_requests.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Under the policy `pinned_client`, one client gets all messages until it stops asking or is
/// unpinned.
///
/// Ownership:  its PullDelivery's.
/// Thread:     that of the engine.
class PinnedClient {
 public:
  explicit PinnedClient(ConsumerContext& consumer)
      : consumer_(consumer), context_(consumer.context()), config_(consumer.config()) {}

  /// Empty: no client is pinned.
  const std::string& id() const { return id_; }
  /// 0: no client is pinned.
  int64_t pinned_at_ns() const { return pinned_at_ns_; }
  /// Whether the request comes from the pinned client.
  bool Matches(const PullRequest& request) const { return !id_.empty() && request.pin == id_; }

  /// Pins the sender of the request, and puts the new id into it.
  void Pin(PullRequest& request);
  /// Restarts the timeout.
  void Renew();
  /// Ends the pin with an advisory. `group` is the one that an administrator named; empty after a
  /// timeout.
  void Unpin(std::string_view group);
  /// Ends the pin without an advisory.
  void Forget();

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  void OnTimeout() { Unpin({}); }

  ConsumerContext& consumer_;
  Context& context_;
  const ConsumerConfig& config_;
  std::string id_;
  int64_t pinned_at_ns_ = 0;
  Timer timer_ = Timer::Bind<&PinnedClient::OnTimeout>(this);
};

}  // namespace martlet::jetstream
