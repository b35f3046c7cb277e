#include "jetstream/api/capacity_check.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"

namespace martlet::jetstream {
namespace {

std::string LimitOf(const PlannedStream& stream) {
  return stream.storage == Storage::kMemory ? "max_mem" : "max_file";
}

std::string NoRoomToReserve(const PlannedStream& stream) {
  return "its max_bytes cannot be reserved below the server's " + LimitOf(stream);
}

// Counts the stream's messages on a server, or returns why they do not fit.
std::string AddMessages(const PlannedStream& stream, int64_t limit, int64_t& used) {
  const int64_t wanted = After(used, std::max<int64_t>(stream.added_bytes, 0));
  if (stream.added_bytes > 0 && wanted > limit)
    return "its messages do not fit below the server's " + LimitOf(stream);
  used = wanted;
  return {};
}

// The reference's words for a failed placement name no setting.
std::string ExplainPlacement(const PlannedStream& stream, const ApiError& error) {
  const std::pair<std::string_view, std::string> causes[] = {
      {"insufficient storage", NoRoomToReserve(stream)},
      {"miscellaneous issue", "a server has reached jetstream.limits.max_ha_assets, or is leaving"},
      {"insufficient resources", "its server has reached jetstream.limits.max_ha_assets"},
      {"server tag not unique", "servers lack different values of jetstream.unique_tag"},
      {"exclude tag set", "a server has the tag !jetstream"},
      {"peer offline", "servers are offline"}};
  std::string text = "too few servers for " + std::to_string(stream.replicas) + " replicas";
  for (const auto& [reason, cause] : causes) {
    if (error.text.find(reason) != std::string::npos) text.append(": ").append(cause);
  }
  return text;
}

}  // namespace

std::vector<std::string> CheckOnCluster(Cluster& cluster, const Account& account,
                                        const std::vector<PlannedStream>& streams) {
  Placer placer = cluster.servers().MakePlacer();
  std::map<ServerId, Placer::Used> used = placer.used();
  const auto check = [&](const PlannedStream& stream) -> std::string {
    const StreamKey key = {account.name(), stream.name};
    const auto present = cluster.state().Find(key);
    Assignment trial = present != nullptr ? *present : Assignment();
    trial.key = key;
    trial.config.storage = stream.storage;
    trial.config.replicas = std::max<int64_t>(stream.replicas, 1);
    trial.config.max_bytes = stream.max_bytes;
    if (const ApiError error = placer.Place(trial)) return ExplainPlacement(stream, error);
    for (const Peer& peer : trial.peers) {
      const ServerRecord* const server = cluster.state().FindServer(peer.server());
      if (server == nullptr) continue;
      Placer::Used& own = used[peer.server()];
      std::string refusal = trial.in_memory()
                                ? AddMessages(stream, server->max_memory_bytes, own.memory_bytes)
                                : AddMessages(stream, server->max_store_bytes, own.store_bytes);
      if (!refusal.empty()) return refusal.append(" on ").append(server->name);
    }
    return {};
  };
  std::vector<std::string> refusals(streams.size());
  std::ranges::transform(streams, refusals.begin(), check);
  return refusals;
}

std::vector<std::string> CheckOnServer(const Account& account,
                                       const std::vector<PlannedStream>& streams) {
  const Settings& settings = account.engine().settings;
  Usage usage = account.engine().directory.totals().usage();
  const auto check = [&](const PlannedStream& stream) -> std::string {
    // A cluster may begin to replicate with its first such stream.
    if (stream.replicas > 1 && settings.cluster_name.empty())
      return "a single server cannot have " + std::to_string(stream.replicas) + " replicas";
    const bool memory = stream.storage == Storage::kMemory;
    const int64_t limit =
        memory ? settings.options.max_memory_bytes : settings.options.max_store_bytes;
    int64_t& reserved = memory ? usage.reserved_memory : usage.reserved_store;
    const auto present = account.catalog().Find(stream.name).config;
    const int64_t kept = present != nullptr ? std::max<int64_t>(present->max_bytes, 0) : 0;
    const int64_t more = std::max(stream.max_bytes, kept) - kept;
    // A new stream needs a free byte.
    const int64_t wanted = std::max<int64_t>(more, present == nullptr ? 1 : 0);
    if (wanted > 0 && After(reserved, wanted) > limit) return NoRoomToReserve(stream);
    std::string refusal = AddMessages(stream, limit, memory ? usage.memory : usage.store);
    if (refusal.empty()) reserved = After(reserved, more);
    return refusal;
  };
  std::vector<std::string> refusals(streams.size());
  std::ranges::transform(streams, refusals.begin(), check);
  return refusals;
}

CapacityResponse CheckCapacity(const Account& account, const std::vector<PlannedStream>& streams) {
  const EngineContext& engine = account.engine();
  const JetStreamOptions& options = engine.settings.options;
  return {.refusals = engine.registry->CheckCapacity(account, streams),
          .max_ack_pending = options.max_ack_pending,
          .max_request_batch = options.max_request_batch,
          .max_duplicate_window_ns = options.max_duplicate_window.count(),
          .max_consumers = options.max_consumers};
}

}  // namespace martlet::jetstream
