// Which cluster of a supercluster has which stream. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/shared/move_state.h"
#include "jetstream/shared/stream_facts.h"
#include "jetstream/stream_key.h"
#include "jetstream/totals.h"
#include "subject/filter_tree.h"

namespace martlet::jetstream {

/// Only its cluster changes it.
struct DirectoryEntry {
  using IsObject = void;
  std::string cluster;
  StreamKey key;
  uint64_t version = 0;  // of its cluster, at its last change
  bool exists = false;
  bool is_confirmed = false;  // a quorum has known no other stream of that name
  bool is_claimed = false;    // a creation, an update or a move is under way
  std::vector<std::string> subjects = {};
  std::vector<std::string> claimed_subjects = {};
  std::optional<MoveState> move = {};
  // Of a stream that is leaving.
  std::string config = {};
  int64_t created_ns = 0;
  /// Of an existing stream, while all clusters are upgraded: one that is not would drop them.
  std::optional<StreamFacts> facts = {};

  bool is_removed() const { return !exists && !is_claimed; }
  /// Whether a stream that its cluster has under this name is the rightful one.
  bool holds_name() const { return exists ? is_confirmed : is_claimed; }
  size_t bytes() const;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("cluster", self.cluster);
    field("key", self.key);
    field("version", self.version);
    field("exists", self.exists);
    field("is_confirmed", self.is_confirmed);
    field("is_claimed", self.is_claimed);
    field("subjects", self.subjects);
    field("claimed_subjects", self.claimed_subjects);
    field.Optional("move", self.move);
    field.Optional("config", self.config);
    field.Optional("created", self.created_ns);
    field.Optional("facts", self.facts);
  }
  friend bool operator==(const DirectoryEntry&, const DirectoryEntry&) = default;
};

/// An operator has given up a cluster. That lasts until it is back, and none of its streams has a
/// name or a subject that is in use here.
struct GivenUp {
  using IsObject = void;
  std::string cluster;
  std::vector<StreamKey> twins = {};  // its streams that were in conflict before, and so may stay

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("cluster", self.cluster);
    field("twins", self.twins);
  }
  friend bool operator==(const GivenUp&, const GivenUp&) = default;
};

struct ClusterRecord {
  using IsObject = void;
  std::string name;
  uint64_t version = 0;           // the highest that it has announced; 0: it takes no part
  uint64_t complete_version = 0;  // up to which all its entries are here
  bool is_forgotten = false;
  std::vector<std::string> voters = {};  // the clusters of which it needs a majority, sorted
  std::vector<std::vector<std::string>> server_tags = {};
  bool is_upgraded = false;  // to 0.4.0 or later; otherwise moves to and from it are refused
  uint64_t servers = 0;      // also those that `server_tags` lacks; 0: unknown
  std::vector<GivenUp> given_up = {};

  bool is_member() const { return version != 0; }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field("version", self.version);
    field("complete_version", self.complete_version);
    field("is_forgotten", self.is_forgotten);
    field("voters", self.voters);
    field("server_tags", self.server_tags);
    field.Optional("is_upgraded", self.is_upgraded);
    field.Optional("servers", self.servers);
    field.Optional("given_up", self.given_up);
  }
  friend bool operator==(const ClusterRecord&, const ClusterRecord&) = default;
};

struct DirectoryChange {
  using IsObject = void;
  bool replaces_all = false;
  std::vector<ClusterRecord> clusters = {};
  std::vector<DirectoryEntry> entries = {};

  bool empty() const { return clusters.empty() && entries.empty(); }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("replaces_all", self.replaces_all);
    field("clusters", self.clusters);
    field("entries", self.entries);
  }
  friend bool operator==(const DirectoryChange&, const DirectoryChange&) = default;
};

/// The clusters of these existing streams of one name, except those that it has left by now.
std::vector<std::string> OwnersAmong(const std::vector<const DirectoryEntry*>& entries);
uint64_t HashOfKey(const StreamKey& key);
/// What it adds to the digest of its cluster; 0 for null.
uint64_t DigestOf(const DirectoryEntry* entry);

/// Whether that existing stream has a subject that overlaps one of these.
bool HasAnyOf(const DirectoryEntry& entry, const std::vector<std::string>& subjects);

/// One cluster's copy, with its own entries.
///
/// Bound: whoever makes a change keeps the three limits.
class StreamDirectory {
 public:
  static constexpr size_t kClustersMax = 256;
  static constexpr size_t kClusterBytesMax = size_t{64} << 20;
  static constexpr size_t kAccountBytesMax = size_t{16} << 20;  // in one cluster

  /// Of the streams with one number of replicas that are not moving. Sums wrap around.
  struct OfTier {
    uint64_t streams = 0;
    uint64_t reserved_memory = 0;  // for one replica of each
    uint64_t reserved_store = 0;
  };
  struct OfAccount {
    size_t bytes = 0;
    size_t moves = 0;
    std::array<OfTier, kTiers> tiers = {};
    subject::FilterTree<const DirectoryEntry*> by_subject;
  };
  struct OfCluster {
    ClusterRecord record;
    std::map<StreamKey, DirectoryEntry> entries;
    std::map<std::string, OfAccount> accounts;
    uint64_t digest = 0;
    size_t bytes = 0;
  };

  const std::map<std::string, OfCluster>& clusters() const { return clusters_; }
  /// An empty one if there is none.
  const OfCluster& Of(const std::string& cluster) const;
  /// Null if there is none.
  const DirectoryEntry* Find(const std::string& cluster, const StreamKey& key) const;
  /// The clusters in which that stream exists.
  std::vector<std::string> Owners(const StreamKey& key) const;
  /// Of its streams with a subject of that filter; of all, if that is empty.
  std::vector<std::string> Names(const std::string& cluster, const std::string& account,
                                 const std::string& filter) const;
  /// Of each cluster but the `asker`: its entry of that name, and the latest other one that has or
  /// claims some of those subjects.
  std::vector<DirectoryEntry> Conflicts(const std::string& asker, const StreamKey& key,
                                        const std::vector<std::string>& subjects) const;
  bool HasRoom(const std::string& cluster, const std::string& account, size_t bytes) const;

  void Apply(const DirectoryChange& change);
  DirectoryChange Whole() const;

 private:
  std::map<std::string, OfCluster> clusters_;
};

}  // namespace martlet::jetstream
