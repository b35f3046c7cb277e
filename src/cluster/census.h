// Which servers have to agree before a cluster is founded.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/store_record.h"

namespace martlet::cluster {

/// This server, or one that it has a route to. The views and the notice are borrowed.
struct Neighbour {
  // A hand-over has the numbers.
  enum class Kind : uint8_t {
    kPlain = 0,    // it has no JetStream
    kStore = 1,    // it has, and sends notices
    kForeign = 3,  // a nats-server that has
  };

  std::string_view id;
  std::string_view name;
  Kind kind = Kind::kPlain;
  const StoreNotice* notice = nullptr;    // null: none has come yet
  const StoreNotice* reminder = nullptr;  // of a kPlain, which only says whom it awaits

  bool replicates() const { return notice != nullptr && notice->replicates; }
};

/// Compares the route lists of servers that see each other. A list that does not name its own
/// server counts as if it did, so that "all the others" is one list too.
///
/// Lifetime: it borrows the servers.
class Census {
 public:
  using Agrees = std::function<bool(const Neighbour&)>;

  /// The first server is this one, with a notice.
  explicit Census(std::span<const Neighbour> servers);

  /// How many of the connected servers, with this one, the lists name.
  size_t listed() const { return listed_.size(); }
  /// The addresses in any of the lists at which nobody has answered.
  const std::vector<std::string>& missing() const { return missing_; }
  /// Whether more than half of the shared list is up, with JetStream or without.
  bool is_majority_up() const;
  /// Whether all servers in the lists could take part in replication.
  bool are_listed_able() const;

  /// Whether those who agree are a majority of the shared list. Any two such sets overlap.
  bool IsMajority(const Agrees& agrees) const;
  /// Whether nobody is missing, and all with replication agree.
  bool IsEverybody(const Agrees& agrees) const;

 private:
  const std::span<const Neighbour> servers_;
  std::vector<std::string> missing_;
  std::set<std::string_view> listed_;  // ids of the servers that some address leads to
  size_t list_size_ = 0;               // of the first server
  bool is_shared_ = true;              // all have one list, and each address means one server
};

}  // namespace martlet::cluster
