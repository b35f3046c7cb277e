// The leader of a stream that is coming from another cluster.
#pragma once

#include <list>
#include <optional>

#include "jetstream/move/held_requests.h"
#include "jetstream/move/move_marks.h"
#include "jetstream/move/move_messages.h"
#include "jetstream/offload/move_check.h"
#include "jetstream/shared/stream_move.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

/// Pulls one page at a time. When it has caught up, it subscribes and tells the source so, which
/// promises the room for the rest. What is tagged for it waits until the stream has arrived.
class MoveTarget final : public StreamMove {
 public:
  MoveTarget(Stream& stream, StreamWriter& writer);
  ~MoveTarget() override { context_.awaits_move_tags = false; }

  bool Follow(bool was_serving) override;

 private:
  enum class Outcome : uint8_t { kTaken, kAgain, kNoRoom, kDiverged };

  bool Check(const Incoming& message) override;
  void OnTimer();
  void Pull();
  void OnPage(const Incoming& message);
  Outcome Take(const MovePage& page);
  /// False: some are left for the next page.
  bool RemoveRange(uint64_t first, uint64_t end);
  Outcome Compare(const MovePage& page);
  Outcome TakeEnd(const MoveEnd& end);
  void Listen();
  void OnForConsumer(const Incoming& message);

  Stream& stream_;
  StreamWriter& writer_;
  Context& context_ = stream_.context();
  const store::MessageLog& log_ = stream_.log();
  const MoveState move_ = stream_.config().move.value();
  std::optional<Inlet> pages_;  // until it has arrived
  MovePull pull_ = {.serial = context_.random.Next(), .bytes_max = 64 << 10};
  uint64_t timeout_ms_ = 0;  // 0: no pull is open
  uint64_t pulled_at_ = 0;
  size_t removals_left_ = 0;
  bool lacks_room_ = false;
  MoveCheck bucket_check_{context_, ""};
  MoveReport::Kind result_ = MoveReport::Kind::kNone;
  std::optional<MoveMarks> marks_;    // until all know that the source has parked
  std::list<Inlet> consumer_inlets_;  // until it has arrived; it has no consumers at first
  HeldRequests held_{stream_};
  Timer timer_ = Timer::Bind<&MoveTarget::OnTimer>(this);
};

}  // namespace martlet::jetstream
