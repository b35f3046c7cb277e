#include "shard/stream/store_claim.h"

#include <algorithm>
#include <fcntl.h>
#include <fstream>
#include <optional>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <utility>
#include <vector>

#include "shard/stream/member_files.h"
#include "store/checkpoint.h"
#include "store/confirmation.h"

namespace martlet::shard {
namespace {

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

// A directory that is deleted and restored often gets its inode again. So this file has its own
// time of creation, which no copy of it has.
constexpr const char* kCreatedFile = "created";

// Empty: the file system does not tell.
std::string CreationOf(const std::string& path) {
  struct statx status = {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &status) != 0 ||
      (status.stx_mask & STATX_BTIME) == 0)
    return {};
  return std::to_string(status.stx_btime.tv_sec) + ' ' + std::to_string(status.stx_btime.tv_nsec);
}

bool WriteNextOwner(store::Disk& disk, const cluster::StoreOwner& owner) {
  const std::unique_ptr<store::File> file = disk.Open(kNextOwnerFile, store::Disk::Mode::kNew);
  if (file != nullptr && file->Write(0, owner.Encode()) && file->Sync()) return true;
  disk.RemoveLeftover(kNextOwnerFile);
  return false;
}

std::string ConfirmCommandFor(const std::string& root) {
  return "martlet jetstream confirm " + root.substr(0, root.rfind('/'));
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
                               ".* are damaged, so the store may be an outdated copy. To use it, "
                               "run '" +
                               ConfirmCommandFor(root) + "' and start again");
  }
  // The last process may have ended between a write and its sync. A disk that refuses this must
  // not prevent the start.
  if (!checkpoint.copies_agree()) checkpoint.SaveTwice(text);
  return *std::move(record);
}

// The steps of ClaimStore(). Each can be repeated after a crash, and a confirmation is removed
// last.
class StoreClaim {
 public:
  StoreClaim(store::Disk& disk, const std::string& root, cluster::StoreRecord& record,
             const Claimant& claimant)
      : disk_(disk),
        root_(root),
        record_(record),
        claimant_(claimant),
        own_{LocationOf(root), claimant.server_name},
        found_{.confirm_command = ConfirmCommandFor(root),
               .confirms_stores = claimant.confirms_stores} {}

  absl::StatusOr<cluster::Ownership> Run() {
    constexpr size_t kOwnerBytesMax = 65536;
    if (!claimant_.is_upgrade && !FindConfirmations()) return Failed("read ");
    // What was served before an upgrade stays so, even if the host has a new name by now.
    was_served_ = claimant_.is_upgrade && disk_.IsMissing(kNextOwnerFile);
    if (!disk_.ReadIfPresent(kOwnerFile, kOwnerBytesMax, last_owner_) && !was_served_)
      return Failed("read ");
    if (!was_served_ && !CompareCreation()) return Failed("read ");
    absl::StatusOr<cluster::IncarnationRecord> incarnations = ReadIncarnations(disk_, root_);
    const bool is_damaged = absl::IsDataLoss(incarnations.status());
    if (!incarnations.ok() && !(is_damaged && found_.is_confirmed)) return incarnations.status();
    if (!is_damaged) found_.record = *std::move(incarnations);
    const bool is_done = found_.is_confirmed ? ApplyConfirmation(is_damaged)
                                             : FollowRemovedOwner() && CompareOwner();
    if (is_done && !claimant_.is_upgrade && found_.may_load()) RecordCreation();
    if (!is_done || !RemoveConfirmations()) return Failed("write to ");
    return std::move(found_);
  }

 private:
  absl::Status Failed(const char* what) const {
    return absl::UnavailableError(std::string("cannot ") + what + root_ + ": " + disk_.error());
  }

  // The last command counts.
  bool FindConfirmations() {
    const std::optional<std::vector<std::string>> names = disk_.ReadDirectory(".");
    if (!names) return false;
    std::optional<store::Confirmation> last;
    for (const std::string& name : *names) {
      const std::optional<store::Confirmation> one = store::Confirmation::OfFileName(name);
      if (!one) continue;
      confirmations_.push_back(name);
      if (one->IsValidAt(claimant_.now_seconds) &&
          (!last || std::pair(one->unix_seconds, one->skips_missing) >
                        std::pair(last->unix_seconds, last->skips_missing)))
        last = one;
    }
    found_.is_confirmed = last.has_value();
    found_.skips_missing = last && last->skips_missing;
    return true;
  }

  bool RemoveConfirmations() {
    return confirmations_.empty() ||
           (std::ranges::all_of(confirmations_,
                                [&](const auto& one) { return disk_.Remove(one); }) &&
            disk_.SyncDirectory("."));
  }

  bool CompareCreation() {
    constexpr size_t kBytesMax = 64;
    if (!claimant_.confirms_stores) return true;
    if (!disk_.ReadIfPresent(kCreatedFile, kBytesMax, created_)) return false;
    is_restored_ = !created_.empty() && created_ != CreationOf(root_ + "/" + kCreatedFile);
    return true;
  }

  // A full disk must not prevent the start. The next one tries again.
  void RecordCreation() {
    if (!created_.empty() && !is_restored_) return;
    disk_.RemoveLeftover(kCreatedFile);
    if (!claimant_.confirms_stores) return;
    const std::string draft = std::string(kCreatedFile) + ".new";
    disk_.RemoveLeftover(draft);
    const std::unique_ptr<store::File> file = disk_.Open(draft, store::Disk::Mode::kNew);
    if (file != nullptr && file->Write(0, CreationOf(root_ + "/" + draft)) && file->Sync() &&
        disk_.Rename(draft, kCreatedFile))
      (void)disk_.SyncDirectory(".");
  }

  bool HasMoved() const {
    if (was_served_) return false;
    const bool is_in_place = cluster::StoreOwner::Decode(last_owner_) == own_ && !is_restored_;
    if (!claimant_.confirms_stores)
      return !is_in_place && record_.cluster != 0 && !last_owner_.empty();
    if (record_.cluster != 0 || !found_.record.history.empty() || found_.record.chosen)
      return !is_in_place;
    // It ran on a single server, so its streams may have the names of those of the cluster.
    return claimant_.has_streams;
  }

  bool ApplyConfirmation(bool is_damaged) {
    cluster::IncarnationRecord& incarnations = found_.record;
    // It may have forgotten what it once promised, which no store that stayed in its place has.
    incarnations.chosen |= incarnations.outdated || is_damaged || HasMoved();
    incarnations.outdated = false;
    if (found_.skips_missing && !ForgetMissingServers()) return false;
    return WriteIncarnations(disk_, incarnations) &&
           (cluster::StoreOwner::Decode(last_owner_) == own_
                ? disk_.Remove(kNextOwnerFile)
                : WriteNextOwner(disk_, own_) && ConfirmNextOwner(disk_));
  }

  bool ForgetMissingServers() {
    if (record_.cluster != 0) return true;
    found_.record.witnessed = false;
    if (!store::Checkpoint(disk_, kElsewhere).Remove()) return false;
    if (record_.grant.candidate == 0) return true;
    // Under another id, so that no store counts for two foundings.
    record_ = {};
    return store::Checkpoint(disk_, kMemberRecord).Remove();
  }

  // Up to 0.3.0, an operator confirmed a store by removing that file.
  bool FollowRemovedOwner() {
    if (claimant_.is_upgrade || claimant_.confirms_stores || !disk_.IsMissing(kOwnerFile))
      return true;
    found_.skips_missing = found_.record.chosen;
    if (!std::exchange(found_.record.outdated, false)) return true;
    found_.record.chosen = true;
    return WriteIncarnations(disk_, found_.record);
  }

  bool CompareOwner() {
    // Its owner file is not written again, since an operator may have removed it for the next
    // start.
    if (found_.record.outdated) return true;
    const cluster::StoreOwner last = cluster::StoreOwner::Decode(last_owner_);
    found_.moved = HasMoved();
    if (found_.moved) {
      if (last.name != own_.name) found_.other_name = last.name;
      return claimant_.is_upgrade || WriteNextOwner(disk_, own_);
    }
    // A full disk must not prevent the start. The next one tries again.
    if (last == own_) {
      disk_.RemoveLeftover(kNextOwnerFile);
    } else if (WriteNextOwner(disk_, own_)) {
      ConfirmNextOwner(disk_);
    }
    return true;
  }

  store::Disk& disk_;
  const std::string& root_;
  cluster::StoreRecord& record_;
  const Claimant& claimant_;
  const cluster::StoreOwner own_;
  cluster::Ownership found_;
  std::vector<std::string> confirmations_;
  std::string last_owner_;
  std::string created_;  // what that file says
  bool is_restored_ = false;
  bool was_served_ = false;
};

}  // namespace

absl::StatusOr<cluster::Ownership> ClaimStore(store::Disk& disk, const std::string& root,
                                              cluster::StoreRecord& record,
                                              const Claimant& claimant) {
  return StoreClaim(disk, root, record, claimant).Run();
}

}  // namespace martlet::shard
