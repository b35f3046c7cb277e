// Reads offloaded messages, and wakes those who wait for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "jetstream/offload/chunk_cache.h"
#include "jetstream/offload/offload_part.h"
#include "jetstream/offload/read_runs.h"

namespace martlet::jetstream {

/// A read never waits for the bucket. It fails, and its caller tries again when it is woken.
///
/// Ownership: its StreamOffload's.
/// Bound:     kParkedMax gets of a shard wait, each for kGetTimeoutMs without progress.
class OffloadReader final : public OffloadPart {
 public:
  static constexpr size_t kParkedMax = 4096;
  static constexpr uint64_t kRetryMs = 25;
  /// Below the 5 s for which most clients wait.
  static constexpr uint64_t kGetTimeoutMs = 4000;

  explicit OffloadReader(Context& context);
  ~OffloadReader();

  /// The message is valid until the next call, and within the turn. False: the disk says why.
  bool Read(uint64_t sequence, store::StoredMessage& message);
  /// Whether this server can read the object. False: as for Read().
  bool Reaches(const OffloadObject& object) { return Fetch(object, nullptr) != nullptr; }
  /// Whether the last of those has failed only because the bucket has not answered yet.
  bool is_waiting() const { return is_waiting_ && log().read_errors() <= waits_at_errors_; }

  /// While it is set, readers of an object that is missing wait for a newer list.
  void set_may_be_outdated(bool may) { may_be_outdated_ = may; }
  /// While it is set, the reader of a stub that no object has waits for the leader to remove that.
  void set_reports_removed(bool reports) { reports_removed_ = reports; }
  /// Such a sequence, once. 0: there is none.
  uint64_t TakeRemoved() { return std::exchange(removed_, 0); }

  /// Whether it has failed for good, or until the bucket works again.
  bool has_failed() const { return has_failed_; }

  /// A consumer with a filter waits for the last of these, and then wants the others, from the
  /// back. The more often it waits, the more of them are fetched side by side.
  void Prefetch(const std::string& consumer, std::span<const uint64_t> sequences);
  void WakeLater(const std::string& consumer) { consumers_.insert(consumer); }
  /// Whether a get whose read has just failed should wait, if it has done so since that time.
  bool MayPark(uint64_t since_ms) const;
  /// Calls `retry` in later turns until it returns true. The stream may have gone by then.
  void Park(std::function<bool()> retry);
  bool has_parked() const { return !parked_.empty(); }

  /// Before and after the deliveries of each turn.
  void BeginTurn();
  void EndTurn() {
    present_.reset();
    is_waiting_ = has_failed_ = false;
  }
  /// Of a read in the last seconds, or empty.
  std::string error() const;

 private:
  std::shared_ptr<const ChunkCache::Content> Fetch(const OffloadObject& object,
                                                   const ChunkPlace* place);
  bool Fail(const std::string& why);
  void Wait();
  bool OnAbsent(uint64_t sequence);
  void RetrySoon();

  void ReadAhead(const OffloadObject* object, size_t from, size_t chunks);

  const ChunkCache::Waiter waiter_;
  std::shared_ptr<const ChunkCache::Content> present_;
  ReadRuns runs_;
  ScatteredReads scattered_;
  std::set<std::string> consumers_;
  std::vector<std::function<bool()>> parked_;
  uint64_t retry_at_ms_ = UINT64_MAX;
  bool is_waiting_ = false;
  bool has_failed_ = false;
  bool may_be_outdated_ = false;
  bool reports_removed_ = false;
  uint64_t removed_ = 0;
  uint64_t waits_at_errors_ = 0;
  std::string error_;
  uint64_t failed_at_ms_ = 0;
  std::pair<uint64_t, uint64_t> failed_part_;  // object and chunk
};

}  // namespace martlet::jetstream
