// The subscriptions of links, which only the subject index has.
#pragma once

#include <cstdint>
#include <string>

#include <absl/container/flat_hash_map.h>

#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Fills in the `subscription_list` of links from the pieces of one walk through the index.
class LinkInterest {
 public:
  /// Does nothing unless it is an open link with subscriptions. It must not move during the walk.
  void Want(ConnectionInfo& connection);
  bool is_wanted() const { return !by_key_.empty(); }

  /// Any shard can answer. An empty `account` or `test` selects all.
  static void Prepare(bool first, const std::string& account, const std::string& test,
                      Piece& piece);
  void Take(Piece& piece);

 private:
  absl::flat_hash_map<uint32_t, ConnectionInfo*> by_key_;
};

}  // namespace martlet::monitor
