#include "jetstream/replication/raft_host.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/simulator_hooks.h"
#include "jetstream/replication/cluster.h"
#include "raft/shard_logs.h"

namespace martlet::jetstream {

namespace {

// The shards divide the server's memory and files.
raft::Tuning TuningFor(unsigned shards, uint64_t memory_limit) {
  raft::Tuning tuning;
  for (uint64_t* const bytes : {&tuning.segment_bytes, &tuning.log_bytes, &tuning.idle_log_bytes})
    *bytes = base::SizeOf(base::Size::kRaftSegment, *bytes);
  tuning.group_kept_bytes = base::SizeOf(base::Size::kKeptEntries, tuning.group_kept_bytes);
  tuning.log_bytes = std::max(tuning.log_bytes / shards, 3 * tuning.segment_bytes);
  tuning.node_kept_bytes = std::max(tuning.node_kept_bytes / shards, 2 * tuning.group_kept_bytes);
  if (memory_limit == 0) return tuning;
  // A start holds the log in memory beside the streams, which may fill most of the limit.
  const uint64_t share = std::max(memory_limit / 16 / shards, uint64_t{4} << 20);
  tuning.log_bytes = std::min(tuning.log_bytes, share);
  tuning.segment_bytes = std::min(tuning.segment_bytes, share / 3);
  tuning.node_kept_bytes = std::min(tuning.node_kept_bytes, 2 * share);
  tuning.group_kept_bytes = std::min(tuning.group_kept_bytes, share);
  return tuning;
}

}  // namespace

void RaftHost::Reset(const Membership& membership) {
  raft::Surroundings& surroundings = *this;
  const unsigned shards = engine_.directory.shards();
  node_.emplace(surroundings, engine_.disk, membership.cluster, membership.server,
                engine_.random.Next(), TuningFor(shards, engine_.host.Memory().limit_bytes()),
                raft::ShardPlace{engine_.shard, shards});
}

void RaftHost::WantSyncSoon() {
  constexpr std::chrono::milliseconds kLongest{10};
  if (sync_timer_.armed()) return;
  const auto interval =
      std::chrono::ceil<std::chrono::milliseconds>(engine_.settings.options.sync_interval);
  const auto delay = engine_.settings.syncs_always() ? kLongest : std::min(interval, kLongest);
  engine_.timers.Arm(sync_timer_, static_cast<uint64_t>(delay.count()));
}

void RaftHost::Work() {
  if (holder_.busy() == 0 && node_->has_held_writes()) {
    holder_.Start(this, [this] {
      node_->WriteHeld();
      written_.WakeAll();
    });
  }
  if (std::exchange(wants_flush_, false)) node_->Flush();
  if (preparer_.busy() == 0 && !engine_.closes && node_->WantsPreparation()) {
    preparer_.Start(this, [this] {
      node_->Prepare();
      written_.WakeAll();
    });
  }
  node_->AllowOverlap(pace_.IsAllowed());
  if (writer_.busy() == 0 ? !wants_write_ : !node_->MayOverlap() || !pace_.Claim()) return;
  wants_write_ = false;
  pace_.OnWrite();
  writer_.Start(this, [this] {
    node_->Write();
    ReportFailure();
    written_.WakeAll();
    WantFlush();
  });
}

void RaftHost::ReportFailure() {
  const std::string& failure = node_->disk_failure();
  if (std::exchange(has_failed_, !failure.empty()) == !failure.empty()) return;
  if (!has_failed_)
    return engine_.host.Report(base::LogLevel::kInfo, "JetStream can write its Raft log again");
  engine_.host.Report(
      base::LogLevel::kError,
      "JetStream cannot write its Raft log and tries again every second: " + failure);
}

void RaftHost::WantFlush() {
  wants_flush_ = true;
  engine_.host.WantWork();
}

void RaftHost::Close() {
  while (writer_.has_ready() || holder_.has_ready() || preparer_.has_ready()) ResumeWrite();
}

void RaftHost::CloseLog() {
  while (node_->is_writing() || holder_.busy() + preparer_.busy() > 0) written_.Wait();
  if (cluster_.is_started()) node_->SealLog();
  if (!engine_.directory.NoteLogClosed() || raft::EndHolding(*engine_.disk, engine_.random.Next()))
    return;
  engine_.host.Report(base::LogLevel::kWarning,
                      "JetStream cannot close its Raft logs: " + engine_.disk->error());
}

void RaftHost::OnNote(ServerId from, std::string_view bytes) {
  cluster_.notes().OnNote(from, bytes);
}

void RaftHost::Relay(unsigned shard, raft::RelayBatch&& batch) {
  if (cluster_.team().IsBehind(shard)) {
    // Nobody repeats what ends the rest of a group.
    std::erase_if(batch.messages, [](const raft::Message& one) {
      return one.plain.kind != raft::MessageKind::kWake;
    });
    std::erase_if(batch.servers, [](const auto& news) { return !news.wakes_groups; });
    batch.notes.clear();
    if (batch.groups.empty() && batch.messages.empty() && batch.servers.empty()) return;
  }
  cluster_.team().Post(shard, [batch = std::move(batch)](Cluster& other) mutable {
    other.node().OnRelay(std::move(batch));
  });
}

}  // namespace martlet::jetstream
