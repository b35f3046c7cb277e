#include "jetstream/supercluster/remote_streams.h"

#include <algorithm>

#include "jetstream/replication/requests/request_router.h"
#include "jetstream/strands.h"
#include "jetstream/supercluster/requests.h"
#include "jetstream/supercluster/supercluster.h"
#include "json/reader.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kWaitingListStrand = " waiting list ";

}  // namespace

// On several strands, so that lists do not wait for each other's round trips.
void RemoteStreams::Postpone() const {
  constexpr uint32_t kStrands = 32;
  constexpr size_t kWaitingMax = 64;
  EngineContext& engine = request_.context.engine;
  note::Request copy = CopyOf(request_.account, request_.message);
  Strand& strand =
      engine.strands->Of(copy.account, std::string(kWaitingListStrand) +
                                           std::to_string(engine.random.Below(kStrands)));
  if (strand.posted_calls() >= kWaitingMax)
    return FailRequest(engine, std::move(copy), NoCluster());
  strand.Post([&account = request_.account, copy = std::move(copy)](Strand& turn) {
    if (turn.engine.is_held) return RepeatRequest(turn.engine, copy);
    PerformRequest(account, turn, ViewOf(account, copy));
    turn.commits->Commit();
    turn.outbox.Collect();
  });
}

bool RemoteStreams::AddNames(const std::string& filter, std::vector<std::string>& names) {
  Supercluster* const all = request_.context.engine.supercluster;
  if (all == nullptr || !SpansClusters(request_)) return true;
  const std::string& account = request_.account.name();
  const auto covers = [&](const std::string& own) { return subject::Covers(own, filter); };
  // Clients look for the stream of a subject like this, and no other stream can have it.
  const auto only = !filter.empty() && names.size() == 1
                        ? request_.account.listing().Find(names[0]).config
                        : nullptr;
  if (only != nullptr && std::ranges::any_of(only->subjects, covers)) return true;
  if (!request_.context.name.starts_with(kWaitingListStrand)) {
    Postpone();
    return false;
  }
  const std::string self = request_.context.settings.gateway_name;
  ClusterCalls::Texts asked;
  for (const std::string& cluster :
       VotersOf(all->store().directory(), self, request_.context.interest.ClusterLinks())) {
    if (cluster != self) asked[cluster] = {filter};
  }
  const ClusterCalls::Texts replies = all->calls().Call(CallMessage::Kind::kNames, account, asked);
  // A stream may have moved here meanwhile.
  for (std::string& name : request_.account.listing().Names(filter))
    names.push_back(std::move(name));
  std::ranges::sort(names);
  for (const auto& [cluster, arguments] : asked) {
    const bool has_replied = replies.contains(cluster);
    for (const std::string& name : has_replied
                                       ? replies.at(cluster)
                                       : all->store().directory().Names(cluster, account, filter)) {
      const auto own = request_.account.listing().Find(name).config;
      if (!std::ranges::binary_search(names, name) ||
          (own != nullptr && (own->Is(MoveStage::kIncoming) || own->replacement)))
        owners_.try_emplace(name, has_replied ? cluster : "");
    }
  }
  for (const auto& [name, cluster] : owners_) names.push_back(name);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return true;
}

void RemoteStreams::Describe(const std::vector<std::string>& names,
                             std::vector<std::optional<std::string>>& infos) const {
  ClusterCalls::Texts asked;
  for (const std::string& name : names) {
    if (Has(name)) asked[owners_.at(name)].push_back(name);
  }
  if (asked.empty()) return;
  for (auto& [cluster, texts] : request_.context.engine.supercluster->calls().Call(
           CallMessage::Kind::kInfos, request_.account.name(), asked)) {
    const std::vector<std::string>& its = asked[cluster];
    for (size_t i = 0; i < std::min(its.size(), texts.size()); ++i) {
      if (json::ReadObject(texts[i], [](std::string_view, const json::Value&) {}).ok())
        infos[static_cast<size_t>(std::ranges::lower_bound(names, its[i]) - names.begin())] =
            std::move(texts[i]);
    }
  }
}

}  // namespace martlet::jetstream
