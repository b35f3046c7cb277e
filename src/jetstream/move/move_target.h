// The leader of a stream that is coming from another cluster.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "jetstream/move/move_messages.h"
#include "jetstream/offload/move_check.h"
#include "jetstream/replication/transfer/transfer_rules.h"
#include "jetstream/shared/stream_move.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

/// Pulls one page at a time. From the freeze on it keeps the publishes, and on arrival it handles
/// those that the source has not.
///
/// Bound: kKeptBytesMax of publishes; further ones get no answer.
class MoveTarget final : public StreamMove {
 public:
  static constexpr size_t kKeptBytesMax = size_t{32} << 20;

  MoveTarget(Stream& stream, StreamWriter& writer);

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
  void HandleKept();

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
  const std::shared_ptr<bool> is_heard_ = std::make_shared<bool>();
  std::optional<std::vector<note::Request>> kept_{std::in_place};
  size_t kept_bytes_ = 0;
  std::optional<HandledMessages> handled_;
  Timer timer_ = Timer::Bind<&MoveTarget::OnTimer>(this);
};

}  // namespace martlet::jetstream
