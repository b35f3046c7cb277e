// What a server with gateways adds to the context of its shards.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.h"
#include "delivery/link_directory.h"
#include "delivery/young_interest.h"
#include "session/gateway/ack_marks.h"
#include "session/gateway/early_reads.h"
#include "session/gateway/gateway_board.h"
#include "session/gateway/reply_router.h"

namespace martlet::session {

class GatewaySession;

/// The domains of the clusters whose nats-servers have JetStream. Each is known to the shard that
/// has its link, and the first shard names all of them in the requests that it relays.
///
/// Thread: any. Only changes of links and relayed API requests take its lock.
class ReferenceDomains {
 public:
  void Set(unsigned shard, std::set<std::string> domains) {
    const std::lock_guard lock(mutex_);
    by_shard_[shard] = std::move(domains);
  }
  std::set<std::string> All() const {
    const std::lock_guard lock(mutex_);
    std::set<std::string> all;
    for (const auto& [shard, domains] : by_shard_) all.insert(domains.begin(), domains.end());
    return all;
  }

 private:
  mutable std::mutex mutex_;
  std::map<unsigned, std::set<std::string>> by_shard_;
};

/// One for all shards.
struct SharedGateways {
  delivery::YoungInterest young;
  LinkDirectory directory;
  AckMarks ack_marks;
  ReferenceDomains reference_domains;
  /// By a hash of a cluster's name: until when its new links are distrusted; see GatewayPace.
  std::array<std::atomic<uint64_t>, 64> slow_until_ns = {};
  std::atomic<uint64_t>& SlowUntil(std::string_view cluster) {
    return slow_until_ns[base::HashBytes(cluster, 0) % slow_until_ns.size()];
  }
  /// The shards that have inbound links; as Interconnect::interest_listeners().
  std::atomic<uint64_t> listeners = 0;
};

/// Plain data of one shard.
struct GatewayContext {
  GatewayContext(ShardContext& context, SharedGateways& of_all)
      : shared(of_all),
        board(context, of_all.listeners),
        replies(context, of_all.directory, of_all.ack_marks),
        early_reads(context, of_all.directory) {}

  SharedGateways& shared;
  GatewayBoard board;
  ReplyRouter replies;
  EarlyReads early_reads;
  std::vector<GatewaySession*> links;  // the registered ones
};

}  // namespace martlet::session
