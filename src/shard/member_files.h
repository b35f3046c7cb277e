// The files in which a store keeps what it is in its cluster.
#pragma once

#include <functional>
#include <optional>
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

/// Returns an empty record if there is none. What it returns is durable. `root` is for errors.
absl::StatusOr<cluster::StoreRecord> ReadStoreRecord(store::Disk& disk, const std::string& root);

/// Compares the file `owner` with this server. Returns nothing if the store may be served, and has
/// then recorded this server. Otherwise the next MemberFiles::Save() records it.
absl::StatusOr<std::optional<cluster::UnverifiedStore>> ClaimStore(
    store::Disk& disk, const std::string& root, const cluster::StoreRecord& record,
    const std::string& server_name, bool is_upgrade);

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
  base::Timer retry_ = base::Timer::Bind<&MemberFiles::TrySave>(this);
};

}  // namespace martlet::shard
