// Keeps the old messages of one stream in a bucket.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "jetstream/offload/block_mover.h"
#include "jetstream/offload/offload_leader.h"
#include "jetstream/offload/offload_room.h"
#include "jetstream/offload/offload_status.h"

namespace martlet::jetstream {

/// Ownership: its context's, from Of() until nothing needs it.
/// Source:    docs/internals/offload.md.
class StreamOffload final : public OffloadPart {
 public:
  static StreamOffload& Of(Context& context);
  /// Lets a log of the context read through it.
  static void Attach(Context& context, store::MessageLog& log);
  /// Nothing if the stream does not offload. It also works outside of the turn.
  static std::optional<OffloadStatus> StatusOf(const Context& context);

  explicit StreamOffload(Context& context);
  ~StreamOffload();

  OffloadReader& reader() { return reader_; }
  /// Whether the files depend on the bucket, or may.
  bool needs_format() const;
  /// How often a Stream has ended, and with it perhaps answers that had not left.
  uint64_t resignations() const { return resignations_; }

  /// The worst among the servers of its replicas, if this one had so many bytes more.
  RoomLevel Room(int64_t more_bytes);

  /// After the input of a turn.
  void Continue();
  /// After its commit. False: it can be destroyed.
  bool EndTurn();
  /// Tells the totals how much of the stream is not on this disk.
  void CountUsage();

  /// Before the leader removes the message.
  void OnErased(uint64_t sequence);
  /// See OffloadLeader.
  bool AwaitsErasure(uint64_t sequence) {
    return !state().empty() && (leader_ == nullptr || leader_->AwaitsErasure(sequence));
  }
  void OnStreamEnded();
  void OnStubsCopied() {
    if (leader_ != nullptr) leader_->RestartRecall();
  }

 private:
  bool is_paused() const;
  bool offloads() const;
  bool is_used() const;
  void LogErrors();

  OffloadReader reader_{context_};
  BlockMover mover_{context_, reader_};
  std::unique_ptr<OffloadLeader> leader_;
  int64_t counted_bytes_ = 0;
  int64_t counted_local_bytes_ = 0;
  RoomLevel peers_room_ = RoomLevel::kEnough;
  uint64_t peers_room_until_ms_ = 0;
  uint64_t resignations_ = 0;
  uint64_t logs_from_ms_ = 0;
};

/// Whether a read of the context's log has just failed only because the bucket has yet to answer.
inline bool AwaitsBucket(const Context& context) {
  return context.offload != nullptr && context.offload->reader().is_waiting();
}

/// Whether it has failed because the bucket has, or the object is missing or damaged.
inline bool BucketHasFailed(const Context& context) {
  return context.offload != nullptr && context.offload->reader().has_failed();
}

}  // namespace martlet::jetstream
