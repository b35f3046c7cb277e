// What each server of a cluster tells the others about itself. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/memory_guard.h"
#include "jetstream/deadline.h"
#include "jetstream/offload/offload_room.h"
#include "jetstream/shared/meta_state.h"
#include "jetstream/stream_catalog.h"

namespace martlet::jetstream::note {

struct TierUsage {
  using IsObject = void;
  int64_t memory = 0;
  int64_t store = 0;
  int64_t consumers = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("memory", self.memory);
    field("store", self.store);
    field("consumers", self.consumers);
  }
};

struct AccountUsage {
  using IsObject = void;
  std::string account;
  int64_t memory = 0;
  int64_t store = 0;
  int64_t consumers = 0;
  int64_t requests = 0;
  int64_t errors = 0;
  std::vector<TierUsage> tiers = {};  // by TierOf(), if the account has limits by tiers

  static AccountUsage Of(const std::string& account, StreamCatalog& catalog, bool is_tiered) {
    const Totals& totals = catalog.totals();
    AccountUsage usage = {account,          totals.memory,   totals.store,
                          totals.consumers, totals.requests, totals.errors};
    for (size_t i = 0; is_tiered && i < kTiers; ++i) {
      const TierTotals& tier = catalog.tier(i);
      usage.tiers.push_back({tier.memory, tier.store, tier.consumers});
    }
    return usage;
  }
  void Add(const AccountUsage& other) {
    memory = After(memory, other.memory);
    store = After(store, other.store);
    consumers = After(consumers, other.consumers);
    requests = After(requests, other.requests);
    errors = After(errors, other.errors);
    if (!other.tiers.empty()) tiers.resize(kTiers);
    for (size_t i = 0; i < std::min(other.tiers.size(), kTiers); ++i) {
      tiers[i] = {After(tiers[i].memory, other.tiers[i].memory),
                  After(tiers[i].store, other.tiers[i].store),
                  After(tiers[i].consumers, other.tiers[i].consumers)};
    }
  }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("account", self.account);
    field("memory", self.memory);
    field("store", self.store);
    field("consumers", self.consumers);
    field("requests", self.requests);
    field("errors", self.errors);
    field("tiers", self.tiers);
  }
};

/// That of a server which is not removed.
struct Store {
  using IsObject = void;
  ServerId id = 0;
  uint64_t joined_revision = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("id", self.id);
    field("joined", self.joined_revision);
  }
};

/// A store that is kept out until an operator confirms it.
struct Unconfirmed {
  using IsObject = void;
  ServerId id = 0;
  std::string reason;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("id", self.id);
    field("reason", self.reason);
  }
};

/// To all, twice a second. The meta leader enters a server by it.
struct Status {
  using IsObject = void;
  ServerRecord server;
  GroupId meta_group = 0;
  uint64_t meta_revision = 0;
  uint64_t uptime_ms = 0;
  bool hands_over = false;          // it is about to stop
  bool has_unregistered = false;    // streams that the meta group does not know yet
  std::vector<GroupId> unfit = {};  // its members that cannot lead
  std::vector<AccountUsage> usage = {};
  uint64_t tick_ms = 0;                   // see TickPace
  std::vector<std::string> cut_off = {};  // see Engine::SetCutOff(); sorted
  int64_t used_memory_bytes = 0;
  int64_t used_store_bytes = 0;
  bool disk_is_full = false;
  uint64_t stream_shards = 0;
  std::vector<Store> stores = {};  // as of `meta_revision`
  base::MemoryLevel memory_level = base::MemoryLevel::kEnough;
  bool is_capable = true;                     // 0.4.0 reads it as five flags
  bool confirms_stores = false;               // its setting
  bool is_confirmed = false;                  // its store, by an operator
  std::vector<Unconfirmed> unconfirmed = {};  // they have no meta state to tell them why
  std::optional<std::string> domain = {};
  std::optional<bool> lacks_bucket = {};  // see BucketWatch
  RoomLevel offload_room = RoomLevel::kEnough;
  bool confirms_erasures = false;  // 0.4.0 does not

  bool IsCutOff(const std::string& account) const {
    return std::binary_search(cut_off.begin(), cut_off.end(), account);
  }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("server", self.server);
    field("meta_group", self.meta_group);
    field("meta_revision", self.meta_revision);
    field("uptime", self.uptime_ms);
    field("hands_over", self.hands_over);
    field("has_unregistered", self.has_unregistered);
    field("unfit", self.unfit);
    field("usage", self.usage);
    field("tick", self.tick_ms);
    field("cut_off", self.cut_off);
    field("used_memory", self.used_memory_bytes);
    field("used_store", self.used_store_bytes);
    field("disk_is_full", self.disk_is_full);
    field("lets_all_vote", self.is_capable);
    field("stream_shards", self.stream_shards);
    field("takes_transfers", self.is_capable);
    field("stores", self.stores);
    field("memory_level", self.memory_level);
    field("takes_durable_changes", self.is_capable);
    field("sends_receipts", self.is_capable);
    field("confirms_stores", self.confirms_stores);
    field("is_confirmed", self.is_confirmed);
    field("unconfirmed", self.unconfirmed);
    field("domain", self.domain);
    field("records_requests", self.is_capable);
    field("lacks_bucket", self.lacks_bucket);
    field("offload_room", self.offload_room);
    field("confirms_erasures", self.confirms_erasures);
  }
};

}  // namespace martlet::jetstream::note
