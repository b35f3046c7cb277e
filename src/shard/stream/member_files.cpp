#include "shard/stream/member_files.h"

#include <mutex>
#include <optional>
#include <utility>

#include "store/checkpoint.h"
#include "store/store_format.h"

namespace martlet::shard {
namespace {

constexpr uint64_t kSaveAgainMs = 1000;

bool SaveBothCopies(store::Disk& disk, const char* name, const std::string& text) {
  store::Checkpoint checkpoint(disk, name);
  std::string before;
  return (checkpoint.Load(before) || !checkpoint.refused()) && checkpoint.SaveTwice(text);
}

bool WriteStoreRecord(store::Disk& disk, const cluster::StoreRecord& record) {
  if (!ConfirmNextOwner(disk)) return false;
  // First, so that an earlier version cannot run the store without knowing what it has promised.
  const bool is_bound = record.cluster != 0 || record.grant.candidate != 0;
  if (is_bound && !store::RaiseFormat(disk, store::Format::kMember)) return false;
  return SaveBothCopies(disk, kMemberRecord, cluster::EncodeStoreRecord(record));
}

}  // namespace

bool ConfirmNextOwner(store::Disk& disk) {
  return disk.IsMissing(kNextOwnerFile) ||
         (disk.Rename(kNextOwnerFile, kOwnerFile) && disk.SyncDirectory("."));
}

bool WriteIncarnations(store::Disk& disk, const cluster::IncarnationRecord& record) {
  return SaveBothCopies(disk, kIncarnations, cluster::EncodeIncarnationRecord(record));
}

absl::StatusOr<cluster::StoreRecord> ReadStoreRecord(store::Disk& disk, const std::string& root) {
  store::Checkpoint checkpoint(disk, kMemberRecord);
  std::string text;
  const bool is_there = checkpoint.Load(text);
  if (checkpoint.refused()) {
    return absl::UnavailableError("cannot read " + root + ": " + checkpoint.read_error());
  }
  if (!is_there && !checkpoint.has_both_files()) return cluster::StoreRecord();
  std::optional<cluster::StoreRecord> record = cluster::DecodeStoreRecord(text);
  if (!is_there || !record) {
    return absl::DataLossError(root + "/" + kMemberRecord +
                               ".* are damaged: save this store_dir and start with an empty one, "
                               "and the server joins its cluster as a new member");
  }
  // The last process may have ended between a write and its sync.
  if (!checkpoint.copies_agree() && !checkpoint.SaveTwice(text)) {
    return absl::UnavailableError("cannot write to " + root + ": " + disk.error());
  }
  return *std::move(record);
}

MemberFiles::MemberFiles(store::Disk* disk, base::TimerWheel& timers, base::Log& log,
                         std::function<void()> want_work)
    : disk_(disk), timers_(timers), log_(log), fibers_(std::move(want_work)) {}

void MemberFiles::RememberHolder(std::string name) {
  fibers_.Start(this, [this, name = std::move(name)] {
    const std::lock_guard lock(writing_);
    store::Checkpoint elsewhere(*disk_, kElsewhere);
    std::string known;
    if (name.empty()) {
      elsewhere.Remove();
    } else if ((!elsewhere.Load(known) || known != name) && !elsewhere.Save(name, true)) {
      log_.Write(base::LogLevel::kError,
                 "JetStream cannot record which server has the streams: " + disk_->error());
    }
  });
}

// By the timer, because the caller may be on a fiber.
void MemberFiles::Save(cluster::StoreRecord record, std::function<void()> done) {
  record_ = std::move(record);
  done_ = std::move(done);
  timers_.Arm(retry_, 0);
}

void MemberFiles::Save(const cluster::IncarnationRecord& record, std::function<void(bool)> done) {
  fibers_.Start(this, [this, record, done = std::move(done)] {
    const std::lock_guard lock(writing_);
    const bool is_durable = WriteIncarnations(*disk_, record);
    if (!std::exchange(incarnations_have_failed_, !is_durable) && !is_durable) {
      log_.Write(
          base::LogLevel::kWarning,
          "JetStream cannot record which copies of the stores are in use: " + disk_->error());
    }
    done(is_durable);
  });
}

void MemberFiles::TrySave() {
  fibers_.Start(this, [this] {
    const std::lock_guard lock(writing_);
    const bool had_failed = std::exchange(has_failed_, !WriteStoreRecord(*disk_, record_));
    if (!has_failed_) return done_();
    timers_.Arm(retry_, kSaveAgainMs);
    if (had_failed) return;
    log_.Write(base::LogLevel::kError,
               "JetStream cannot record its place in the cluster: " + disk_->error());
  });
}

}  // namespace martlet::shard
