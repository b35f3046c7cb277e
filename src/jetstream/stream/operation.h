// The changes of a stream, after all decisions are made. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>

#include "jetstream/sources/source_positions.h"
#include "store/message_log.h"
#include "store/record.h"

namespace martlet::jetstream {

/// Operations are results. Applying one consults no clock, limit or consumer, and applying it again
/// changes nothing. So any log that gets the same ones in the same order has the same messages.
/// Their views are borrowed.
namespace op {

/// The message has the sequence after the last one.
struct Append {
  store::StoredMessage message;
};
/// The next sequences, which Append and SkipTo assign, survive a crash together or not at all.
struct BeginBatch {
  uint64_t first = 0;
  uint64_t messages = 0;
  size_t bytes = 0;
};
/// All sequences up to this one are used up.
struct SkipTo {
  uint64_t sequence = 0;
  int64_t time_ns = 0;
};
struct Remove {
  uint64_t sequence = 0;
  bool lasting = true;  // see store::MessageLog
};
/// The removal of this message, which comes next, leaves its bytes in no file.
struct Erase {
  uint64_t sequence = 0;
};
struct RemoveBelow {
  uint64_t sequence = 0;
};
/// How far a source is copied. Another identity makes it begin anew.
struct SourcePosition {
  std::string_view key;
  std::string_view identity;
  SourcePositions::Place place;  // 0: none yet
  bool duplicate = false;
};

}  // namespace op

using Operation = std::variant<op::Append, op::BeginBatch, op::SkipTo, op::Remove, op::Erase,
                               op::RemoveBelow, op::SourcePosition>;

/// The only way by which a running stream changes its log and its positions.
class OperationTarget {
 public:
  OperationTarget(store::MessageLog& log, SourcePositions& positions)
      : log_(log), positions_(positions) {}

  void operator()(const op::Append& append) const {
    const store::StoredMessage& message = append.message;
    if (message.sequence <= last()) return;
    log_.Append(message.subject, message.headers, message.body, message.time_ns);
  }
  void operator()(const op::BeginBatch& batch) const {
    if (batch.first > last()) log_.BeginBatch(batch.messages, batch.bytes);
  }
  void operator()(const op::SkipTo& skip) const {
    if (skip.sequence > last()) log_.SkipTo(skip.sequence, skip.time_ns);
  }
  void operator()(const op::Remove& remove) const { log_.Remove(remove.sequence, remove.lasting); }
  void operator()(const op::Erase& erase) const { log_.PlanErasure(erase.sequence); }
  void operator()(const op::RemoveBelow& remove) const { log_.RemoveBelow(remove.sequence); }
  void operator()(const op::SourcePosition& position) const {
    SourcePositions::Track& track = positions_.Of(position.key);
    if (track.identity != position.identity) track = {.identity = std::string(position.identity)};
    if (position.place.original <= track.position()) return;
    track.unmarked = position.duplicate;
    track.places.push_back(position.place);
  }

 private:
  uint64_t last() const { return log_.state().last_sequence; }

  store::MessageLog& log_;
  SourcePositions& positions_;
};

}  // namespace martlet::jetstream
