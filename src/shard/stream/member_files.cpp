#include "shard/stream/member_files.h"

#include <fstream>
#include <mutex>
#include <optional>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <utility>

#include "store/checkpoint.h"
#include "store/store_format.h"

namespace martlet::shard {
namespace {

constexpr uint64_t kSaveAgainMs = 1000;

constexpr const char* kOwnerFile = "owner";
constexpr const char* kNextOwnerFile = "owner.new";
constexpr const char* kIncarnations = "incarnations";

// A copied directory has another inode, and a cloned volume is on another machine.
std::string LocationOf(const std::string& root) {
  utsname host = {};
  struct stat directory = {};
  std::string machine;
  ::uname(&host);
  ::stat(root.c_str(), &directory);
  std::ifstream("/etc/machine-id") >> machine;
  return std::string(host.nodename) + ' ' + machine + ' ' + std::to_string(directory.st_ino);
}

bool WriteNextOwner(store::Disk& disk, const cluster::StoreOwner& owner) {
  const std::unique_ptr<store::File> file = disk.Open(kNextOwnerFile, store::Disk::Mode::kNew);
  if (file != nullptr && file->Write(0, owner.Encode()) && file->Sync()) return true;
  disk.Remove(kNextOwnerFile);
  return false;
}

bool ConfirmNextOwner(store::Disk& disk) {
  return disk.IsMissing(kNextOwnerFile) ||
         (disk.Rename(kNextOwnerFile, kOwnerFile) && disk.SyncDirectory("."));
}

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

bool WriteIncarnations(store::Disk& disk, const cluster::IncarnationRecord& record) {
  return SaveBothCopies(disk, kIncarnations, cluster::EncodeIncarnationRecord(record));
}

absl::StatusOr<cluster::IncarnationRecord> ReadIncarnations(store::Disk& disk,
                                                            const std::string& root) {
  store::Checkpoint checkpoint(disk, kIncarnations);
  std::string text;
  const bool is_there = checkpoint.Load(text);
  if (checkpoint.refused()) {
    return absl::UnavailableError("cannot read " + root + ": " + checkpoint.read_error());
  }
  if (!is_there && !checkpoint.has_both_files()) return cluster::IncarnationRecord();
  std::optional<cluster::IncarnationRecord> record = cluster::DecodeIncarnationRecord(text);
  if (!is_there || !record) {
    return absl::DataLossError(root + "/" + kIncarnations +
                               ".* are damaged: remove them and start again. The store may then "
                               "count as an outdated copy, and the log says what to do");
  }
  // The last process may have ended between a write and its sync. A disk that refuses this must
  // not prevent the start.
  if (!checkpoint.copies_agree()) checkpoint.SaveTwice(text);
  return *std::move(record);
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

absl::StatusOr<cluster::Ownership> ClaimStore(store::Disk& disk, const std::string& root,
                                              const cluster::StoreRecord& record,
                                              const std::string& server_name, bool is_upgrade) {
  constexpr size_t kOwnerBytesMax = 65536;
  // What was served before an upgrade stays so, even if the host has a new name by now.
  const bool was_served = is_upgrade && disk.IsMissing(kNextOwnerFile);
  std::string text;
  if (!disk.ReadIfPresent(kOwnerFile, kOwnerBytesMax, text) && !was_served) {
    return absl::UnavailableError("cannot read " + root + ": " + disk.error());
  }
  absl::StatusOr<cluster::IncarnationRecord> incarnations = ReadIncarnations(disk, root);
  if (!incarnations.ok()) return incarnations.status();
  cluster::Ownership found = {.record = *std::move(incarnations),
                              .owner_file = root + "/" + kOwnerFile};
  found.is_forced = found.record.chosen && !is_upgrade && disk.IsMissing(kOwnerFile);
  if (found.record.outdated && !is_upgrade && disk.IsMissing(kOwnerFile)) {
    found.record.outdated = false;
    found.record.chosen = true;
    if (!WriteIncarnations(disk, found.record)) {
      return absl::UnavailableError("cannot write to " + root + ": " + disk.error());
    }
  }
  // Its owner file is not written again, since an operator may have removed it for the next start.
  if (found.record.outdated) return found;
  const cluster::StoreOwner last = cluster::StoreOwner::Decode(text);
  const cluster::StoreOwner own = {LocationOf(root), server_name};
  if (last == own) {
    disk.Remove(kNextOwnerFile);
    return found;
  }
  if (was_served || text.empty() || record.cluster == 0) {
    // A full disk must not prevent the start. The next one tries again.
    if (WriteNextOwner(disk, own)) ConfirmNextOwner(disk);
    return found;
  }
  if (!is_upgrade && !WriteNextOwner(disk, own)) {
    return absl::UnavailableError("cannot write to " + root + ": " + disk.error());
  }
  found.moved = true;
  if (last.name != own.name) found.other_name = last.name;
  return found;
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
