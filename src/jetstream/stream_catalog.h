// The names, subjects and reservations of an account's streams, on all shards.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/settings.h"
#include "jetstream/stream/offline_streams.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/totals.h"
#include "subject/filter_tree.h"

namespace martlet::jetstream {

/// A new configuration is claimed before it is written, and listed when it is stored. So two
/// streams that wait for the disk cannot take the same subjects or room, and others see only what
/// lasts.
///
/// Ownership: the directory's.
/// Thread:    any; but only the turn of a stream changes its entry.
class StreamCatalog {
 public:
  struct Listed {
    std::shared_ptr<const StreamConfig> config;  // null: there is no such stream
    int64_t created_ns = 0;
  };
  struct Limits {
    const AccountLimits& account;
    const JetStreamOptions& server;
    bool is_tiered;  // `account` limits only the streams with as many replicas
    const ElsewhereTotals& elsewhere;
  };

  /// In a cluster a stream reserves its bytes once for each replica.
  enum class Scope : uint8_t { kServer, kCluster };

  StreamCatalog(std::string account, std::mutex& mutex, Totals& server,
                const OfflineStreams& offline, Scope scope = Scope::kServer)
      : account_(std::move(account)),
        mutex_(mutex),
        server_(server),
        offline_(offline),
        scope_(scope) {}

  const Totals& totals() const { return totals_; }
  /// Changes a total of the account and of the server.
  void Add(Totals::Number Totals::*total, int64_t change);
  TierTotals& tier(size_t place) { return tiers_[place]; }
  /// Only that of Account::catalog() is in use.
  ElsewhereTotals& elsewhere() { return elsewhere_; }

  /// Whether this server keeps any stream of the account, also one that is not loaded.
  bool HasStreams() const;
  void CountReplicas(int64_t change) { replicas_ += change; }

  Listed Find(std::string_view name) const;
  /// Also one that is only claimed or held. Null: the name is free.
  std::shared_ptr<const StreamConfig> FindTaken(std::string_view name) const;
  /// Of the streams that have a subject of this filter, in order; of all, if it is empty.
  std::vector<std::string> Names(std::string_view filter) const;
  /// Of the streams that have this one among their sources.
  std::vector<std::string> NamesSourcing(std::string_view origin) const;
  std::vector<std::string> NamesMirroring(const std::string& origin) const;

  /// Whether the limits allow this configuration, in the place of the listed one if there is one.
  ApiError CheckRoom(const StreamConfig& config, const Limits& limits) const;
  /// The same, and whether its subjects are free. If so, it holds both until List() or DropClaim().
  ApiError Claim(const StreamConfig& config, const Limits& limits);
  /// Claims name and subjects without a check, for a stream whose files wait to be loaded.
  void Hold(const std::string& name, const std::vector<std::string>& subjects);
  void DropClaim(const std::string& name);
  void List(const StreamConfig& config, int64_t created_ns);
  void Unlist(const std::string& name);

 private:
  struct Entry {
    Listed listed;
    std::shared_ptr<const StreamConfig> claimed;
  };

  ApiError CheckRoomLocked(const StreamConfig& config, const Limits& limits) const;
  int64_t ReservedBy(const StreamConfig* config) const;
  int64_t ReservedHereBy(const StreamConfig* config) const {
    return config != nullptr && config->offloads() ? 0 : ReservedBy(config);
  }
  bool Overlaps(const StreamConfig& config) const;
  template <class Edit>
  void Change(const std::string& name, Edit edit);
  void Count(const Entry& entry, int64_t sign);

  const std::string account_;
  std::mutex& mutex_;
  Totals& server_;
  const OfflineStreams& offline_;
  const Scope scope_;
  Totals totals_;
  Totals::Number replicas_{0};  // only those that lead have an entry
  std::array<TierTotals, kTiers> tiers_;
  ElsewhereTotals elsewhere_;
  std::map<std::string, Entry, std::less<>> entries_;
  subject::FilterTree<const StreamConfig*> by_subject_;
  std::set<std::pair<std::string, std::string>> mirrors_;  // origin and mirror
};

/// What one stream or replica adds to the totals of its tier, for as long as this lives.
class TierShare {
 public:
  TierShare() = default;
  ~TierShare() { Withdraw(); }
  TierShare(const TierShare&) = delete;
  TierShare& operator=(const TierShare&) = delete;

  /// The share follows the configuration to another tier.
  void Set(StreamCatalog& catalog, const StreamConfig& config, uint64_t bytes, size_t consumers);
  bool is_for(const StreamConfig& config) const { return replicas_ == config.replicas; }
  void Withdraw();

 private:
  TierTotals* tier_ = nullptr;
  int64_t replicas_ = 0;
  int64_t memory_ = 0;
  int64_t store_ = 0;
  int64_t consumers_ = 0;
};

}  // namespace martlet::jetstream
