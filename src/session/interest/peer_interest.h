// Tells the shards that pass interest on what has changed behind a route or a link.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "leaf/interest_table.h"
#include "session/shard_context.h"

namespace martlet::session {

/// The weight of a remote filter from now on. It has one writer, so its changes arrive in order,
/// and a shard that also finds the filter in the index ends with the last of them.
struct PeerInterest {
  AccountId account = 0;
  uint32_t weight = 0;
  leaf::Share share;
  std::string_view origin;  // of a downlink
  std::string_view subject;
  std::string_view queue;
  leaf::ImportDepths depths = {};  // of a link's weight

  /// The views point into the filter, which knows of no import on another server.
  static PeerInterest Of(const subject::Filter& remote);
  /// The views point into a kPeerInterest record.
  static PeerInterest Decode(std::span<const char> record);
};

/// The same on all shards and after an upgrade, and never 0.
uint64_t OriginId(const ShardContext& context, std::string_view origin);

/// After the filter has been added or its weight has changed, and with the weight 0 before it is
/// removed. `depths` replace those of PeerInterest::Of().
void AnnouncePeerInterest(ShardContext& context, const subject::Filter& remote,
                          const leaf::ImportDepths* depths = nullptr);

}  // namespace martlet::session
