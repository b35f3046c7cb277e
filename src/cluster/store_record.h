// What a store remembers of its cluster, and what its server tells others of it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/incarnation.h"

namespace martlet::cluster {

/// Random and never 0. A wiped store gets a new one.
using StoreId = uint64_t;
inline constexpr StoreId kStoreIdMax = UINT64_MAX >> 20U;

/// The promise to take part in one attempt to found a cluster, and in no other.
struct Grant {
  StoreId candidate = 0;  // 0: none is given
  uint64_t round = 0;
  friend bool operator==(const Grant&, const Grant&) = default;
};

/// The durable part of founding. A value.
struct StoreRecord {
  StoreId store = 0;     // 0: there is no record
  uint64_t cluster = 0;  // 0: it is no member
  bool founds = false;   // it is the founder, and the first state of the cluster is not durable yet
  uint64_t round = 0;    // its last attempt as a candidate
  Grant grant = {};
  std::string candidate_name = {};  // of the grant, for the log
  friend bool operator==(const StoreRecord&, const StoreRecord&) = default;
};

std::string EncodeStoreRecord(const StoreRecord& record);
/// Nothing: it is malformed.
std::optional<StoreRecord> DecodeStoreRecord(std::string_view text);

/// One of a server's configured routes.
struct ListedRoute {
  std::string address;    // host:port in lower case
  std::string server_id;  // where it leads at present; empty: unknown
  friend bool operator==(const ListedRoute&, const ListedRoute&) = default;
};

/// The whole state of a server with JetStream, as far as founding needs it. Each notice replaces
/// the earlier ones, and says nothing that is not durable. A value.
struct StoreNotice {
  uint64_t sequence = 0;  // grows while the process runs
  StoreId store = 0;
  uint64_t cluster = 0;
  bool replicates = false;     // its build has replication
  bool named = false;          // it has a server_name
  bool has_streams = false;    // outside of a cluster
  std::string awaits = {};     // the single holder whose streams it remembers
  Lineage awaits_lineage = 0;  // of that holder's store, if it is known
  uint64_t round = 0;
  bool asks = false;    // for grants in `round`; once false, never again for that round
  bool wanted = false;  // it asks because a client wants replicas
  Grant grant = {};
  std::vector<ListedRoute> routes = {};
  bool unverified = false;  // it may be a copy, so it shows no cluster and founds none
  IncarnationNotice copies = {};
  bool skips_missing = false;  // an operator has told it to go on without absent servers
  friend bool operator==(const StoreNotice&, const StoreNotice&) = default;
};

/// As words of the form `key=value`.
std::vector<std::string> EncodeStoreNotice(const StoreNotice& notice);
/// Skips unknown keys. Nothing: it is malformed.
std::optional<StoreNotice> DecodeStoreNotice(const std::vector<std::string>& words);

}  // namespace martlet::cluster
