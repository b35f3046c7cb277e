// How the shared log writes its batches.
#include <algorithm>
#include <optional>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "raft/cache_record.h"
#include "raft/shared_log.h"
#include "store/store_format.h"
#include "store/zeros_ahead.h"

namespace martlet::raft {
namespace {

constexpr size_t kEncodedBytesKept = size_t{8} << 20;
constexpr uint64_t kLogRecordBytesMax = 128;  // without entries; also for the head of a batch

LogRecord NextRecord(const MemberLog& member) {
  SIMULATOR_CHECK(member.commit <= member.entries.last());
  SIMULATOR_CHECK(!member.lost);
  // What a checkpoint covers may be what a drain has to remove.
  return LogRecord::Behind(std::max({member.written, member.entries.base(), member.checkpoint}),
                           member);
}

}  // namespace

// All but appending to the zeros ahead waits until the log is at rest. So does a member with a new
// term, whose entries may replace those in flight.
bool SharedLog::MayOverlap() const {
  if (!allows_overlap_ || !has_overlap_format_ || !is_queue_due() || batches_.empty() ||
      batches_.size() == kBatchesInFlightMax || batches_.front().state != Batch::State::kInFlight ||
      has_failed_ || state_changed_ || wants_segment_ || review_due_ || MayBeginAwaitedDrain())
    return false;
  // An empty segment is used again after a failure, so it must have no batch behind its first.
  if (segments_.back().bytes == 0 || IsSegmentDue() || segments_.front().number < free_below_ ||
      !file_->takes_parallel_writes())
    return false;
  uint64_t bytes = kLogRecordBytesMax;
  for (const MemberPtr& member : queue_) {
    const EntryRange& entries = member->entries;
    bytes += kLogRecordBytesMax +
             entries.Weight(std::max(member->written, entries.base()), entries.last());
    if (!member->listed || member->vital_version > member->durable_version ||
        bytes > store::kOverlapBytesMax)
      return false;
  }
  return batches_.back().end + bytes <= file_bytes_;
}

bool SharedLog::Write() {
  if (!is_writing() && MayBeginAwaitedDrain()) BeginAwaitedDrain();
  if (review_due_) Review();
  ++writers_;
  const bool written = WriteQueued() && (writers_ > 1 || FreeSegments());
  if (--writers_ == 0 && review_due_) Review();
  EndDrainIfDone();
  return written;
}

bool SharedLog::WriteQueued() {
  has_directory_ = has_directory_ || (MakeDirectory() && SaveState());
  if (!has_directory_) return false;
  if (queue_.empty() && !wants_batch_) return true;
  // A disk that is too full for that can still take one batch at a time.
  if (allows_overlap_ && !has_overlap_format_)
    has_overlap_format_ = store::RaiseFormat(disk_, store::Format::kParallelWrites);
  if (batches_.empty() && IsSegmentDue() && !BeginSegment()) return false;
  Batch& batch = TakeQueue();
  // The state names a segment and a member before they have anything to lose.
  const bool is_prepared = batches_.size() > 1 ||
                           ((!state_changed_ || SaveState()) && SaveDoubts(disk_, batch.members) &&
                            WritePayloads(batch.members, batch.records));
  has_failed_ = false;
  batch.state = is_prepared && WriteBatch(batch) ? Batch::State::kDurable : Batch::State::kFailed;
  if (batch.state == Batch::State::kFailed) {
    has_failed_ = true;
    failure_ = disk_.error();
  } else if (has_failed_) {
    disk_.SetError(failure_, 0);
  }
  FinishBatches();
  return !has_failed_;
}

SharedLog::Batch& SharedLog::TakeQueue() {
  CHECK(batches_.size() < kBatchesInFlightMax);
  Batch& batch = batches_.emplace_back(Batch{std::exchange(queue_, {})});
  batch.held_number = held_.OnBatchBegun();
  is_due_ = false;
  std::erase_if(batch.members, [](const MemberPtr& member) { return member->forgotten; });
  for (const MemberPtr& member : batch.members) {
    CHECK(member->queued);  // or it is in the queue twice
    batch.records.push_back(NextRecord(*member));
    batch.versions.push_back(member->version);
    member->written = member->entries.last();
    member->queued = false;
    state_changed_ |= !std::exchange(member->listed, true);
  }
  return batch;
}

// Puts references in the place of the entries that get a file.
bool SharedLog::WritePayloads(const std::vector<MemberPtr>& members,
                              std::vector<LogRecord>& records) {
  if (!writes_payloads_ || has_failed_) return true;
  for (size_t i = 0; i < members.size(); ++i) {
    MemberLog& member = *members[i];
    for (EntryPtr& entry : records[i].entries) {
      std::optional<PayloadFiles::Written> written;
      // One that only moves to a new segment is of no more use to its owner.
      if (entry->index > member.persisted &&
          !payloads_.Write(segments_.back().number, member, *entry, written)) {
        return payloads_.Finish(false);
      }
      if (!written) continue;
      member.payload_files[{entry->index, entry->term}] = std::move(written->file);
      segments_.back().payload_bytes += written->bytes;
      entry = std::move(written->reference);
    }
  }
  return payloads_.Finish(true);
}

bool SharedLog::WriteBatch(Batch& batch) {
  Segment& segment = segments_.back();
  const uint64_t overlap = batch.overlap = batches_.size() - 1;
  const uint64_t offset = overlap == 0 ? segment.bytes : batches_[overlap - 1].end;
  CHECK(offset % store::kPageBytes == 0);
  std::string pages = std::exchange(encoded_, {});
  EncodeBatch(next_batch_ + overlap, batch.records, {secret_, segment.number, offset},
              disk_.cipher(), pages, overlap);
  batch.end = offset + pages.size();
  prepared_.preparer().OnBatch(pages.size(), disk_.SyncMicroseconds());
  // The zeros of one batch could otherwise overwrite another.
  SIMULATOR_CHECK(overlap == 0 || batch.end <= file_bytes_);
  if (batch.end > file_bytes_ && batch.end < tuning_.segment_bytes)
    pages.resize(pages.size() +
                 store::ZerosAhead(pages.size(), batch.end, disk_.SyncMicroseconds()));
  batch.state = Batch::State::kInFlight;
  const bool durable = file_->WriteDurably(offset, pages);
  file_bytes_ = std::max(file_bytes_, offset + pages.size());
  if (pages.capacity() <= kEncodedBytesKept) encoded_ = std::move(pages);
  wants_segment_ |= !durable;
  return durable;
}

void SharedLog::FinishBatches() {
  for (; !batches_.empty() && batches_.front().state == Batch::State::kDurable;
       batches_.pop_front())
    OnDurable(batches_.front());
  if (std::ranges::count(batches_, Batch::State::kInFlight, &Batch::state) > 0) return;
  // What is left has failed, or lies behind a batch that has.
  for (const Batch& batch : batches_) {
    for (size_t i = 0; i < batch.members.size(); ++i) {
      MemberLog& member = *batch.members[i];
      member.written = std::min(member.written, batch.records[i].after);
      member.payload_files.clear();
      Enqueue(batch.members[i]);
    }
  }
  batches_.clear();
}

void SharedLog::OnDurable(const Batch& batch) {
  SIMULATOR_CHECK(batch.end > segments_.back().bytes);
  segments_.back().bytes = batch.end;
  ++next_batch_;
  held_.OnBatchDurable(batch.held_number);
  // With others in flight, an empty batch has not shown that they were whole.
  sealed_ = batch.records.empty() && batch.overlap == 0;
  // The drain has found this segment empty, perhaps after a failed write that has left bytes.
  wants_segment_ |= segments_.back().number < awaited_below_;
  wants_batch_ = wants_segment_;
  may_free_ = true;
  review_due_ |= is_draining() && pressed_ == 0;
  for (size_t i = 0; i < batch.members.size(); ++i) {
    MemberLog& member = *batch.members[i];
    const LogRecord& record = batch.records[i];
    record.NoteIn(member, segments_.back().number);
    CHECK(batch.versions[i] >= member.durable_version);
    member.durable_version = batch.versions[i];
    member.durable_commit = std::max(member.durable_commit, record.commit);
    // Another leader may have replaced these entries during the write.
    if (member.entries.Has(record.last(), record.last_term())) {
      member.persisted = std::max(member.persisted, record.last());
    }
    news_.push_back(member.group);
  }
}

}  // namespace martlet::raft
