#include "jetstream/offload/offload_part.h"

#include <algorithm>
#include <utility>

#include "jetstream/group_member.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

void OffloadRetry::Fail(std::string why, uint64_t now_ms) {
  constexpr uint64_t kFirstMs = 500;
  constexpr uint64_t kLongestMs = 8000;
  error = why.empty() ? "a file cannot be read" : std::move(why);
  pause_ms = std::clamp(2 * pause_ms, kFirstMs, kLongestMs);
  not_before_ms = now_ms + pause_ms;
}

bool OffloadPart::has_log() const {
  if (context_.member != nullptr)
    return context_.member->has_files() && context_.member->is_loaded();
  return context_.stream != nullptr && context_.stream->storage().files() != nullptr;
}

const std::shared_ptr<store::MessageLog>& OffloadPart::shared_log() const {
  return context_.member != nullptr ? context_.member->log()
                                    : context_.stream->storage().shared_log();
}

OffloadState& OffloadPart::state() const {
  return context_.member != nullptr ? context_.member->offload()
                                    : context_.stream->storage().offload();
}

void OffloadPart::WakeAt(uint64_t time_ms) {
  if (time_ms == UINT64_MAX || (timer_.armed() && wakes_at_ms_ <= time_ms)) return;
  wakes_at_ms_ = time_ms;
  context_.timers.Arm(timer_, time_ms - std::min(time_ms, now_ms()));
}

bool OffloadPart::IsDue(uint64_t time_ms) {
  if (now_ms() < time_ms) WakeAt(time_ms);
  return now_ms() >= time_ms;
}

size_t OffloadPart::SliceBytes() {
  const store::LogState& totals = log().state();
  const size_t block_bytes = context_.settings.block_bytes;
  const uint64_t added = std::min<uint64_t>(
      totals.last_sequence - std::exchange(sliced_at_, totals.last_sequence), block_bytes);
  const size_t bytes =
      block_bytes / 16 + std::min(2 * added * (totals.bytes / (totals.messages + 1)), block_bytes);
  context_.steps += StepsFor(bytes);
  return bytes;
}

bool OffloadPart::is_store_tight() const {
  return context_.engine.directory.totals().local_store() >
             context_.settings.options.max_store_bytes / 2 ||
         is_room_short();
}

bool OffloadPart::is_room_short() const { return context_.offload->Room(0) != RoomLevel::kEnough; }

void OffloadPart::ContinueSoon() { is_store_tight() ? context_.WantWork() : WakeAt(now_ms() + 1); }

uint64_t OffloadPart::NewFileId() const { return shard_.NewFileId(state()); }

bool OffloadPart::SyncPlainLog() {
  StreamStorage& storage = context_.stream->storage();
  storage.WantSync();
  context_.commits->Commit();
  return !storage.failed();
}

}  // namespace martlet::jetstream
