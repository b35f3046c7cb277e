// The files in which a store keeps what it is in its cluster.
#pragma once

#include <functional>
#include <string>

#include <absl/status/statusor.h>

#include "base/fiber.h"
#include "base/log.h"
#include "base/timer_wheel.h"
#include "cluster/store_owner.h"
#include "cluster/store_record.h"
#include "store/disk.h"

namespace martlet::shard {

/// The checkpoint with the name of the single holder that has the streams of the cluster.
inline constexpr const char* kElsewhere = "elsewhere";
/// The checkpoint with the cluster::StoreRecord.
inline constexpr const char* kMemberRecord = "member";
/// The checkpoint with the cluster::IncarnationRecord.
inline constexpr const char* kIncarnations = "incarnations";
/// The file with the cluster::StoreOwner, and that of a moved store until it is served.
inline constexpr const char* kOwnerFile = "owner";
inline constexpr const char* kNextOwnerFile = "owner.new";

/// Returns an empty record if there is none. What it returns is durable. `root` is for errors.
absl::StatusOr<cluster::StoreRecord> ReadStoreRecord(store::Disk& disk, const std::string& root);

/// Makes a kNextOwnerFile, if there is one, the owner file.
bool ConfirmNextOwner(store::Disk& disk);
bool WriteIncarnations(store::Disk& disk, const cluster::IncarnationRecord& record);

/// Writes those checkpoints on fibers of its own, in the order of the calls.
///
/// Thread:   the stream shard's.
/// Lifetime: until is_idle().
class MemberFiles {
 public:
  /// The disk may be null if nothing is written. `want_work` asks for Work().
  MemberFiles(store::Disk* disk, base::TimerWheel& timers, base::Log& log,
              std::function<void()> want_work);
  ~MemberFiles() { retry_.Disarm(); }

  /// An empty name removes the checkpoint.
  void RememberHolder(std::string name);
  /// Tries until the record is durable, and then calls `done`. One record at a time.
  void Save(cluster::StoreRecord record, std::function<void()> done);
  /// Tries once, and tells `done` whether the record is durable.
  void Save(const cluster::IncarnationRecord& record, std::function<void(bool)> done);

  void Work() {
    fibers_.RunReady([] { return true; });
  }
  bool is_idle() const { return fibers_.busy() == 0; }
  bool is_saved() const { return is_idle() && !retry_.armed(); }

 private:
  void TrySave();

  store::Disk* const disk_;
  base::TimerWheel& timers_;
  base::Log& log_;
  base::Fibers fibers_;
  base::FiberMutex writing_;
  cluster::StoreRecord record_;
  std::function<void()> done_;
  bool has_failed_ = false;
  bool incarnations_have_failed_ = false;
  base::Timer retry_ = base::Timer::Bind<&MemberFiles::TrySave>(this);
};

}  // namespace martlet::shard
