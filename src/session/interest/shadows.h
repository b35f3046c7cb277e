// Subscriptions in the accounts from which their owners import streams.
#pragma once

#include <vector>

#include <absl/container/flat_hash_map.h>

#include "accounts/version.h"
#include "delivery/subscription.h"
#include "session/shard_context.h"

namespace martlet::session {

/// Gives a subscription a shadow for each imported stream that it overlaps. A shadow is ordinary
/// interest in the exporter's account. So a publisher finds it with its one match, an import that
/// nobody subscribes to costs nothing, and other servers learn what nats-server would tell them.
/// A shadow's queue group has a name of its own for each importer; see subject/group_name.h.
///
/// Ownership: owns the shadows.
/// Thread:    its shard's.
class Shadows {
 public:
  explicit Shadows(ShardContext& context) : context_(context) {}
  ~Shadows();
  Shadows(const Shadows&) = delete;
  Shadows& operator=(const Shadows&) = delete;

  /// Adds and removes shadows to fit `routing`, which may be null. Those that stay miss nothing.
  void Update(Subscription& owner, const accounts::Routing* routing);

 private:
  struct Shadow {
    accounts::LinkPointer link;
    Subscription* subscription;
  };

  Subscription* Add(Subscription& owner, const accounts::Link& link);
  void Remove(Subscription& shadow);

  ShardContext& context_;
  absl::flat_hash_map<const Subscription*, std::vector<Shadow>> by_owner_;
};

}  // namespace martlet::session
