#include "jetstream/replication/replica/replica_files.h"

#include <utility>

#include "base/simulator_hooks.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

bool ReplicaFiles::is_usable() const {
  return replica_.store().files() != nullptr && replica_.store().is_loaded() &&
         disk_failure_.empty();
}

bool ReplicaFiles::is_checkpoint_due() const {
  constexpr uint64_t kUnsavedBytesMax = uint64_t{32} << 20;
  return replica_.now() >= save_at_ || replica_.store().unsaved_bytes() >= kUnsavedBytesMax ||
         replica_.group().wants_checkpoint();
}

// A checkpoint has all consumers, however few have changed. This bounds its share of the time.
uint64_t ReplicaFiles::DelayForConsumersMs() const {
  constexpr uint64_t kMsPerConsumer = 5;
  return kMsPerConsumer * replica_.store().consumers();
}

bool ReplicaFiles::needs_clean_log() const {
  return is_usable() && replica_.store().has_uncommitted() &&
         (is_checkpoint_due() || replica_.store().needs_clean_log());
}

void ReplicaFiles::Keep() {
  if (!is_usable()) return;
  if (replica_.store().has_uncommitted() || !is_checkpoint_due()) {
    if (replica_.store().wants_write()) NoteDisk(replica_.store().Write());
    return;
  }
  if (!Save()) return;
  // It comes back until it has found the stream idle, and then without waste.
  constexpr uint64_t kIdleMs = 5000;
  constexpr uint64_t kPauseMs = 10;
  const store::LogState before = std::exchange(tidied_at_, replica_.store().log()->state());
  const bool idle =
      before.last_sequence == tidied_at_.last_sequence && before.messages == tidied_at_.messages;
  const bool is_untidy = replica_.store().Tidy(idle);
  if (!is_untidy && idle) return;
  constexpr uint64_t kUntidyHaste = 64;
  save_at_ = replica_.now() + (is_untidy ? kPauseMs + DelayForConsumersMs() / kUntidyHaste
                                         : kIdleMs + DelayForConsumersMs());
}

bool ReplicaFiles::Save() {
  if (replica_.is_malformed()) return false;
  MemberRecord& member = replica_.store().head().member;
  const raft::Position position =
      replica_.receiver.to_install().value_or(replica_.group().applied());
  SIMULATOR_CHECK(member.group == replica_.group().id() && member.id == replica_.group().self());
  // A member that has failed ignores the position of a copy.
  SIMULATOR_CHECK(position.index >= member.index || !replica_.group().failure().empty());
  const bool is_saved = !std::exchange(has_new_head_, false) && position.index == member.index &&
                        !replica_.receiver.to_install() && disk_failure_.empty();
  member.set_position(position);
  save_at_ = kNotDue;
  if (!is_saved && !NoteDisk(replica_.store().Save(false))) return false;
  if (!replica_.receiver.to_install() && position.index > 0)
    replica_.group().Checkpointed(position);
  return true;
}

bool ReplicaFiles::NoteDisk(bool done) {
  const bool had_failed = !disk_failure_.empty();
  disk_failure_ = done ? std::string() : strand_.disk->error();
  if (!done && disk_failure_.empty()) disk_failure_ = "a file cannot be read";
  if (!done) save_at_ = replica_.now() + kRetryMs;
  if (done != had_failed) return done;
  done ? replica_.Report(base::LogLevel::kInfo, "can use its files again")
       : replica_.Report(base::LogLevel::kError, "cannot use its files: " + disk_failure_);
  replica_.Poke();
  return done;
}

void ReplicaFiles::PlanCheckpoint() {
  // Long enough that many streams can share a disk, and not all at once.
  constexpr uint32_t kSaveMs = 5000;
  if (save_at_ != kNotDue || replica_.store().files() == nullptr) return;
  save_at_ = replica_.now() + kSaveMs + strand_.random.Below(kSaveMs) + DelayForConsumersMs();
}

void ReplicaFiles::SaveHead() {
  has_new_head_ = true;
  if (is_usable()) SaveBy(replica_.now());
}

bool ReplicaFiles::Recover() {
  if (!disk_failure_.empty() && replica_.now() < save_at_) return false;
  if (!replica_.store().is_loaded() && !NoteDisk(replica_.store().Load())) return false;
  return disk_failure_.empty() || Save();
}

}  // namespace martlet::jetstream
