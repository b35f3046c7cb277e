#include "store/journal.h"

#include <algorithm>
#include <cstring>
#include <map>
#include <utility>
#include <vector>

#include "s2/crc32c.h"

namespace martlet::store {
namespace {

constexpr const char* kJournalDirectory = "journal";
constexpr const char* kJournalState = "journal/state";

struct JournalState {
  uint64_t secret = 0;
  uint64_t generation = 0;

  std::string_view text() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
  uint32_t seed() const { return s2::ExtendCrc32c(0, text()); }
};

struct Redo {
  JournalEntry entry;
  bool intact = true;
};
using RedoPlan = std::map<std::string_view, std::vector<Redo>>;  // by path

std::string JournalPath(uint64_t generation) {
  return generation % 2 == 0 ? "journal/0" : "journal/1";
}

RedoPlan PlanRedo(const std::vector<FoundBatch>& batches, ReplayReport& report) {
  const auto is_intact = [](const JournalEntry& entry) { return entry.Matches(entry.bytes); };
  RedoPlan plan;
  for (size_t i = 0; i < batches.size(); ++i) {
    const FoundBatch& batch = batches[i];
    const bool intact = std::all_of(batch.entries.begin(), batch.entries.end(), is_intact);
    const bool is_last = i + 1 == batches.size();
    // A batch that could not be written leaves its number to the next one.
    if (is_last ? !intact : batches[i + 1].number <= batch.number) continue;
    ++report.batches;
    if (!intact) ++report.damaged_batches;
    if (!is_last) report.damaged_batches += batches[i + 1].number - batch.number - 1;
    for (const JournalEntry& entry : batch.entries) {
      if (entry.bytes.empty()) {
        plan.erase(entry.path);
      } else {
        plan[entry.path].push_back({entry, intact || is_intact(entry)});
      }
    }
  }
  return plan;
}

bool RedoFile(Disk& disk, const std::string& path, const std::vector<Redo>& changes) {
  const std::unique_ptr<File> file = disk.Open(path, Disk::Mode::kExisting);
  if (file == nullptr) return disk.IsMissing(path);
  std::string own;
  for (const auto& [entry, intact] : changes) {
    // The file may have the better copy. If not, its reader skips the records that are damaged.
    if (!intact && !file->Read(entry.offset, entry.bytes.size(), own)) return false;
    if (!intact && entry.Matches(own)) continue;
    if (!file->Write(entry.offset, entry.bytes)) return false;
  }
  return file->Sync();
}

bool RedoAll(Disk& disk, JournalState state, uint64_t below, ReplayReport& report) {
  std::array<std::string, 2> texts;
  std::vector<FoundBatch> batches;
  for (std::string& text : texts) {
    const std::string path = JournalPath(state.generation);
    const std::unique_ptr<File> file = disk.Open(path, Disk::Mode::kExisting);
    // A torn batch that only the page cache has whole must not be replayed in part.
    if (file == nullptr ? !disk.IsMissing(path) : !file->Sync() || !file->Read(0, SIZE_MAX, text)) {
      return false;
    }
    for (FoundBatch& batch : JournalBatch::FindAll(text, state.seed())) {
      if (batch.number < below) batches.push_back(std::move(batch));
    }
    ++state.generation;
  }
  for (const auto& [path, changes] : PlanRedo(batches, report)) {
    if (!RedoFile(disk, std::string(path), changes)) return false;
  }
  return true;
}

// Both files end at once, by an empty state: the older one alone would bring back what the newer
// one has revoked or overwritten.
bool RemoveJournal(Disk& disk, Checkpoint& state) {
  if (!state.Save({}, true) || !disk.Remove(JournalPath(0)) || !disk.Remove(JournalPath(1)) ||
      !disk.SyncDirectory(kJournalDirectory)) {
    return false;
  }
  state.Remove();
  return true;
}

}  // namespace

std::optional<ReplayReport> Journal::RecoverBelow(Disk& disk, uint64_t number) {
  ReplayReport report;
  if (disk.IsMissing(JournalPath(0)) && disk.IsMissing(JournalPath(1))) return report;
  Checkpoint checkpoint(disk, kJournalState);
  std::string text;
  if (!checkpoint.Load(text)) ++report.damaged_batches;
  if (checkpoint.refused()) return std::nullopt;
  if (JournalState state; text.size() == sizeof state) {
    std::memcpy(&state, text.data(), sizeof state);
    if (!RedoAll(disk, state, number, report)) return std::nullopt;
  }
  if (!RemoveJournal(disk, checkpoint)) return std::nullopt;
  return report;
}

void Journal::Add(std::string_view path, uint64_t offset, std::string_view bytes, bool urgent) {
  constexpr size_t kWaitingBytesMax = size_t{256} << 10;
  if (bytes.empty()) return;
  waiting_.Add(path, offset, bytes);
  urgent_ |= urgent || waiting_.EncodedBytes() > kWaitingBytesMax;
}

bool Journal::Commit() { return !urgent_ || WriteWaiting(); }

bool Journal::Seal() { return (waiting_.empty() || WriteWaiting()) && Write({}); }

bool Journal::WriteWaiting() {
  const bool written = Write(waiting_);
  waiting_.Clear();
  urgent_ = false;
  return written;
}

// The second try goes to another file.
bool Journal::Write(const JournalBatch& batch) {
  for (int tries = 0; tries < 2; ++tries) {
    if (TryWrite(batch)) return true;
  }
  return false;
}

bool Journal::TryWrite(const JournalBatch& batch) {
  constexpr uint64_t kAheadMax = uint64_t{512} << 10;
  const size_t bytes = batch.EncodedBytes();
  if (state_ && !needs_replay_ && (needs_switch_ || !HasRoom(bytes))) needs_replay_ = !Switch();
  if ((needs_replay_ && !Replay()) || (!state_ && !Begin())) return false;

  Half& half = current();
  for (const JournalEntry& entry : batch.Entries()) {
    if (!half.paths.contains(entry.path)) half.paths.emplace(entry.path);
  }
  batch.Encode(number_, offset_, JournalState{secret_, generation_}.seed(), encoded_);
  // A write that leaves the size of its file alone takes half the time, so zeros go ahead.
  const uint64_t end = offset_ + bytes;
  if (end > half.size && end < file_bytes_ && bytes < kAheadMax / 8) {
    encoded_.resize(bytes + std::min({end, kAheadMax, file_bytes_ - end}));
  }
  needs_switch_ = !half.file->WriteDurably(offset_, encoded_);
  if (needs_switch_) return false;
  half.size = std::max(half.size, offset_ + encoded_.size());
  offset_ = end;
  ++number_;
  sealed_ = batch.empty();
  return true;
}

// On a disk that is nearly full the files stay small.
bool Journal::HasRoom(size_t bytes) {
  const uint64_t end = offset_ + bytes;
  if (offset_ == 0 || end <= current().size || end <= file_bytes_ / 32) return true;
  return end <= file_bytes_ && disk_.FreeBytes() > 8 * file_bytes_;
}

bool Journal::Begin() {
  needs_replay_ = true;  // which removes what a failure leaves
  secret_ = random_.Next();
  state_.emplace(disk_, kJournalState);
  if (!disk_.MakeDirectory(kJournalDirectory) || !disk_.SyncDirectory(".") || !SaveState(0)) {
    return false;
  }
  for (size_t i = 0; i < halves_.size(); ++i) {
    halves_[i].file = disk_.Open(JournalPath(i), Disk::Mode::kJournal);
    if (halves_[i].file == nullptr) return false;
  }
  needs_replay_ = !disk_.SyncDirectory(kJournalDirectory);
  return !needs_replay_;
}

bool Journal::Switch() {
  // Both files have failed in a row, perhaps because somebody has removed them.
  if (needs_switch_ && offset_ == 0) return false;
  if (!disk_.FinishSync() || !SaveState(generation_)) return false;
  other().paths.clear();
  disk_.StartSync({current().paths.begin(), current().paths.end()});
  ++generation_;
  offset_ = 0;
  needs_switch_ = false;
  return true;
}

bool Journal::SaveState(uint64_t oldest) {
  return state_->SaveTwice(JournalState{secret_, oldest}.text());
}

bool Journal::Replay() {
  (void)disk_.FinishSync();
  // A batch that failed may be whole in the page cache alone.
  if (!RecoverBelow(disk_, number_)) return false;
  Reset();
  return true;
}

void Journal::Reset() {
  state_.reset();
  halves_ = {};
  generation_ = offset_ = 0;
  needs_replay_ = needs_switch_ = false;
  sealed_ = true;
}

bool Journal::Release(const std::string& path) {
  waiting_.Drop(path);
  if (needs_replay_) return Replay();
  if (!current().paths.contains(path) && !other().paths.contains(path)) return true;
  // Only the first sync that meets an error reports it, and that may be the one in the background.
  needs_replay_ = !RedoFile(disk_, path, {}) || !disk_.FinishSync();
  if (needs_replay_) return Replay();
  JournalBatch revocation;
  revocation.Add(path, 0, {});
  if (!Write(revocation)) return false;
  for (Half& half : halves_) half.paths.erase(path);
  return true;
}

bool Journal::Close() {
  if (!waiting_.empty() && !WriteWaiting()) return false;
  if (!state_) return true;
  needs_replay_ |= !disk_.FinishSync();
  disk_.StartSync({current().paths.begin(), current().paths.end()});
  needs_replay_ |= !disk_.FinishSync();
  needs_replay_ = needs_replay_ || !RemoveJournal(disk_, *state_);
  if (needs_replay_) return Replay();
  Reset();
  return true;
}

}  // namespace martlet::store
