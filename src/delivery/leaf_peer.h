// Who wants a filter behind a link, as every shard sees it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "accounts/link.h"
#include "leaf/interest_table.h"
#include "leaf/rules.h"
#include "subject/filter.h"

namespace martlet::delivery {

/// With it the publisher's shard decides whether a message may go to a link. So a queue group never
/// picks a member that cannot be reached, and a request that nobody may get has no responders.
///
/// Thread: any; it does not change once a filter has it.
struct LeafPeer final : subject::Annotation {
  leaf::Holder holder = leaf::Holder::kRoutedLink;
  std::string origin;      // its cluster, or kNoLeafOrigin
  uint64_t origin_id = 0;  // see leaf::Share

  // Of a link of this server.
  uint64_t link = 0;  // the id of its connection
  bool is_isolated = false;
  bool takes_headers = false;
  std::shared_ptr<const leaf::Rules> rules;
  /// The filter stands in an account from which the link's imports this stream.
  accounts::LinkPointer import;
};

struct ReleaseLeafPeer {
  void operator()(const LeafPeer* peer) const { peer->Release(); }
};
using LeafPeerPointer = std::unique_ptr<LeafPeer, ReleaseLeafPeer>;

/// REQUIRES: filter.leaf() is not null.
inline const LeafPeer& PeerOf(const subject::Filter& filter) {
  return static_cast<const LeafPeer&>(*filter.leaf());
}

}  // namespace martlet::delivery
