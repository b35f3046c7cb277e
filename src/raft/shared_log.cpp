#include "raft/shared_log.h"

#include <algorithm>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "store/store_format.h"

namespace martlet::raft {
namespace {

// An empty batch then shows that the last real one was whole.
constexpr uint64_t kSealTicks = 10;

// Returns the oldest segment with an entry that the next start needs, or kNever.
uint64_t FirstNeededSegment(const MemberLog& member) {
  for (const MemberLog::Span& span : member.spans) {
    if (span.last > member.checkpoint) return span.segment;
  }
  return kNever;
}

bool CanStartBehind(uint64_t segment, const MemberLog& member) {
  return (member.vote_segment == 0 || member.vote_segment > segment) &&
         std::ranges::all_of(member.spans, [&](const MemberLog::Span& span) {
           return span.segment > segment || span.last <= member.checkpoint;
         });
}

}  // namespace

SharedLog::SharedLog(store::Disk& disk, const Tuning& tuning, uint64_t secret, unsigned shard)
    : disk_(disk),
      tuning_(tuning),
      directory_(DirectoryOf(shard)),
      state_file_(disk, directory_ + "/state"),
      reach_file_(disk, directory_ + "/reached"),
      payloads_(disk, directory_),
      held_(disk, directory_),
      secret_(secret),
      prepared_(disk, PathOf(PreparedSegment::kNumber), tuning.segment_bytes) {}

std::string SharedLog::DirectoryOf(unsigned shard) {
  return shard == 0 ? "raft" : "raft/shard-" + std::to_string(shard);
}

std::string SharedLog::PathOf(uint64_t segment) const {
  return directory_ + "/" + std::to_string(segment) + ".log";
}

SharedLog::MemberPtr& SharedLog::Add(GroupId group, MemberId id) {
  MemberPtr& member = members_[{group, id}];
  member = std::make_shared<MemberLog>(MemberLog{.group = group, .id = id});
  return member;
}

SharedLog::MemberPtr SharedLog::Open(GroupId group, MemberId id, bool has_state) {
  if (const auto found = members_.find({group, id}); found != members_.end()) return found->second;
  const MemberPtr& member = Add(group, id);
  if (members_unknown_ && has_state) member->lost = member->listed = state_changed_ = true;
  return member;
}

void SharedLog::Forget(MemberLog& member) {
  CHECK(!member.open);
  if (std::exchange(member.forgotten, true)) return;
  state_changed_ |= member.listed;
  may_free_ = true;
  members_.erase({member.group, member.id});
}

void SharedLog::ForgetAllBut(const std::vector<GroupId>& groups) {
  const std::set<GroupId> spared(groups.begin(), groups.end());
  std::vector<MemberPtr> gone;
  std::set<GroupId> unopened = spared;
  for (const auto& [key, member] : members_) {
    if (!member->open && !spared.contains(member->group)) gone.push_back(member);
    unopened.erase(member->group);
  }
  for (const MemberPtr& member : gone) Forget(*member);
  // Now every member from before the loss of the list has been opened, or never will be.
  if (members_unknown_ && unopened.empty()) {
    members_unknown_ = false;
    state_changed_ = true;
  }
}

void SharedLog::Queue(const MemberPtr& member, bool may_wait) {
  CHECK(!member->forgotten);  // or the change would never be written
  quiet_ticks_ = 0;
  is_due_ |= !may_wait;
  if (!std::exchange(member->queued, true)) queue_.push_back(member);
}

void SharedLog::Enqueue(const MemberPtr& member) {
  is_due_ = true;
  if (!std::exchange(member->queued, true)) queue_.push_back(member);
}

void SharedLog::WriteHeld() {
  std::vector<GroupId> groups;
  if (!held_.Write(secret_, groups)) SyncNow();
  news_.insert(news_.end(), groups.begin(), groups.end());
  EndDrainIfDone();
}

uint64_t SharedLog::Bytes() const {
  uint64_t bytes = 0;
  for (const Segment& segment : segments_) bytes += segment.size();
  return bytes;
}

void SharedLog::NoteCheckpoint(MemberLog& member) {
  may_free_ = true;
  review_due_ |= Bytes() > tuning_.log_bytes;
  if (!std::exchange(member.pressed, false) || !is_draining()) return;
  ++drain_checkpoints_;
  // A review visits all members, so only the last checkpoint brings one before the next tick.
  pressed_ -= std::min<size_t>(pressed_, 1);
  review_due_ |= pressed_ == 0;
}

void SharedLog::Tick() {
  ++ticks_;
  ++quiet_ticks_;
  is_due_ |= !queue_.empty();
  held_.Tick();
  prepared_.preparer().Decay();
  if (!is_writing() && quiet_ticks_ >= kSealTicks) {
    wants_batch_ |= !sealed_;
    std::string().swap(encoded_);
    payloads_.FreeBuffers();
  }
  TickDrain();
  review_due_ |= std::exchange(may_free_, false) && segments_.size() > 1;
  if (review_due_ && !is_writing()) Review();
}

bool SharedLog::has_writes() const {
  return is_queue_due() || state_changed_ || wants_batch_ || MayBeginAwaitedDrain() ||
         (is_draining() && review_due_) ||
         (!segments_.empty() && segments_.front().number < free_below_);
}

bool SharedLog::MakeDirectory() {
  const std::string first = DirectoryOf(0);
  if (!disk_.MakeDirectory(first) || !disk_.SyncDirectory(".")) return false;
  return directory_ == first || (store::RaiseFormat(disk_, store::Format::kRaftFiles) &&
                                 disk_.MakeDirectory(directory_) && disk_.SyncDirectory(first));
}

// A Write() may be removing the file that the last run has left.
bool SharedLog::WantsPreparation() const {
  return prepared_.WantsZeros() && spare_.number == 0 && !has_failed_ && file_ != nullptr &&
         file_->takes_parallel_writes() &&
         (prepared_.exists() || (!is_writing() && !leftovers_.contains(PreparedSegment::kNumber)));
}

void SharedLog::RemovePrepared() {
  if (!prepared_.Drop()) return;
  leftovers_.insert(PreparedSegment::kNumber);
  state_changed_ = true;  // leftovers go when it has been saved
}

bool SharedLog::IsSegmentDue() const {
  if (file_ == nullptr || wants_segment_ || segments_.back().size() >= tuning_.segment_bytes)
    return true;
  return prepared_.Replaces(file_bytes_) && segments_.back().bytes > 0;
}

// Its old batches do not count, because a checksum covers the number of its segment. Only a full
// segment is followed by one: a drain, a failure and a compaction need an empty file.
std::unique_ptr<store::File> SharedLog::ReuseSpare(uint64_t number) {
  const uint64_t spare = std::exchange(spare_, {}).number;
  if (spare == 0) return nullptr;
  if (!wants_segment_ && spare >= drain_below_ && disk_.Rename(PathOf(spare), PathOf(number)))
    return disk_.OpenToOverwrite(PathOf(number));
  leftovers_.insert(spare);
  return nullptr;
}

bool SharedLog::BeginSegment() {
  SIMULATOR_CHECK(batches_.empty());  // they count for the last segment
  // A disk that keeps failing gets no new file for each try.
  if (file_ != nullptr && segments_.back().bytes == 0) {
    wants_segment_ = false;
    return true;
  }
  const uint64_t number = next_segment_;
  uint64_t file_bytes = spare_.bytes;
  auto file = ReuseSpare(number);
  const bool is_reused = file != nullptr;
  if (wants_segment_) RemovePrepared();
  if (file == nullptr && prepared_.can_take()) {
    file_bytes = prepared_.bytes();
    if (prepared_.Take(PathOf(number))) {
      base::RareState("a segment begins in a prepared file");
      file = disk_.OpenToOverwrite(PathOf(number));
    } else {
      leftovers_.insert(PreparedSegment::kNumber);
    }
  }
  if (file == nullptr) {
    file_bytes = 0;
    file = disk_.Open(PathOf(number), store::Disk::Mode::kJournal);
  }
  if (file == nullptr || !disk_.SyncDirectory(directory_)) return false;
  if (disk_.FreeBytes() < tuning_.log_bytes) drain_below_ = number;
  // A drain that has begun meanwhile must take the old bytes too.
  if (is_reused && wants_segment_) DrainSoon();
  leftovers_.erase(number);
  file_ = std::move(file);
  file_bytes_ = file_bytes;
  segments_.push_back({next_segment_++, next_batch_, 0});
  // A small log can fill several times before the next tick.
  review_due_ |= Bytes() + tuning_.segment_bytes > tuning_.log_bytes;
  state_changed_ = true;
  wants_segment_ = false;
  return true;
}

bool SharedLog::SaveState() {
  LogState state{secret_, next_segment_, next_segment_, next_batch_, members_unknown_};
  if (!segments_.empty()) {
    // A start takes a gap for damage.
    SIMULATOR_CHECK(segments_.front().number + segments_.size() == next_segment_);
    state.first_segment = segments_.front().number;
    state.first_batch = segments_.front().first_batch;
  }
  for (const auto& [key, member] : members_) {
    if (member->listed) state.members.push_back({member->group, member->id, member->lost});
  }
  state_changed_ = false;
  state_saved_ = state_file_.SaveTwice(state.Encode());
  state_changed_ |= !state_saved_;
  return state_saved_;
}

// Each batch vouches for those before it, so this is needed only where a later one cannot: in a
// file that may be emptied whole, and when the log has come to rest. No change waits for it, so
// after a failure the next write tries again.
void SharedLog::SaveReach() {
  if (file_ == nullptr || segments_.back().bytes == 0) return;
  const LogReach reach{secret_, segments_.back().number, next_batch_ - 1};
  const bool is_due = reach.segment != reach_.segment || (sealed_ && reach.batch != reach_.batch);
  if (is_due && reach_file_.Save(reach.Encode(), /*sync=*/true)) reach_ = reach;
}

// Returns the first segment that may stay.
uint64_t SharedLog::PressedBelow() const {
  // Entries that are not applied would only move from segment to segment.
  uint64_t room = tuning_.log_bytes;
  for (const auto& [key, member] : members_) {
    room += 2 * member->entries.Weight(member->applied, member->entries.last());
  }
  uint64_t first = segments_.back().number;
  uint64_t bytes = 0;
  for (auto at = segments_.rbegin(); at != segments_.rend(); ++at) {
    bytes += at->size();
    if (bytes > room || at->number < drain_below_) break;
    first = at->number;
  }
  return first;
}

// Finds the segments that can go, and moves forward what keeps those that must.
void SharedLog::Review() {
  CHECK(!is_writing());  // the spans lack what is in flight
  review_due_ = false;
  // Until this start has written a batch, the last one of the previous start may not be durable.
  if (file_ == nullptr || segments_.back().bytes == 0) return;
  const uint64_t pressed_below = PressedBelow();
  uint64_t first_needed = segments_.back().number;
  pressed_ = 0;
  for (const auto& [key, member] : members_) {
    const uint64_t needed = FirstNeededSegment(*member);
    first_needed = std::min(first_needed, needed);
    const bool was_pressed = std::exchange(member->pressed, needed < pressed_below);
    if (!member->pressed) continue;
    if (!was_pressed) news_.push_back(member->group);
    const bool awaits_checkpoint = member->open && member->applied > member->checkpoint;
    if (!awaits_checkpoint && member->entries.base() <= member->checkpoint) {
      member->written = std::min(member->written, member->checkpoint);
      Enqueue(member);
    } else {
      ++pressed_;
    }
  }
  free_below_ = first_needed;
  for (const auto& [key, member] : members_) {
    if (member->vote_segment == 0 || member->vote_segment >= first_needed) continue;
    free_below_ = std::min(free_below_, member->vote_segment);
    Enqueue(member);
  }
}

// Overwriting needs no zeros ahead, and no commit of the file system's journal.
void SharedLog::KeepSpare(const Segment& segment, std::vector<uint64_t>& freed) {
  if (spare_.number != 0 || segment.number < drain_below_ || drain_at_ != kNever ||
      !writes_payloads_ || segment.bytes < tuning_.segment_bytes ||
      segment.bytes > 2 * tuning_.segment_bytes || !payloads_.Remove(segment.number))
    return;
  spare_ = segment;
  std::erase(freed, segment.number);
}

bool SharedLog::FreeSegments() {
  SaveReach();
  std::vector<uint64_t> freed;
  const Segment oldest = segments_.empty() ? Segment() : segments_.front();
  for (; !segments_.empty() && segments_.front().number < free_below_; segments_.pop_front()) {
    CHECK(segments_.size() > 1);
    SIMULATOR_CHECK(std::ranges::all_of(members_, [&](const auto& it) {
      return CanStartBehind(segments_.front().number, *it.second);
    }));
    freed.push_back(segments_.front().number);
    state_changed_ = true;
  }
  if (state_changed_ && !SaveState()) {
    leftovers_.insert(freed.begin(), freed.end());
    return false;
  }
  if (!freed.empty()) KeepSpare(oldest, freed);
  // A damaged log stays for an operator until its members are gone.
  const auto is_lost = [](const auto& it) { return it.second->lost; };
  if (std::exchange(state_saved_, false) && !leftovers_.empty() && !members_unknown_ &&
      std::ranges::none_of(members_, is_lost)) {
    freed.insert(freed.end(), leftovers_.begin(), leftovers_.end());
    leftovers_.clear();
  }
  // A file that is discarded stays readable for a moment.
  const auto remove = is_draining() ? &store::Disk::Remove : &store::Disk::Discard;
  for (const uint64_t number : freed) {
    if (!payloads_.Remove(number, remove) || !(disk_.*remove)(PathOf(number)))
      leftovers_.insert(number);
  }
  return true;
}

}  // namespace martlet::raft
