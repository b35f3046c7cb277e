#include "jetstream/replication/shard_team.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "jetstream/replication/cluster.h"

namespace martlet::jetstream {
namespace {

template <class Element>
void Unite(std::vector<Element>& own, const std::vector<Element>& other) {
  std::vector<Element> both;
  std::ranges::set_union(own, other, std::back_inserter(both));
  own = std::move(both);
}

}  // namespace

void ShardStatus::Add(const ShardStatus& other) {
  is_ready &= other.is_ready;
  hands_over |= other.hands_over;
  is_held |= other.is_held;
  disk_hangs |= other.disk_hangs;
  if (disk_failure.empty()) disk_failure = other.disk_failure;
  has_unregistered |= other.has_unregistered;
  tick_ms = std::max(tick_ms, other.tick_ms);
  Unite(unfit, other.unfit);
  Unite(accounts, other.accounts);
  frames.malformed_frames += other.frames.malformed_frames;
  frames.foreign_frames += other.frames.foreign_frames;
  frames.stale_messages += other.frames.stale_messages;
  frames.unsent_frames += other.frames.unsent_frames;
  kept_requests += other.kept_requests;
}

bool ShardStatus::DiffersUrgently(const ShardStatus& other) const {
  return hands_over != other.hands_over || is_held != other.is_held ||
         disk_hangs != other.disk_hangs || has_unregistered != other.has_unregistered ||
         tick_ms > other.tick_ms || unfit != other.unfit;
}

void ShardTeam::Post(unsigned shard, Call call) const {
  engine_.Post(shard, [call = std::move(call)](EngineContext& engine) {
    if (engine.cluster != nullptr && engine.cluster->is_started()) call(*engine.cluster);
  });
}

bool ShardTeam::IsBehind(unsigned shard) const {
  constexpr size_t kCallsMax = 4096;
  return engine_.directory.WaitingCalls(shard) >= kCallsMax;
}

void ShardTeam::Report(ShardStatus status) const {
  Post(0, [shard = engine_.shard, status = std::move(status)](Cluster& first) {
    first.status().OnShardStatus(shard, status);
  });
}

void ShardTeam::Share(const Call& call) const {
  for (unsigned shard = 1; shard < statuses_.size(); ++shard) {
    if (statuses_[shard]) Post(shard, call);
  }
}

std::optional<ShardStatus> ShardTeam::OnReport(unsigned shard, ShardStatus status) {
  return std::exchange(statuses_[shard], std::move(status));
}

ShardStatus ShardTeam::Sum(ShardStatus own) const {
  for (unsigned shard = 1; shard < statuses_.size(); ++shard) {
    statuses_[shard] ? own.Add(*statuses_[shard]) : own.Add({.has_unregistered = true});
  }
  return own;
}

}  // namespace martlet::jetstream
