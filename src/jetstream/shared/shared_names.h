// What the other stream shards need of the supercluster's directory.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/shared/stream_directory.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream_key.h"

namespace martlet::jetstream {

/// The other clusters have agreed to a name and its subjects. They stay claimed while this lives.
struct NameClaim {
  std::vector<std::string> subjects;
  Placement placement;
  std::string cluster;                // that fits it
  std::atomic<bool> is_void = false;  // the leader that has got it has gone
};

/// Thread: any. The first shard writes. A published message takes no lock here.
class SharedNames {
 public:
  /// Empty unless exactly one cluster has that stream, and that is another one.
  std::string OwnerOf(const StreamKey& key) const {
    const std::lock_guard lock(mutex_);
    const auto found = owners_.find(key);
    return found == owners_.end() ? std::string() : found->second.cluster;
  }
  /// Of that stream, as far as it is known here. Null: nothing is.
  std::shared_ptr<const StreamConfig> ConfigOf(const StreamKey& key) {
    const std::lock_guard lock(mutex_);
    const auto found = owners_.find(key);
    if (found == owners_.end()) return nullptr;
    Remote& remote = found->second;
    if (remote.config == nullptr && remote.facts)
      remote.config =
          std::make_shared<StreamConfig>(remote.facts->ToConfig(key.name, remote.subjects));
    return remote.config;
  }
  /// `entry` is that of the owner, or null.
  void SetOwner(const StreamKey& key, const DirectoryEntry* entry) {
    const std::lock_guard lock(mutex_);
    if (entry == nullptr) return (void)owners_.erase(key);
    Remote& remote = owners_[key] = {entry->cluster, entry->facts};
    if (entry->facts && !entry->facts->origins.empty()) remote.subjects = entry->subjects;
  }
  std::vector<StreamKey> Keys() const {
    const std::lock_guard lock(mutex_);
    std::vector<StreamKey> keys;
    keys.reserve(owners_.size());
    for (const auto& [key, cluster] : owners_) keys.push_back(key);
    return keys;
  }

  void Grant(const StreamKey& key, std::shared_ptr<const NameClaim> claim) {
    const std::lock_guard lock(mutex_);
    claims_[key] = std::move(claim);
  }
  /// Null if there is none for these subjects.
  std::shared_ptr<const NameClaim> Take(const StreamKey& key,
                                        const std::vector<std::string>& subjects) {
    const std::lock_guard lock(mutex_);
    const auto found = claims_.find(key);
    if (found == claims_.end() || found->second->subjects != subjects) return nullptr;
    return std::move(claims_.extract(found).mapped());
  }

 private:
  struct Remote {
    std::string cluster;
    std::optional<StreamFacts> facts;
    std::vector<std::string> subjects = {};           // only where they can close a cycle
    std::shared_ptr<const StreamConfig> config = {};  // null until it is needed
  };

  mutable std::mutex mutex_;
  std::map<StreamKey, Remote> owners_;
  std::map<StreamKey, std::shared_ptr<const NameClaim>> claims_;
};

}  // namespace martlet::jetstream
