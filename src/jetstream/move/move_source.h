// The leader of a stream that is leaving its cluster.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "jetstream/move/move_marks.h"
#include "jetstream/move/move_messages.h"
#include "jetstream/shared/stream_move.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

/// Answers the pulls of the target. The leader that sees the decision hands all new messages to the
/// target, and stores those that were already on their way to it. Then it parks the stream, and
/// sends the rest. Any later leader begins parked, because that rest may have been sent.
///
/// Bound: kNotesMax removals, beyond which a new session begins.
class MoveSource final : public StreamMove {
 public:
  static constexpr size_t kNotesMax = 1 << 20;

  MoveSource(Stream& stream, StreamWriter& writer);
  ~MoveSource() override { stream_.set_observer(nullptr); }

  bool Follow(bool was_serving) override;

 private:
  bool Check(const Incoming& /*message*/) override { return is_draining_; }
  void OnOperation(const Operation& operation);
  void OnPull(const Incoming& message);
  // False: the disk has refused a read.
  bool AddRuns(const MovePull& pull, MovePage& page);
  bool AddMessages(const MovePull& pull, MovePage& page);
  void AddRemovedIds(uint64_t after, uint64_t bytes_max, MovePage& page);
  void Answer(MovePull pull);
  void OnTimer();
  MoveEnd MakeEnd();

  Stream& stream_;
  StreamWriter& writer_;
  Context& context_ = stream_.context();
  const store::MessageLog& log_ = stream_.log();
  const MoveState move_ = stream_.config().move.value();
  Inlet pulls_;
  uint64_t session_ = 0;
  uint64_t removals_taken_ = 0;
  uint64_t sent_up_to_ = 0;
  std::deque<uint64_t> removed_;
  std::optional<MoveMarks> marks_;   // from the decision on
  std::optional<MovePull> waiting_;  // until it has parked
  Timer timer_ = Timer::Bind<&MoveSource::OnTimer>(this);
};

}  // namespace martlet::jetstream
