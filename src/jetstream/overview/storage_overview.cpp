#include "jetstream/overview/storage_overview.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"

namespace martlet::jetstream {
namespace {

/// A limit below 0 is none.
struct Stored {
  std::string name;
  int64_t memory = 0;
  int64_t max_memory = -1;
  int64_t store = 0;
  int64_t max_store = -1;

  double share() const {
    const auto of = [](int64_t used, int64_t limit) {
      return limit > 0 ? static_cast<double>(used) / static_cast<double>(limit) : 0;
    };
    return std::max(of(memory, max_memory), of(store, max_store));
  }
  void WriteMembers(json::Writer& json) const {
    json.Member("name", std::string_view(name));
    json.Member("memory", memory);
    json.Member("max_memory", max_memory);
    json.Member("storage", store);
    json.Member("max_storage", max_store);
  }
};

void WriteStorageOfServers(EngineContext& engine, json::Writer& json) {
  const auto write = [&](const Stored& stored, bool is_online, bool disk_is_full) {
    json.BeginObject();
    stored.WriteMembers(json);
    json.Member("online", is_online);
    json.OptionalMember("disk_full", disk_is_full);
    json.EndObject();
  };
  json.Key("servers");
  json.BeginArray();
  const JetStreamOptions& own = engine.settings.options;
  const Totals& totals = engine.directory.totals();
  write({engine.settings.server_name, totals.memory, own.max_memory_bytes, totals.local_store(),
         own.max_store_bytes},
        true, !engine.had_disk_room());
  if (Cluster* const cluster = engine.cluster) {
    for (const auto& [id, server] : cluster->state().servers()) {
      if (server.removed_ns != 0 || id == cluster->self()) continue;
      const note::Status* const status = cluster->servers().StatusOf(id);
      write(
          {server.name, status != nullptr ? status->used_memory_bytes : 0, server.max_memory_bytes,
           status != nullptr ? status->used_store_bytes : 0, server.max_store_bytes},
          cluster->servers().IsOnline(id), status != nullptr && status->disk_is_full);
    }
  }
  json.EndArray();
}

// As the limits count: all replicas on the servers that are online, and other clusters. A tier's
// limit is for one replica of each stream.
std::vector<Stored> StorageOfAccounts(EngineContext& engine) {
  std::map<std::string, note::AccountUsage> on_others;
  if (Cluster* const cluster = engine.cluster) {
    for (const auto& [id, status] : cluster->servers().statuses()) {
      if (!cluster->servers().IsOnline(id)) continue;
      for (const note::AccountUsage& usage : status.usage) on_others[usage.account].Add(usage);
    }
  }
  std::vector<Stored> rows;
  for (const Account* const account : engine.enabled_accounts()) {
    const bool is_tiered = account->tiers() != nullptr;
    note::AccountUsage used =
        note::AccountUsage::Of(account->name(), account->catalog(), is_tiered);
    if (const auto others = on_others.find(account->name()); others != on_others.end())
      used.Add(others->second);
    const ElsewhereTotals& elsewhere = account->catalog().elsewhere();
    const auto add = [&](std::string name, const auto& here, const TierTotals& there,
                         int64_t copies, const AccountLimits& limits) {
      rows.push_back({std::move(name), After(here.memory, there.memory) / copies,
                      limits.max_memory_bytes, After(here.store, there.store) / copies,
                      limits.max_store_bytes});
    };
    if (!is_tiered) add(account->name(), used, elsewhere.all, 1, account->limits());
    for (size_t i = 0; is_tiered && i < kTiers; ++i) {
      const auto replicas = static_cast<int64_t>(i + 1);
      if (const AccountLimits* const limits = account->LimitsFor(replicas))
        add(account->name() + " " + TierName(replicas), used.tiers[i], elsewhere.tiers[i], replicas,
            *limits);
    }
  }
  return rows;
}

}  // namespace

std::string DescribeStorage(EngineContext& engine) {
  constexpr size_t kAccountsMax = 200;
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  if (Cluster* const cluster = engine.cluster; cluster != nullptr && cluster->is_started())
    json.Member("meta_leader", std::string_view(LeaderName(*cluster, cluster->meta().group())));
  WriteStorageOfServers(engine, json);
  std::vector<Stored> accounts = StorageOfAccounts(engine);
  std::ranges::stable_sort(accounts, std::greater(), [](const Stored& one) {
    return std::pair(one.share(), After(one.memory, one.store));
  });
  json.Key("accounts");
  json.BeginArray();
  for (size_t i = 0; i < std::min(accounts.size(), kAccountsMax); ++i) {
    json.BeginObject();
    accounts[i].WriteMembers(json);
    json.EndObject();
  }
  json.EndArray();
  json.Member("unlisted_accounts", accounts.size() - std::min(accounts.size(), kAccountsMax));
  json.EndObject();
  return text;
}

}  // namespace martlet::jetstream
