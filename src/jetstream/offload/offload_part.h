// What the parts of a StreamOffload have in common.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "jetstream/context.h"
#include "jetstream/offload/offload_state.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class ShardOffload;

/// When a step may be tried again, and why it has failed.
struct OffloadRetry {
  void Fail(std::string why, uint64_t now_ms);

  std::string error;
  uint64_t not_before_ms = 0;
  uint64_t pause_ms = 0;
};

/// Hides whether the context has a replica or a plain stream.
///
/// Thread: that of the engine, in the turn of the context.
class OffloadPart {
 public:
  explicit OffloadPart(Context& context) : context_(context), shard_(*context.engine.offload) {}
  OffloadPart(const OffloadPart&) = delete;
  OffloadPart& operator=(const OffloadPart&) = delete;

  /// The next three require it.
  bool has_log() const;
  const std::shared_ptr<store::MessageLog>& shared_log() const;
  store::MessageLog& log() const { return *shared_log(); }
  OffloadState& state() const;

 protected:
  ~OffloadPart() = default;

  uint64_t now_ms() const { return context_.timers.now(); }
  /// Asks for a turn by then.
  void WakeAt(uint64_t time_ms);
  /// Whether that time has come; otherwise WakeAt().
  bool IsDue(uint64_t time_ms);
  /// How much to copy in this turn. It grows with what is published, so as to keep up with that.
  size_t SliceBytes();
  /// For the next slice. The pause leaves the CPU to the threads of clients.
  void ContinueSoon();
  bool is_store_tight() const;
  /// Whether full blocks should leave before they are old.
  bool is_room_short() const;
  /// For a file in the stream's folder.
  uint64_t NewFileId() const;
  /// Of a plain stream: makes its log durable. False: the disk says why.
  bool SyncPlainLog();

  Context& context_;
  ShardOffload& shard_;

 private:
  uint64_t wakes_at_ms_ = 0;
  uint64_t sliced_at_ = 0;  // the last sequence
  Timer timer_ = Timer::Bind<&Context::WantWork>(&context_);
};

}  // namespace martlet::jetstream
