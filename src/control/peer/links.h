// The connections to other servers, and the shard of each. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "auth/password_queue.h"
#include "cluster/events.h"
#include "handover/fields.h"

namespace martlet::control {

/// Spreads links over the shards, so that their input is parsed in parallel.
///
/// Thread:     the control shard's.
class Links {
 public:
  struct Link {
    cluster::Endpoint remote;
    unsigned shard;
    auth::PasswordQueue::Ticket ticket = nullptr;  // of the last check of its password
  };

  explicit Links(unsigned shards) : links_of_shard_(shards) {}

  /// Gives a new link to the shard that has the fewest, and returns that shard.
  unsigned Add(cluster::LinkId link, const cluster::Endpoint& remote);
  /// REQUIRES: the link was added.
  void Remove(cluster::LinkId link);
  /// Returns null for a link that has closed. Valid until the next change.
  const Link* Find(cluster::LinkId link) const;
  /// Returns a ticket that lasts until the link's end or its next one. REQUIRES: the link was
  /// added.
  auth::PasswordQueue::Ticket RenewTicket(cluster::LinkId link) {
    return links_.at(link).ticket = auth::PasswordQueue::NewTicket();
  }
  size_t size() const { return links_.size(); }
  std::vector<cluster::LinkId> Ids() const;
  /// Of the other ends.
  std::vector<std::string> Addresses() const;

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  absl::flat_hash_map<cluster::LinkId, Link> links_;
  std::vector<unsigned> links_of_shard_;
};

}  // namespace martlet::control
