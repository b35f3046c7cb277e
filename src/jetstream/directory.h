// What all stream shards know together.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/refusals.h"
#include "jetstream/hung_disks.h"
#include "jetstream/shared/cluster_catalogs.h"
#include "jetstream/shared/log_placement.h"
#include "jetstream/shared/meta_requests.h"
#include "jetstream/shared/shard_agreement.h"
#include "jetstream/shared/shared_names.h"
#include "jetstream/stream/offline_streams.h"
#include "jetstream/stream_catalog.h"
#include "jetstream/totals.h"

namespace martlet::jetstream {

struct EngineContext;

/// The figures for the monitor.
struct Statistics {
  Usage usage;
  size_t accounts = 0;
  size_t streams = 0;
  size_t consumers = 0;
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t requests = 0;
  uint64_t errors = 0;
  size_t offline = 0;
  int disk_error = 0;     // errno, while the disk refuses writes
  std::string meta = {};  // in a cluster: a JSON object about the meta group
  size_t replicated = 0;  // streams
};

/// Says which shard has a stream, keeps the names, subjects and totals of all streams, and carries
/// the calls that one shard makes to another. No shard touches a stream of another one.
///
/// Thread: any. Its locks are never held while waiting, and a published message takes none
///         except during a failover: see session::FailoverHold.
class Directory {
 public:
  static constexpr unsigned kShardsMax = HungDisks::kShardsMax;
  using Call = std::function<void(EngineContext& engine)>;

  explicit Directory(unsigned shards) : shards_(shards), agreement_(shards) {}

  unsigned shards() const { return shards_; }
  /// It follows from the names alone, so shards agree without asking each other. A store opens
  /// with any, but handover::kFormat and the frames between paired nodes depend on it.
  unsigned ShardOf(std::string_view account, std::string_view stream) const;

  /// Valid as long as this.
  StreamCatalog& CatalogOf(const std::string& account);
  /// See StreamCatalog::HasStreams(). It makes no catalog.
  bool HasStreamsOf(const std::string& account);
  Totals& totals() { return totals_; }
  OfflineStreams& offline() { return offline_; }
  base::Refusals& refusals() { return refusals_; }
  Statistics Count() const;
  /// Also those that are offline, or closed with their account.
  bool has_streams() const { return totals_.streams + closed_streams > 0 || offline_.size() > 0; }

  /// Returns true if the shard has no other call waiting, and so must be woken. Callers bound what
  /// waits: each has one call under way, or a fixed number for a request that it has performed.
  bool Post(unsigned shard, Call call);
  std::vector<Call> TakeCalls(unsigned shard);
  size_t WaitingCalls(unsigned shard) const { return of_shard_[shard].waiting; }

  /// The first shard to start fills in the ids of the streams on disk, by shard; others wait for
  /// it.
  using IdsByShard = std::array<std::vector<std::string>, kShardsMax>;
  std::vector<std::string> TakeIds(unsigned shard, const std::function<void(IdsByShard&)>& find);

  /// Returns true for the last shard whose Raft log is closed.
  bool NoteLogClosed() { return ++closed_logs_ == shards_; }
  /// Whether a Raft log may begin a write beside its others: one of all shards in a millisecond.
  bool ClaimParallelWrite(int64_t now_ms) {
    return parallel_write_ms_.exchange(now_ms, std::memory_order_relaxed) != now_ms;
  }
  LogPlacement& log_placement() { return log_placement_; }
  MetaRequests& meta_requests() { return meta_requests_; }
  SharedNames& names() { return names_; }
  ShardAgreement& agreement() { return agreement_; }
  /// All engines have gone after a cancelled upgrade, and new ones will load the streams.
  void BeginRound();
  void set_cluster_catalogs(std::shared_ptr<ClusterCatalogs> catalogs);
  /// See ClusterCatalogs; empty outside a replicated cluster.
  std::string FailoverQueueOf(const std::string& account, std::string_view subject) const;
  void set_meta(std::string meta);
  void set_disk_error(unsigned shard, int error) { of_shard_[shard].disk_error = error; }
  /// For the monitor, once in a turn. Relaxed, because nothing depends on it.
  void set_queued_bytes(unsigned shard, size_t bytes) {
    of_shard_[shard].queued_bytes.store(bytes, std::memory_order_relaxed);
  }
  size_t QueuedBytesExcept(unsigned shard) const;

  HungDisks hung_disks;
  std::atomic<size_t> accounts{0};  // with JetStream
  std::atomic<unsigned> loaded_shards{0};
  std::atomic<int64_t> closed_streams{0};
  std::atomic<bool> told_streams{false};  // the cluster knows that there are some
  // Open ones, of all streams.
  std::atomic<size_t> atomic_batches{0};
  std::atomic<size_t> fast_batches{0};

 private:
  struct alignas(128) OfShard {
    std::atomic<size_t> waiting{0};  // spares each turn the lock
    std::atomic<int> disk_error{0};
    std::atomic<size_t> queued_bytes{0};
    std::mutex mutex;
    std::vector<Call> calls;
  };

  const unsigned shards_;
  Totals totals_;
  OfflineStreams offline_;
  base::Refusals refusals_;
  mutable std::mutex meta_mutex_;
  std::string meta_;
  std::shared_ptr<ClusterCatalogs> cluster_catalogs_;
  std::mutex mutex_;  // for all catalogs, because reservations count for the server as well
  std::map<std::string, StreamCatalog> catalogs_;
  std::array<OfShard, kShardsMax> of_shard_;
  ShardAgreement agreement_;
  std::optional<std::once_flag> ids_found_{std::in_place};
  IdsByShard ids_;
  std::atomic<unsigned> closed_logs_{0};
  std::atomic<int64_t> parallel_write_ms_{0};
  LogPlacement log_placement_;
  MetaRequests meta_requests_;
  SharedNames names_;
};

}  // namespace martlet::jetstream
