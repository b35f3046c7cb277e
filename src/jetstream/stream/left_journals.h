// The journals that a start could not replay completely.
#pragma once

#include <atomic>
#include <mutex>
#include <string>

#include "store/disk.h"
#include "store/journal.h"

namespace martlet::jetstream {

/// A stream with changes in one of them must not be loaded: they would be missing, and would later
/// overwrite newer ones.
///
/// Thread: any. Its lock is never held while waiting.
class LeftJournals {
 public:
  /// Replays all journals. False: the disk says why. REQUIRES: no shard has begun one.
  bool Find(store::Disk& disk);
  /// Tries those again that are left. False: some still are, and the disk says why.
  bool Replay(store::Disk& disk);
  /// Why the stream with that directory lacks changes; empty: it does not.
  std::string ReasonFor(const std::string& directory) const;
  /// See store::Journal::set_first_number().
  const std::atomic<unsigned>& first_free() const { return first_free_; }

 private:
  store::ReplayReport report() const;
  void set_report(store::ReplayReport report);

  mutable std::mutex mutex_;
  store::ReplayReport report_;
  std::atomic<unsigned> first_free_{0};
};

}  // namespace martlet::jetstream
