#include "jetstream/offload/offload_leader.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "jetstream/group_member.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/offload_settings.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"
#include "store/log_stubs.h"

namespace martlet::jetstream {
namespace {

constexpr uint64_t kAgeCheckMs = 30'000;
constexpr uint64_t kDecideMs = 1000;
constexpr uint64_t kGatherObjectMs = 10'000;

}  // namespace

void OffloadLeader::Work() {
  const bool has_ended = steps_.Continue();
  deleter_.Work(has_folder() && manifest_->may_delete());
  check_.Work();
  RemoveReturnedStubs();
  if (has_folder() && !(reader_.error().empty() && check_.Error().empty()))
    manifest_->OnUnreadable();
  reader_.set_may_be_outdated(has_folder() && obstacle_.empty() && manifest_->may_be_outdated());
  if (steps_.is_busy() || (!has_ended && !IsDue(decides_at_ms_))) return;
  if (std::exchange(is_uploading_, false)) manifest_->OnDoubt(uploads_up_to_);
  decides_at_ms_ = now_ms() + kDecideMs;
  obstacle_ = Obstacle();
  obstacle_.empty() ? Decide() : WakeAt(decides_at_ms_);
}

bool OffloadLeader::AwaitsErasure(uint64_t sequence) {
  const OffloadObject* const object = state().Find(sequence);
  const auto covers = [&](const std::string& name) { return IsObjectOf(name, sequence); };
  if ((object == nullptr || !object->has_erased) && !steps_.has_erased() &&
      std::ranges::none_of(state().removals(), covers) && !manifest_->AwaitsSweep(sequence))
    return false;
  decides_at_ms_ = 0;
  if (context_.member != nullptr && !state().is_saved()) context_.member->SaveBy(now_ms());
  return true;
}

// Damage can take the mark of a removal. A message leaves the objects only through a recorded
// removal, so a stub that they lack has come back in that way, and would stop its consumers.
void OffloadLeader::RemoveReturnedStubs() {
  const bool has_list =
      !state().empty() && !state().is_malformed() && !context_.stream->config().is_hidden();
  reader_.set_reports_removed(has_list);
  uint64_t at = reader_.TakeRemoved();
  for (size_t left = kSliceSteps;
       has_list && left > 0 && log().IsStub(at) && context_.stream->Remove(at); --left) {
    at = store::LogStubs(log()).blocks().Next(at);
    if (state().Find(at) != nullptr) break;
  }
}

std::string OffloadLeader::Obstacle() const {
  if (context_.settings.options.offload.url.empty())
    return "this server has no jetstream.offload block";
  if (state().is_malformed()) return "the list of objects cannot be read";
  if (shard_.StoreIdentity() == 0) return "the store's file 'lock' cannot be examined";
  if (context_.member == nullptr)
    return state().is_saved() || context_.stream->storage().SaveOffload()
               ? ""
               : "cannot save the list of objects: " + context_.disk->error();
  const std::string lacking =
      state().empty() ? context_.engine.registry->ServersWithoutBucket(context_.engine) : "";
  return lacking.empty() ? "" : "the block jetstream.offload is missing on " + lacking;
}

void OffloadLeader::Decide() {
  if (state().empty()) return void(TryCreateFolder());
  if (TryFollowRecall() || TryEndRecall() || TryForgetDeleted() || manifest_->TryStep() ||
      !manifest_->may_change() || TryDrop() || TryRecordFirstSequence() || TryRecordRemovals() ||
      TryUseObjectKeys())
    return;
  // They take turns, since either can have a long backlog.
  if (std::exchange(has_rewritten_, false) && TryUpload()) return;
  has_rewritten_ = TryRewrite();
  if (!has_rewritten_) TryUpload();
}

// The list shows that the bucket answers, before the store depends on it.
bool OffloadLeader::TryCreateFolder() {
  if (DueRanges().empty() || !steps_.Begin(record_retry_)) return false;
  manifest_.emplace(context_, steps_, check_);
  const OffloadFolder folder = shard_.NewFolder();
  steps_.List(folder.name, "",
              [this, folder](const OffloadSteps::Names&) { steps_.Record({folder}); });
  return true;
}

// A new key takes a restart, so this comes before the first upload after it. It also returns true
// while it waits.
bool OffloadLeader::TryUseObjectKeys() {
  const store::Cipher* const cipher = context_.disk->cipher();
  OffloadFolder folder = state().folder();
  if (cipher == nullptr || !cipher->has_older_keys() || std::exchange(folder.has_object_keys, true))
    return false;
  if (steps_.Begin(upload_retry_)) steps_.Record({folder});
  return true;
}

bool OffloadLeader::TryForgetDeleted() {
  if (!deleter_.has_finished() || !steps_.Begin(record_retry_)) return false;
  steps_.Record({.folder = state().folder(), .deleted = deleter_.TakeDeleted()});
  return true;
}

void OffloadLeader::Record(OffloadChange change, OffloadSteps::Then then) {
  change.folder.first_sequence = FirstSequence();
  change.deleted = deleter_.TakeDeleted();
  manifest_->Prepare(change);
  steps_.Record(std::move(change), std::move(then));
}

bool OffloadLeader::HasLostPartOf(const OffloadObject& object) const {
  return std::ranges::any_of(
      context_.stream->storage().damage().lost_ranges,
      [&](const auto& lost) { return lost.last >= object.first && lost.first <= object.last; });
}

// What damage has taken was never removed, and an attach can still bring it back. That ends when
// the stream's beginning is removed up into the next object.
bool OffloadLeader::IsKeptForLoss(const OffloadObject& object) const {
  const auto has_loss = [this](const OffloadObject& one) {
    return one.has_lost || HasLostPartOf(one);
  };
  if (!has_loss(object)) return false;
  const OffloadObject* const next = &object == &state().objects().back() ? nullptr : &object + 1;
  return next == nullptr || has_loss(*next) || log().state().first_sequence <= next->first;
}

uint64_t OffloadLeader::FirstSequence() const {
  uint64_t first = log().state().first_sequence;
  for (const OffloadObject& object : state().objects()) {
    if (object.first >= first) break;
    if (IsKeptForLoss(object)) first = object.first;
  }
  return std::max(first, state().folder().first_sequence);
}

bool OffloadLeader::TryFollowRecall() {
  const bool is_wanted = WantsRecall(context_.stream->config());
  const uint64_t recall = state().folder().recall;
  if ((is_wanted ? recall != 0 && recall == recall_ : recall == 0) || !steps_.Begin(record_retry_))
    return false;
  OffloadFolder folder = state().folder();
  folder.recall = recall_ = is_wanted ? shard_.NewId() : 0;
  recall_retry_ = {};
  steps_.Record({folder});
  return true;
}

bool OffloadLeader::TryEndRecall() {
  const uint64_t recall = state().folder().recall;
  // An erasure could not follow the deletion of the whole folder.
  if (recall == 0 || !context_.stream->waiting_answers().empty() || log().offloaded_bytes() > 0 ||
      context_.stream->has_backups() || !IsDue(recall_check_at_ms_) || !steps_.Begin(recall_retry_))
    return false;
  if (context_.member == nullptr || state().objects().empty()) {
    steps_.Record({});
    return true;
  }
  steps_.List(state().folder().name, kRecalledPrefix,
              [this, recall](const OffloadSteps::Names& names) {
                recall_check_at_ms_ = now_ms() + kDecideMs;
                for (const auto& [member, server] : context_.member->AllMembers()) {
                  if (std::ranges::count(names, RecalledName(recall, member)) > 0) continue;
                  awaited_server_ = server;
                  return;
                }
                if (recall == recall_) steps_.Record({});
              });
  return true;
}

// Limits empty the first objects. The others need a look only if the log has new gaps.
bool OffloadLeader::TryDrop() {
  constexpr size_t kDroppedMax = 1024;
  if (context_.stream->has_backups() || !IsDue(record_retry_.not_before_ms)) return false;
  const store::LogBlocks& blocks = store::LogStubs(log()).blocks();
  const uint64_t gaps = context_.stream->storage().inner_removals();
  const bool scans_all = scanned_gaps_ != gaps && IsDue(scans_from_ms_);
  if (scans_all) {
    scanned_gaps_ = gaps;
    scans_from_ms_ = now_ms() + blocks.size();  // so that it takes a fixed share of the time
    to_rewrite_.clear();
    with_removals_.clear();
  }
  OffloadChange change = {state().folder()};
  for (const OffloadObject& object : state().objects()) {
    const uint64_t left = MessagesLeft(blocks, object);
    if ((left > 0 && !scans_all) || change.dropped.size() == kDroppedMax) break;
    if (!object.has_erased && IsKeptForLoss(object)) {
      if (object.has_lost) continue;
      // A later start may not report the loss again.
      change.dropped.push_back(object.id);
      change.added.emplace_back(object).has_lost = true;
      continue;
    }
    if (left > 0) {
      const bool is_sparse =
          2 * left < object.messages &&
          2 * left <= object.last - std::max(object.first, log().state().first_sequence);
      if (is_sparse) to_rewrite_.push_back(object.first);
      if (log().removed() > 0 && left != object.recorded_messages())
        with_removals_.push_back(object.first);
      continue;
    }
    if (scans_all) scanned_gaps_ = UINT64_MAX;
    // A plain stream does not sync the removals of its limits.
    if (context_.member == nullptr && object.last < log().state().first_sequence &&
        HasStubsOf(blocks, object))
      continue;
    change.dropped.push_back(object.id);
  }
  if (change.dropped.empty() || !steps_.Begin(record_retry_)) return false;
  Record(std::move(change));
  return true;
}

// Limits move it all the time, and would be applied again after an attach.
bool OffloadLeader::TryRecordFirstSequence() {
  constexpr uint64_t kWithLimitsMs = 60'000;
  const uint64_t recorded =
      std::max<uint64_t>(state().folder().first_sequence,
                         state().objects().empty() ? UINT64_MAX : state().objects().front().first);
  if (FirstSequence() <= recorded || recorded > state().up_to() || !IsDue(first_sequence_at_ms_) ||
      !steps_.Begin(record_retry_))
    return false;
  const StreamConfig& config = context_.stream->config();
  const bool has_limits = config.max_age_ns > 0 || config.max_messages > 0 || config.max_bytes > 0;
  first_sequence_at_ms_ = now_ms() + (has_limits ? kWithLimitsMs : kDecideMs);
  Record({state().folder()});
  return true;
}

bool OffloadLeader::TryRecordRemovals() {
  constexpr size_t kObjectsMax = 32;
  constexpr uint64_t kMessagesMax = 200'000;
  if (with_removals_.empty() || context_.stream->has_work() || !steps_.Begin(rewrite_retry_))
    return false;
  OffloadChange change = {state().folder()};
  std::vector<std::vector<store::SequenceRange>> left;
  for (uint64_t messages = 0;
       !with_removals_.empty() && left.size() < kObjectsMax && messages < kMessagesMax;
       with_removals_.pop_back()) {
    const OffloadObject* const found = state().Find(with_removals_.back());
    if (found == nullptr) continue;
    OffloadObject& object = change.added.emplace_back(*found);
    const store::LogBlocks& blocks = store::LogStubs(log()).blocks();
    change.dropped.push_back(object.id);
    left.push_back(RangesLeft(blocks, object));
    object.removals_id = NewFileId();
    messages += object.left = MessagesLeft(blocks, object);
    context_.steps += object.left / 64;
  }
  const uint64_t scanned = std::exchange(scanned_gaps_, UINT64_MAX);  // in case it fails
  is_uploading_ = true;
  steps_.Call(
      [change, left = std::move(left)](bucket::Bucket& bucket) {
        absl::Status status;
        for (size_t at = 0; at < left.size() && status.ok(); ++at) {
          const OffloadObject& object = change.added[at];
          const std::string text = SealRemovals(change.folder.key, object, left[at]).value_or("?");
          status = bucket.PutVerified(change.folder.name + "/" + RemovalsName(object), {&text, 1});
        }
        return status;
      },
      [this, change, scanned] {
        Record(change, [this, scanned] {
          is_uploading_ = false;
          scanned_gaps_ = scanned;
        });
      });
  return true;
}

bool OffloadLeader::TryRewrite() {
  std::erase_if(to_rewrite_, [this](uint64_t first) { return state().Find(first) == nullptr; });
  if (state().has_erased() && rewrite_retry_.error.empty()) {
    // They go first, because a client may wait.
    for (const OffloadObject& object : state().objects()) {
      if (!object.has_erased) continue;
      std::erase(to_rewrite_, object.first);
      to_rewrite_.insert(to_rewrite_.begin(), object.first);
    }
  }
  if (to_rewrite_.empty()) rewrite_retry_ = {};
  if (to_rewrite_.empty() || context_.stream->has_backups() || context_.stream->has_work() ||
      !steps_.Begin(rewrite_retry_))
    return false;
  // If it fails, another one is next.
  std::ranges::rotate(to_rewrite_, to_rewrite_.begin() + 1);
  const OffloadObject old = *state().Find(to_rewrite_.back());
  is_uploading_ = true;
  uploads_up_to_ = old.last;
  steps_.Upload({{old.first, old.last}}, [this, old](std::vector<OffloadObject> objects) {
    // It may need a message that was removed meanwhile.
    if (context_.stream->has_backups()) return;
    Record({state().folder(), {old.id}, std::move(objects)}, [this] {
      is_uploading_ = false;
      to_rewrite_.pop_back();
      // Messages may have been removed meanwhile.
      if (to_rewrite_.empty()) scanned_gaps_ = UINT64_MAX;
    });
  });
  return true;
}

std::vector<UploadRange> OffloadLeader::DueRanges() {
  const int64_t after_ns = OffloadAfterNs(context_.stream->config());
  if (after_ns == 0 || state().folder().recall != 0 || log().torn_behind()) return {};
  auto limits = UploadLimits::Of(context_.settings.block_bytes,
                                 is_store_tight() ? 0 : state().objects().size(),
                                 shard_.UploadBytes(), ShardOffload::kUploadsMax);
  // A busy stream fills its objects, because each costs requests and syncs.
  if (!is_store_tight() && After(log().state().last_time_ns, kSecondNs) > context_.now() &&
      now_ms() < gathers_until_ms_) {
    limits.least_bytes = limits.most_bytes - context_.settings.block_bytes / 2;
    WakeAt(now_ms() + kDecideMs);
  }
  const store::LogBlocks& blocks = store::LogStubs(log()).blocks();
  const uint64_t early_below = !blocks.empty() && is_room_short() ? blocks.back().first : 0;
  return PlanUploads(blocks, state().up_to(), limits, [&](uint64_t sequence) {
    if (sequence < early_below) return true;
    store::StoredMessage last;
    if (!log().ReadHead(sequence, last)) return true;  // the upload tells what is wrong
    const int64_t wait_ms = After(After(last.time_ns, after_ns), -context_.now()) / kMillisecondNs;
    if (wait_ms > 0) WakeAt(now_ms() + std::min(static_cast<uint64_t>(wait_ms), kAgeCheckMs));
    return wait_ms <= 0;
  });
}

bool OffloadLeader::TryUpload() {
  std::vector<UploadRange> ranges = DueRanges();
  if (ranges.empty()) upload_retry_ = {};
  if (ranges.empty() || !steps_.Begin(upload_retry_)) return false;
  is_uploading_ = true;
  uploads_up_to_ = ranges.back().last;
  gathers_until_ms_ = now_ms() + kGatherObjectMs;
  steps_.Upload(std::move(ranges), [this](std::vector<OffloadObject> objects) {
    if (log().removed() > 0) scanned_gaps_ = UINT64_MAX;
    Record({state().folder(), {}, std::move(objects)}, [this] { is_uploading_ = false; });
  });
  return true;
}

std::string OffloadLeader::Error() const {
  const std::string of_folder = has_folder() ? manifest_->Error() : "";
  for (const std::string* const error :
       {&obstacle_, &record_retry_.error, &of_folder, &upload_retry_.error, &recall_retry_.error}) {
    if (!error->empty()) return *error;
  }
  return steps_.is_overdue() ? "the bucket does not answer" : check_.Error();
}

std::string OffloadLeader::CleanupError() const {
  if (!rewrite_retry_.error.empty())
    return "cannot take removed messages out of an object: " + rewrite_retry_.error;
  if (state().empty()) return {};
  const std::string error = manifest_->CleanupError();
  return error.empty() ? deleter_.error() : error;
}

}  // namespace martlet::jetstream
