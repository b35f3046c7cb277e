#include "shard/member_files.h"

#include <mutex>
#include <optional>
#include <utility>

#include "store/checkpoint.h"
#include "store/store_format.h"

namespace martlet::shard {
namespace {

constexpr uint64_t kSaveAgainMs = 1000;

bool WriteStoreRecord(store::Disk& disk, const cluster::StoreRecord& record) {
  // First, so that an earlier version cannot run the store without knowing what it has promised.
  const bool is_bound = record.cluster != 0 || record.grant.candidate != 0;
  if (is_bound && !store::RaiseFormat(disk, store::Format::kMember)) return false;
  store::Checkpoint checkpoint(disk, kMemberRecord);
  std::string before;
  return (checkpoint.Load(before) || !checkpoint.refused()) &&
         checkpoint.SaveTwice(cluster::EncodeStoreRecord(record));
}

}  // namespace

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
