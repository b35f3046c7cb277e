#include "jetstream/supercluster/replacements.h"

#include <algorithm>
#include <utility>

#include "jetstream/supercluster/own_changes.h"
#include "jetstream/supercluster/own_streams.h"
#include "subject/cluster_scope.h"

namespace martlet::jetstream {
namespace {

// The entries of the `other` cluster that have or claim the name or a subject of this one.
std::vector<DirectoryEntry> RivalsIn(const StreamDirectory& directory, const std::string& other,
                                     const DirectoryEntry& entry) {
  std::vector<DirectoryEntry> rivals =
      directory.Conflicts(entry.cluster, entry.key, entry.subjects);
  std::erase_if(rivals, [&](const DirectoryEntry& one) { return one.cluster != other; });
  return rivals;
}

bool IsComplete(const ClusterRecord& record) {
  return record.is_member() && record.complete_version == record.version;
}

// Null unless the cluster of that record has given `self` up.
const GivenUp* FindGivenUp(const ClusterRecord& record, const std::string& self) {
  const auto found = std::ranges::find(record.given_up, self, &GivenUp::cluster);
  return found == record.given_up.end() ? nullptr : &*found;
}

}  // namespace

GivenUp GiveUp(const StreamDirectory& directory, const std::string& self,
               const std::string& cluster) {
  GivenUp given_up = {cluster};
  for (const auto& [key, entry] : directory.Of(cluster).entries) {
    const auto stays = [](const DirectoryEntry& one) { return one.exists && !one.move; };
    if (stays(entry) && std::ranges::any_of(RivalsIn(directory, self, entry), stays))
      given_up.twins.push_back(key);
  }
  return given_up;
}

bool HasYielded(const StreamDirectory& directory, const std::string& self,
                const GivenUp& given_up) {
  const StreamDirectory::OfCluster& other = directory.Of(given_up.cluster);
  return IsComplete(other.record) && std::ranges::all_of(other.entries, [&](const auto& one) {
           return std::ranges::count(given_up.twins, one.first) > 0 ||
                  RivalsIn(directory, self, one.second).empty();
         });
}

std::optional<Replacement> FindReplacement(const StreamDirectory& directory,
                                           const std::string& self, const StreamKey& key) {
  const DirectoryEntry* const own = directory.Find(self, key);
  // Or a ring of clusters could set all copies aside.
  const auto has_returned = [&](const GivenUp& one) {
    return directory.Of(one.cluster).record.is_member();
  };
  if (own == nullptr || (!own->exists && !own->move) ||
      std::ranges::any_of(directory.Of(self).record.given_up, has_returned))
    return std::nullopt;
  for (const auto& [name, cluster] : directory.clusters()) {
    const GivenUp* const given_up = FindGivenUp(cluster.record, self);
    if (given_up == nullptr || !IsComplete(cluster.record) ||
        std::ranges::count(given_up->twins, key) > 0)
      continue;
    for (const DirectoryEntry& rival : RivalsIn(directory, name, *own)) {
      const bool is_same_move = rival.move && own->move && rival.move->id == own->move->id;
      if (rival.exists && !is_same_move && (rival.key == key || HasAnyOf(rival, own->subjects)))
        return Replacement{name, rival.key.name, own->subjects};
    }
  }
  return std::nullopt;
}

void Replacements::OnChanged(const StreamKey& key) {
  const auto config = OwnStream(engine_, key).config;
  config != nullptr && config->replacement ? (void)set_aside_.insert(key)
                                           : (void)set_aside_.erase(key);
}

void Replacements::Advance() {
  constexpr uint64_t kLookMs = 250;
  const std::string& self = engine_.settings.gateway_name;
  const auto waits_for_it = [&](const auto& one) {
    return IsComplete(one.second.record) && FindGivenUp(one.second.record, self) != nullptr;
  };
  if (engine_.timers.now() < looks_at_ || std::ranges::none_of(directory_.clusters(), waits_for_it))
    return;
  looks_at_ = engine_.timers.now() + kLookMs;
  std::vector<OwnChange> changes;
  for (const auto& [key, entry] : directory_.Of(self).entries) {
    std::optional<Replacement> replacement = FindReplacement(directory_, self, key);
    const auto config = replacement ? OwnStream(engine_, key).config : nullptr;
    // A copy that has not arrived has acknowledged nothing, and its move discards it.
    if (config == nullptr || config->replacement || config->Is(MoveStage::kIncoming)) continue;
    StreamConfig after = *config;
    after.move.reset();
    after.placement.reset();
    after.subjects.clear();
    after.replacement = std::move(replacement);
    changes.push_back({key, config, std::move(after)});
  }
  for (OwnChange& change : changes)
    ApplyOwnChange(engine_, std::move(change), [](EngineContext&, const ApiError&) {});
}

void Replacements::Diagnose(std::vector<metrics::Diagnosis>& out) const {
  constexpr size_t kNamedMax = 20;
  size_t count = 0;
  for (const StreamKey& key : set_aside_) {
    const auto config = OwnStream(engine_, key).config;
    if (config == nullptr || !config->replacement || ++count > kNamedMax) continue;
    out.push_back(
        {.kind = "stream_set_aside",
         .text = "Stream " + key.name + " of account " + key.account +
                 " is set aside, because cluster " + config->replacement->cluster +
                 " had given this cluster up and has replaced it with " +
                 config->replacement->stream + ". That lacks what this one acknowledged meanwhile.",
         .fix = "Read or back up its messages, and then delete it, both with the domain " +
                subject::DomainOfCluster(engine_.settings.gateway_name) + ".",
         .account = key.account,
         .stream = key.name});
  }
}

}  // namespace martlet::jetstream
