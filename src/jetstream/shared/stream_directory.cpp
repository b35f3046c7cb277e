#include "jetstream/shared/stream_directory.h"

#include <algorithm>
#include <set>

#include "base/hash.h"

namespace martlet::jetstream {
namespace {

void IndexEntry(const DirectoryEntry& entry, bool adds, StreamDirectory::OfCluster& cluster) {
  StreamDirectory::OfAccount& account = cluster.accounts[entry.key.account];
  std::set<std::string_view> subjects(entry.subjects.begin(), entry.subjects.end());
  subjects.insert(entry.claimed_subjects.begin(), entry.claimed_subjects.end());
  for (const std::string_view subject : subjects)
    adds ? account.by_subject.Add(subject, &entry) : account.by_subject.Remove(subject, &entry);
  for (size_t* const total : {&account.bytes, &cluster.bytes})
    *total = adds ? *total + entry.bytes() : *total - entry.bytes();
  cluster.digest ^= DigestOf(&entry);
  const uint64_t sign = adds ? 1 : UINT64_MAX;
  if (entry.move) {
    account.moves += sign;
  } else if (entry.exists) {
    const StreamFacts facts = entry.facts.value_or(StreamFacts());
    StreamDirectory::OfTier& tier = account.tiers[TierOf(facts.replicas)];
    tier.streams += sign;
    (facts.is_in_memory ? tier.reserved_memory : tier.reserved_store) +=
        sign * static_cast<uint64_t>(std::max<int64_t>(facts.max_bytes, 0));
  }
  if (account.bytes == 0) cluster.accounts.erase(entry.key.account);
}

}  // namespace

size_t DirectoryEntry::bytes() const {
  constexpr size_t kOverhead = 32;
  size_t sum = kOverhead + key.account.size() + key.name.size() + config.size();
  for (const auto* const list : {&subjects, &claimed_subjects}) {
    for (const std::string& subject : *list) sum += kOverhead + subject.size();
  }
  for (size_t i = 0; facts && i < facts->origins.size(); ++i)
    sum += kOverhead + facts->origins[i].name.size() + facts->origins[i].filter.size();
  return sum;
}

bool HasAnyOf(const DirectoryEntry& entry, const std::vector<std::string>& subjects) {
  subject::FilterTree<bool> own;
  for (const std::string& subject : entry.subjects) own.Add(subject, true);
  return std::ranges::any_of(subjects, [&](const std::string& one) {
    return !own.ForEachOverlapping(one, [](bool) { return false; });
  });
}

uint64_t HashOfKey(const StreamKey& key) {
  return base::HashBytes(key.name, base::HashBytes(key.account, 0));
}

uint64_t DigestOf(const DirectoryEntry* entry) {
  if (entry == nullptr || entry->is_removed()) return 0;
  return base::HashBytes(std::to_string(entry->version), HashOfKey(entry->key));
}

const StreamDirectory::OfCluster& StreamDirectory::Of(const std::string& cluster) const {
  static const OfCluster kNone;
  const auto found = clusters_.find(cluster);
  return found == clusters_.end() ? kNone : found->second;
}

const DirectoryEntry* StreamDirectory::Find(const std::string& cluster,
                                            const StreamKey& key) const {
  const auto& entries = Of(cluster).entries;
  const auto found = entries.find(key);
  return found == entries.end() ? nullptr : &found->second;
}

std::vector<std::string> StreamDirectory::Owners(const StreamKey& key) const {
  std::vector<const DirectoryEntry*> entries;
  for (const auto& [name, cluster] : clusters_) {
    const auto found = cluster.entries.find(key);
    if (found != cluster.entries.end() && found->second.exists) entries.push_back(&found->second);
  }
  return OwnersAmong(entries);
}

std::vector<std::string> OwnersAmong(const std::vector<const DirectoryEntry*>& entries) {
  std::vector<std::string> owners;
  for (const DirectoryEntry* const entry : entries) {
    const auto succeeds_it = [&](const DirectoryEntry* other) {
      return entry->move && entry->move->stage == MoveStage::kCopying &&
             entry->move->cluster == other->cluster;
    };
    if (std::ranges::none_of(entries, succeeds_it)) owners.push_back(entry->cluster);
  }
  return owners;
}

std::vector<std::string> StreamDirectory::Names(const std::string& cluster,
                                                const std::string& account,
                                                const std::string& filter) const {
  const OfCluster& all = Of(cluster);
  std::set<std::string> names;
  const auto add = [&](const DirectoryEntry* entry) {
    if (entry->exists || entry->move) names.insert(entry->key.name);
    return true;
  };
  if (filter.empty()) {
    for (auto at = all.entries.lower_bound({account, {}});
         at != all.entries.end() && at->first.account == account; ++at)
      add(&at->second);
  } else if (const auto found = all.accounts.find(account); found != all.accounts.end()) {
    found->second.by_subject.ForEachOverlapping(filter, add);
  }
  return {names.begin(), names.end()};
}

std::vector<DirectoryEntry> StreamDirectory::Conflicts(
    const std::string& asker, const StreamKey& key,
    const std::vector<std::string>& subjects) const {
  std::vector<DirectoryEntry> conflicts;
  for (const auto& [name, cluster] : clusters_) {
    const auto account = cluster.accounts.find(key.account);
    if (name == asker || account == cluster.accounts.end()) continue;
    const DirectoryEntry* latest = nullptr;
    for (const std::string& subject : subjects) {
      account->second.by_subject.ForEachOverlapping(subject, [&](const DirectoryEntry* one) {
        if (one->key != key && (latest == nullptr || one->version > latest->version)) latest = one;
        return true;
      });
    }
    for (const DirectoryEntry* const one : {Find(name, key), latest}) {
      if (one != nullptr) conflicts.push_back(*one);
    }
  }
  return conflicts;
}

bool StreamDirectory::HasRoom(const std::string& cluster, const std::string& account,
                              size_t bytes) const {
  const OfCluster& all = Of(cluster);
  const auto found = all.accounts.find(account);
  return all.bytes + bytes <= kClusterBytesMax &&
         (found == all.accounts.end() ? 0 : found->second.bytes) + bytes <= kAccountBytesMax;
}

void StreamDirectory::Apply(const DirectoryChange& change) {
  if (change.replaces_all) clusters_.clear();
  for (const ClusterRecord& record : change.clusters) clusters_[record.name].record = record;
  for (const DirectoryEntry& entry : change.entries) {
    OfCluster& cluster = clusters_[entry.cluster];
    if (const auto old = cluster.entries.find(entry.key); old != cluster.entries.end()) {
      IndexEntry(old->second, false, cluster);
      cluster.entries.erase(old);
    }
    if (!entry.is_removed()) IndexEntry(cluster.entries[entry.key] = entry, true, cluster);
  }
}

DirectoryChange StreamDirectory::Whole() const {
  DirectoryChange whole = {.replaces_all = true};
  for (const auto& [name, cluster] : clusters_) {
    whole.clusters.push_back(cluster.record);
    for (const auto& [key, entry] : cluster.entries) whole.entries.push_back(entry);
  }
  return whole;
}

}  // namespace martlet::jetstream
