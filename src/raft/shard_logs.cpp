#include "raft/shard_logs.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "raft/cache_record.h"
#include "raft/shared_log.h"
#include "raft/tuning.h"
#include "store/store_format.h"

namespace martlet::raft {
namespace {

std::optional<std::set<unsigned>> ListShardLogs(store::Disk& disk) {
  constexpr unsigned kShardsMax = 64;
  const auto names = disk.ReadDirectory(SharedLog::DirectoryOf(0));
  if (!names) return std::nullopt;
  std::set<unsigned> shards;
  for (unsigned shard = 1; shard < kShardsMax; ++shard) {
    const std::string directory = SharedLog::DirectoryOf(shard);
    if (std::ranges::count(*names, directory.substr(directory.find('/') + 1)) > 0)
      shards.insert(shard);
  }
  return shards;
}

// A member is durable in its new log before its old one forgets it, and it does not run in between.
// So after an interruption all logs that have a record of it have the same.
class Distribution {
 public:
  Distribution(store::Disk& disk, unsigned shards) : disk_(disk), shards_(shards) {}

  bool Load(uint64_t seed) {
    std::optional<std::set<unsigned>> present = ListShardLogs(disk_);
    if (!present) return false;
    for (unsigned shard = 0; shard < shards_; ++shard) present->insert(shard);
    base::Random random(seed);
    return std::ranges::all_of(*present, [&](unsigned shard) {
      logs_[shard] = std::make_unique<SharedLog>(disk_, tuning_, random.Next(), shard);
      return logs_[shard]->Load();
    });
  }

  GroupShards Plan(ShardOfGroup shard_of) {
    GroupShards unknown;
    for (const auto& [shard, log] : logs_) {
      for (const SharedLog::MemberPtr& member : log->Members()) {
        std::optional<unsigned> to = shard_of(member->group);
        if (!to) to = unknown.emplace(member->group, shard < shards_ ? shard : 0).first->second;
        if (*to != shard) moves_.push_back({member, shard, *to});
      }
    }
    return unknown;
  }

  void AddDoubts(const CacheRecord& earlier, CacheRecord& record) const {
    for (const auto& [shard, log] : logs_) {
      for (const SharedLog::MemberPtr& member : log->Members()) {
        const EntryRange& entries = member->entries;
        record.doubts[{member->group, member->id}] =
            std::max(earlier.DoubtOf(member->group, member->id),
                     Doubt{entries.TermAt(entries.last()), entries.last() + kHeldEntriesMax});
      }
    }
  }

  bool Perform() { return Copy() && Forget(); }
  bool SyncHeld() {
    return std::ranges::all_of(
        logs_, [](const auto& one) { return one.second->Seal() && one.second->held().Remove(); });
  }

 private:
  struct Move {
    SharedLog::MemberPtr member;
    unsigned from;
    unsigned to;
  };

  bool Copy() {
    std::set<unsigned> targets;
    for (const Move& move : moves_) {
      SharedLog& target = *logs_.at(move.to);
      // Records from an earlier stay of the member would count again as soon as it is listed.
      if (targets.insert(move.to).second && target.has_stale_records() && !target.Compact())
        return false;
      target.Adopt(*move.member);
    }
    // A log that has lost its list may have had the members of any shard.
    const auto has_lost_list = [](const auto& one) { return one.second->has_unknown_members(); };
    const bool is_list_lost = std::ranges::any_of(logs_, has_lost_list);
    for (unsigned shard = 0; is_list_lost && shard < shards_; ++shard) {
      logs_.at(shard)->AssumeUnknownMembers();
      targets.insert(shard);
    }
    return std::ranges::all_of(targets, [&](unsigned shard) { return logs_.at(shard)->Seal(); });
  }

  bool Forget() {
    std::set<unsigned> sources;
    for (const Move& move : moves_) {
      logs_.at(move.from)->Forget(*move.member);
      sources.insert(move.from);
    }
    return std::ranges::all_of(logs_, [&](const auto& one) {
      const auto& [shard, log] = one;
      return shard >= shards_ ? log->Destroy() : !sources.contains(shard) || log->Seal();
    });
  }

  store::Disk& disk_;
  const unsigned shards_;
  const Tuning tuning_;
  std::map<unsigned, std::unique_ptr<SharedLog>> logs_;
  std::vector<Move> moves_;
};

}  // namespace

std::optional<bool> HasShardLogs(store::Disk& disk) {
  const auto shards = ListShardLogs(disk);
  return shards ? std::optional(!shards->empty()) : std::nullopt;
}

bool IsLogMissing(store::Disk& disk) {
  const std::string state = SharedLog::DirectoryOf(0) + "/state";
  return disk.IsMissing(state + ".a") && disk.IsMissing(state + ".b");
}

bool MarkLogLost(store::Disk& disk, uint64_t seed) {
  const Tuning tuning;
  SharedLog log(disk, tuning, seed);
  if (!log.Load()) return false;
  log.AssumeUnknownMembers();
  return log.Seal();
}

bool NoticeLostCache(store::Disk& disk, uint64_t seed) {
  const std::optional<CacheRecord> found = CacheRecord::Load(disk);
  if (!found || !found->IsCacheLost(disk.CacheIdentity())) return found.has_value();
  Distribution distribution(disk, 1);
  if (!distribution.Load(seed)) return false;
  // A clean stop removes what is left of the held entries.
  CacheRecord record = {.holds = true, .cache = disk.CacheIdentity()};
  distribution.AddDoubts(*found, record);
  return record.Save(disk);
}

std::optional<GroupShards> DistributeLogs(store::Disk& disk, unsigned shards, ShardOfGroup shard_of,
                                          uint64_t seed) {
  Distribution distribution(disk, shards);
  if (!distribution.Load(seed)) return std::nullopt;
  GroupShards unknown = distribution.Plan(shard_of);
  return distribution.Perform() ? std::optional(std::move(unknown)) : std::nullopt;
}

bool EndHolding(store::Disk& disk, uint64_t seed) {
  if (!NoticeLostCache(disk, seed)) return false;
  std::optional<CacheRecord> record = CacheRecord::Load(disk);
  if (!record || !std::exchange(record->holds, false)) return record.has_value();
  Distribution distribution(disk, 1);
  return distribution.Load(seed) && distribution.SyncHeld() && store::SetHeldFormat(disk, false) &&
         record->Save(disk);
}

}  // namespace martlet::raft
