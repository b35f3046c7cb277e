// Pulls and direct gets of clients and leaf nodes that come before another cluster's interest.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/timer_wheel.h"
#include "delivery/link_directory.h"
#include "delivery/message.h"
#include "session/gateway/unmatched_messages.h"
#include "session/vocabulary.h"

namespace martlet::session {

struct ShardContext;

/// The answer to the creation of a consumer comes by an inbound gateway, and its interest by an
/// outbound one, often from another server. After "no responders", nats.go's Consume() sends no
/// further pull in time. Writes do not wait here, because later ones could overtake them.
///
/// Thread: its shard's.
/// Bound:  that of UnmatchedMessages.
class EarlyReads {
 public:
  EarlyReads(ShardContext& context, const LinkDirectory& directory)
      : context_(context), directory_(directory) {}

  /// For a permitted request that nobody has taken. True: it is published again later.
  [[gnu::cold]] bool Hold(const Message& request, uint64_t client);
  void Close() { timer_.Disarm(); }

 private:
  bool IsForOtherCluster(std::string_view subject);
  void OnTimer();

  ShardContext& context_;
  const LinkDirectory& directory_;
  LinkDirectory::Copy links_;
  UnmatchedMessages waiting_;
  base::Timer timer_ = base::Timer::Bind<&EarlyReads::OnTimer>(this);
};

}  // namespace martlet::session
