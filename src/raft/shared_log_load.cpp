// How the shared log is read at a start.
#include <algorithm>
#include <charconv>

#include "base/simulator_hooks.h"
#include "raft/shared_log.h"

namespace martlet::raft {

struct SharedLog::Replay {
  struct Record {
    uint64_t batch = 0;
    MemberPtr member;
    uint64_t after = 0;
  };

  bool damaged = false;
  bool has_batch = false;                 // in the last segment that was read
  std::optional<uint64_t> durable_below;  // according to the last batch
  std::vector<Record> in_doubt;           // of the batches from there on
};

bool SharedLog::Load() {
  const auto names = disk_.ReadDirectory(directory_);
  if (!names) return false;
  for (const std::string& name : *names) {
    uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    if (directory_ + "/" + name == PathOf(number)) leftovers_.insert(number);
    payloads_.OnFound(name);
  }
  if (!LoadReach() || !LoadSegments() || !LoadHeld()) return false;
  for (const uint64_t number : payloads_.Segments()) {
    if (std::ranges::count(segments_, number, &Segment::number) > 0) continue;
    leftovers_.insert(number);
    if (segments_.empty()) next_segment_ = std::max(next_segment_, number + 1);
  }
  return true;
}

bool SharedLog::LoadReach() {
  std::string text;
  if (reach_file_.Load(text)) reach_ = LogReach::Parse(text).value_or(LogReach());
  if (reach_file_.refused()) disk_.SetError(reach_file_.read_error(), 0);
  return !reach_file_.refused();
}

// A member sends nothing until it has synced what it had only held.
bool SharedLog::LoadHeld() {
  std::vector<LogRecord> records;
  if (!held_.Read(secret_, records)) return false;
  for (const LogRecord& record : records) {
    const auto found = members_.find({record.group, record.member});
    if (found == members_.end() || !HeldLog::Continue(*found->second, record)) continue;
    base::RareState("a start finds held entries");
    found->second->vital_version = ++found->second->version;
    Enqueue(found->second);
  }
  return true;
}

bool SharedLog::LoadSegments() {
  std::string text;
  const bool found = state_file_.Load(text);
  if (state_file_.refused()) {
    disk_.SetError(state_file_.read_error(), 0);
    return false;
  }
  if (!found) {
    // The state is durable before the first segment is made.
    members_unknown_ = state_file_.has_both_files() || !leftovers_.empty() || reach_.segment != 0;
    reach_ = {};
    if (members_unknown_) GiveUpSegments();
    return true;
  }
  const std::optional<LogState> state = LogState::Parse(text);
  if (!state) {
    disk_.SetError(directory_ + "/state was written by a later version", 0);
    return false;
  }
  secret_ = state->secret;
  if (reach_.secret != secret_) reach_ = {};
  next_segment_ = state->next_segment;
  next_batch_ = state->first_batch;
  members_unknown_ = state->members_unknown;
  for (const LogState::Member& listed : state->members) {
    MemberLog& member = *Add(listed.group, listed.id);
    member.listed = true;
    member.lost = listed.lost;
  }

  Replay replay;
  replay.damaged = reach_.segment >= next_segment_;  // the state is from an older copy
  for (uint64_t number = state->first_segment; number < next_segment_ && !replay.damaged;
       ++number) {
    replay.damaged = !leftovers_.contains(number);
    if (!replay.damaged && !LoadSegment(number, replay)) return false;
    replay.damaged |=
        number == reach_.segment && (!replay.has_batch || next_batch_ <= reach_.batch);
  }
  if (replay.damaged) {
    GiveUpSegments();
    return true;
  }
  DrainSoon();  // they may have erased messages, or be older than the store's key
  for (const Segment& segment : segments_) leftovers_.erase(segment.number);
  for (const auto& [key, member] : members_) {
    member->applied = member->checkpoint = member->entries.base();
    member->persisted = member->written = member->entries.last();
    member->durable_commit = member->commit;
  }
  next_batch_ = replay.durable_below.value_or(next_batch_);
  for (const auto& [batch, member, after] : replay.in_doubt) {
    member->persisted = member->written =
        std::clamp(after, member->entries.base(), member->written);
    member->durable_commit = 0;
    member->vital_version = ++member->version;
    Enqueue(member);
  }
  may_free_ = true;
  return true;
}

bool SharedLog::LoadSegment(uint64_t number, Replay& replay) {
  std::string text;
  const auto file = disk_.Open(PathOf(number), store::Disk::Mode::kExisting);
  if (file == nullptr || !file->Read(0, SIZE_MAX / 2, text)) return false;
  Segment& segment = segments_.emplace_back(Segment{number, next_batch_, text.size()});
  BatchPlace place{secret_, number, 0};
  while (const std::optional<LogBatch> batch = DecodeBatch(text, place, disk_.cipher())) {
    if (!batch->readable) {
      disk_.SetError(PathOf(number) + " has another key, or was written by a later version", 0);
      return false;
    }
    const bool repeats = place.offset == 0 && next_batch_ - batch->number <= kBatchesInFlightMax;
    if (batch->number != next_batch_ && !repeats) break;
    if (place.offset == 0) segment.first_batch = batch->number;
    next_batch_ = batch->number + 1;
    replay.durable_below = batch->durable_below();
    std::erase_if(replay.in_doubt, [&](const Replay::Record& one) {
      return one.batch < batch->durable_below() || one.batch >= batch->number;
    });
    for (const LogRecord& record : batch->records) {
      if (!ReplayRecord(record, number, replay)) return false;
    }
    place.offset += batch->bytes;
  }
  replay.has_batch = place.offset > 0;
  for (; place.offset < text.size() && !replay.damaged; place.offset += store::kPageBytes) {
    const std::optional<LogBatch> later = DecodeBatch(text, place, disk_.cipher());
    if (!later) continue;
    // One that has overtaken the missing batch was never confirmed.
    replay.damaged = later->number <= next_batch_ || later->durable_below() > next_batch_;
  }
  return true;
}

bool SharedLog::ReplayRecord(const LogRecord& record, uint64_t segment, Replay& replay) {
  const auto found = members_.find({record.group, record.member});
  has_stale_records_ |= found == members_.end();
  if (found == members_.end() || found->second->lost) {
    // The segment is of no use to an earlier release all the same.
    for (const EntryPtr& entry : record.entries) {
      if (entry->kind == Entry::Kind::kReference) payloads_.OnReference(segment, *entry);
    }
    return true;
  }
  MemberLog& member = *found->second;
  member.term = record.term;
  member.vote = record.vote;
  member.commit = record.commit;
  if (member.entries.Has(record.after, record.after_term)) {
    member.entries.DropBehind(record.after);
  } else {
    member.entries.Reset(record.after, record.after_term);
  }
  for (const EntryPtr& stored : record.entries) {
    EntryPtr entry = stored;
    if (stored->kind == Entry::Kind::kReference && !payloads_.Resolve(segment, *stored, entry))
      return false;
    if (entry == nullptr) {
      // That fails the member, unless its checkpoint covers the entry.
      member.entries.Reset(stored->index, stored->term);
      continue;
    }
    if (entry != stored) segments_.back().payload_bytes += entry->data.size();
    member.entries.Append(std::move(entry));
  }
  record.NoteIn(member, segment);
  replay.in_doubt.push_back({next_batch_ - 1, found->second, record.after});
  return true;
}

// What is missing may have been a vote of any member.
void SharedLog::GiveUpSegments() {
  for (auto& [key, member] : members_) {
    *member = MemberLog{.group = key.first, .id = key.second, .listed = true, .lost = true};
  }
  segments_.clear();
  if (!leftovers_.empty()) next_segment_ = std::max(next_segment_, *leftovers_.rbegin() + 1);
  next_segment_ = std::max(next_segment_, reach_.segment + 1);
  state_changed_ = true;
}

}  // namespace martlet::raft
