// What the meta group agrees on: the servers, and which of them keep each stream. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/value_members.h"
#include "jetstream/consumer/consumer_config.h"
#include "jetstream/shared/cluster_catalogs.h"
#include "jetstream/shared/stream_directory.h"
#include "jetstream/stream/offline_streams.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream_catalog.h"
#include "jetstream/stream_key.h"
#include "jetstream/totals.h"
#include "raft/types.h"

namespace martlet::jetstream {

using raft::GroupId;
using raft::MemberId;
using raft::ServerId;

struct ServerRecord {
  using IsObject = void;
  MemberId member = 0;  // in the meta group
  uint64_t run = 0;     // random for each start
  std::string name;
  std::vector<std::string> tags;
  int64_t max_memory_bytes = 0;
  int64_t max_store_bytes = 0;
  bool evacuates = false;        // it is removed when it has no replica any more
  int64_t removed_ns = 0;        // the record stays for a while, to keep the server out
  bool has_queues = false;       // like the last three, true from 0.4.0 on
  uint64_t joined_revision = 0;  // when its store last became a member
  bool has_offload = false;      // it has a bucket
  // 0.4.0 still asks for these.
  bool has_object_keys = false;
  bool has_manifests = false;
  bool has_move_marks = false;

  ServerId id() const { return raft::ServerOf(member); }
  /// In any letter case.
  bool HasTag(const std::string& tag) const;
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("member", self.member);
    field("run", self.run);
    field("name", self.name);
    field("tags", self.tags);
    field("max_memory", self.max_memory_bytes);
    field("max_store", self.max_store_bytes);
    field("evacuates", self.evacuates);
    field("removed", self.removed_ns);
    field("has_queues", self.has_queues);
    field.Optional("joined", self.joined_revision);
    field.Optional("has_offload", self.has_offload);
    field.Optional("has_object_keys", self.has_object_keys);
    field.Optional("has_manifests", self.has_manifests);
    field.Optional("has_move_marks", self.has_move_marks);
  }
  friend bool operator==(const ServerRecord&, const ServerRecord&) = default;
};

struct Peer {
  using IsObject = void;
  MemberId member = 0;
  uint64_t run = 0;      // of its server; a member in memory exists only in that run
  bool started = false;  // so a server that finds no files has lost them

  ServerId server() const { return raft::ServerOf(member); }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("member", self.member);
    field("run", self.run);
    field("started", self.started);
  }
  friend bool operator==(const Peer&, const Peer&) = default;
};

/// A mirror or source that no longer copies a stream.
struct FormerFollower {
  using IsObject = void;
  /// No stream has this name. See Assignment::redeclared_ns().
  static constexpr std::string_view kRedeclared = "*redeclared";

  std::string name;
  int64_t ended_ns = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field("ended", self.ended_ns);
  }
  friend bool operator==(const FormerFollower&, const FormerFollower&) = default;
};

/// A stream, and the members that its group is to have. The leader of that group gets there step by
/// step, and reports what it has reached.
struct Assignment {
  using IsObject = void;
  DECLARE_VALUE_MEMBERS(Assignment);

  StreamKey key;
  int64_t created_ns = 0;  // tells it from an earlier stream of the name
  StreamConfig config;
  uint64_t config_version = 1;
  GroupId group = 0;             // another one after a rescue
  std::vector<MemberId> first;   // the members that the group begins with, sorted
  bool seeded = false;           // the only first member brings the messages
  std::vector<Peer> peers;       // the first one should lead
  std::vector<Peer> leaving;     // they keep their replicas until the group has removed them
  std::vector<MemberId> voters;  // as last reported
  uint64_t members_made = 0;
  uint64_t revision = 0;   // of the meta state, when this was last changed
  int64_t changed_ns = 0;  // by the last request
  // Before the move that is under way, so that it can be cancelled.
  std::vector<ServerId> former = {};
  std::optional<Placement> former_placement = {};
  // Of a stream in memory, which gets them again when it begins empty.
  std::vector<ConsumerConfig> durables = {};
  // The last few stores whose replicas were given up. If one returns, its copy is kept.
  std::vector<ServerId> replaced_stores = {};
  // Its seed acknowledges no publish until a majority of the peers vote.
  bool awaits_copies = false;
  // The latest ones, whose consumers its leader deletes if it still has them.
  std::vector<FormerFollower> former_followers = {};

  bool in_memory() const { return config.storage == Storage::kMemory; }
  /// When it began again without its messages, or 0. Clients see this as its creation, so that
  /// sources begin again too. It is among `former_followers`, because 0.2.0 would drop a new field:
  /// servers would then differ for good, and each change of leader would restart the sources.
  int64_t redeclared_ns() const;
  void SetRedeclared(int64_t now_ns);
  int64_t declared_ns() const { return redeclared_ns() != 0 ? redeclared_ns() : created_ns; }
  /// Among peers and leaving; null: it has no replica.
  const Peer* On(ServerId server) const;
  std::vector<ServerId> Servers() const;
  /// The members of `peers`, sorted.
  std::vector<MemberId> Wanted() const;
  /// The voters that have not lost their state.
  std::vector<MemberId> Survivors() const;
  bool has_lost_quorum() const { return 2 * Survivors().size() <= voters.size(); }
  /// It has lost its quorum for good, and goes on without an operator.
  bool is_stranded() const;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("created", self.created_ns);
    field("config", self.config);
    field("config_version", self.config_version);
    field("group", self.group);
    field("first", self.first);
    field("seeded", self.seeded);
    field("peers", self.peers);
    field("leaving", self.leaving);
    field("voters", self.voters);
    field("members_made", self.members_made);
    field("revision", self.revision);
    field("changed", self.changed_ns);
    field("former", self.former);
    field.Optional("former_placement", self.former_placement);
    field("durables", self.durables);
    field("replaced_stores", self.replaced_stores);
    field("awaits_copies", self.awaits_copies);
    field("former_followers", self.former_followers);
  }
  friend bool operator==(const Assignment&, const Assignment&) = default;
};

/// For a long list of Assignment::durables. It leaves the revision alone, because 0.2.0 skips it.
struct DurableChange {
  using IsObject = void;
  StreamKey key;
  std::vector<ConsumerConfig> put = {};
  std::vector<std::string> removed = {};

  bool empty() const { return put.empty() && removed.empty(); }
  /// They are in the order of their names.
  void ApplyTo(std::vector<ConsumerConfig>& durables) const;
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("put", self.put);
    field("removed", self.removed);
  }
  friend bool operator==(const DurableChange&, const DurableChange&) = default;
};

/// An entry of the meta group. It holds results, so applying it decides nothing. The whole state is
/// the change that leads to it from an empty one.
struct MetaChange {
  using IsObject = void;
  uint64_t revision = 0;
  std::vector<ServerRecord> servers = {};
  std::vector<ServerId> removed_servers = {};
  std::vector<Assignment> streams = {};
  std::vector<StreamKey> removed_streams = {};
  std::vector<DurableChange> durables = {};
  std::optional<DirectoryChange> directory = {};
  std::optional<std::string> requests = {};  // see RequestRecord

  bool empty() const {
    return servers.empty() && removed_servers.empty() && streams.empty() &&
           removed_streams.empty() && durables.empty() && !directory;
  }
  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("revision", self.revision);
    field("servers", self.servers);
    field("removed_servers", self.removed_servers);
    field("streams", self.streams);
    field("removed_streams", self.removed_streams);
    field.Optional("durables", self.durables);
    field.Optional("directory", self.directory);
    field.Optional("requests", self.requests);
  }
};

class MetaState;

/// A MetaChange whose assignments the states of all stream shards share.
struct MetaDelta {
  MetaDelta() = default;
  MetaDelta(MetaChange change, const MetaState& before);

  uint64_t revision = 0;
  std::vector<ServerRecord> servers;
  std::vector<ServerId> removed_servers;
  std::vector<std::shared_ptr<const Assignment>> streams;
  std::vector<StreamKey> removed_streams;
  std::optional<DirectoryChange> directory;
};

/// Tells the groups of streams from meta groups.
inline constexpr GroupId kStreamGroupBit = GroupId{1} << 63U;

/// What is assigned to one server.
struct ServerLoad {
  int64_t streams = 0;
  int64_t replicated = 0;
  int64_t first_peer = 0;
  int64_t reserved_memory = 0;
  int64_t reserved_store = 0;
};

class MetaState {
 public:
  /// An assignment never changes, so it may be held while a fiber waits.
  using Streams = std::map<StreamKey, std::shared_ptr<const Assignment>>;

  uint64_t revision() const { return revision_; }
  const std::map<ServerId, ServerRecord>& servers() const { return servers_; }
  const Streams& streams() const { return streams_; }
  /// Of the supercluster. A copy on another shard has none.
  const StreamDirectory& directory() const { return directory_; }
  /// Null if there is none, here and in the next three.
  std::shared_ptr<const Assignment> Find(const StreamKey& key) const;
  const ServerRecord* FindServer(ServerId id) const;
  /// By its name or its PeerId(). A removed one comes last.
  const ServerRecord* FindServer(std::string_view name) const;
  std::string NameOf(ServerId id) const;
  ServerLoad LoadOf(ServerId id) const;
  /// See Assignment::is_stranded().
  const std::set<StreamKey>& stranded() const { return stranded_; }
  /// Streams with fewer peers than replicas.
  const std::set<StreamKey>& incomplete() const { return incomplete_; }
  /// The names, subjects and reservations of the whole cluster.
  StreamCatalog& CatalogOf(const std::string& account);

  const std::shared_ptr<ClusterCatalogs>& catalogs() const { return catalogs_; }
  /// For a copy on another shard. The original keeps them, so they may be ahead of the copy.
  void UseCatalogs(std::shared_ptr<ClusterCatalogs> catalogs);

  void Apply(MetaChange change) { Apply(MetaDelta(std::move(change), *this)); }
  void Apply(const MetaDelta& delta);
  MetaDelta Snapshot() const;
  MetaChange Whole() const;
  /// The change from this state to another whole one.
  MetaChange Towards(MetaChange whole) const;

 private:
  bool Remove(const StreamKey& key);
  void Count(const Assignment& stream, int64_t sign);

  uint64_t revision_ = 0;
  std::map<ServerId, ServerRecord> servers_;
  Streams streams_;
  StreamDirectory directory_;
  std::map<ServerId, ServerLoad> loads_;
  std::set<StreamKey> stranded_;
  std::set<StreamKey> incomplete_;
  std::shared_ptr<ClusterCatalogs> catalogs_ = std::make_shared<ClusterCatalogs>();
  std::shared_ptr<ClusterCatalogs>
      former_catalogs_;  // a waiting turn may refer to them; null: no copy
};

/// What answers show as `peer`. Source: reference getHash.
std::string PeerId(std::string_view server_name);

}  // namespace martlet::jetstream
