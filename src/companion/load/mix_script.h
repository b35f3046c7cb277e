// What happens in the production mix, message by message. It depends only on the plan.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "companion/load/contents.h"
#include "companion/load/mix_layout.h"
#include "companion/load/schedule.h"

namespace martlet::load {

/// The properties of a message that follow from its number, so that a receiver knows them too.
struct MixShape {
  uint32_t payload_bytes = 0;
  std::string_view headers;  // the block; empty: none
  bool request = false;
  bool own_subscription = false;  // for the inbox of this request, instead of the shared wildcard
};
MixShape MixShapeOf(const Plan& plan, uint64_t number);

/// The identity of a message, as its payload carries it.
struct MixMessage {
  uint64_t number = 0;    // among all messages of the run
  uint32_t subject = 0;   // for a request: what it is about
  uint16_t position = 0;  // among the events of its subject; wraps around
  int64_t due_ns = 0;

  Head ToHead() const { return {subject, number << 16 | position, due_ns}; }
  static MixMessage From(const Head& head) {
    return {head.sequence >> 16, head.stream, static_cast<uint16_t>(head.sequence),
            head.intended_ns};
  }
};

/// A consumer replaces its short-lived subscription with this one.
struct MixChurn {
  uint32_t consumer = 0;
  MixSubscription subscription;
};

/// Yields the messages of a run in the order of their numbers, and the churn between them. Churn
/// is tied to messages and not to time, so that a faster server gets the same mix.
class MixScript {
 public:
  /// Borrows `plan` and `layout`. `zipf` is MakeZipf(plan).
  MixScript(const Plan& plan, const MixLayout& layout, std::shared_ptr<const ZipfTable> zipf);

  /// In nanoseconds since the start of the run; 0 without a rate.
  int64_t next_due() const { return next_due_; }

  struct Step {
    MixMessage message;
    MixShape shape;
    std::optional<MixChurn> churn;
  };
  Step Next();

 private:
  MixChurn NextChurn();

  const Plan& plan_;
  const MixLayout& layout_;
  Arrivals arrivals_;
  SubjectPicker picker_;
  base::Random random_;
  std::vector<uint16_t> positions_;  // the next one, by subject
  uint64_t number_ = 0;
  int64_t next_due_;
};

/// Like DescribeSchedule(). A line has due time in ns, producer, subject, number, payload bytes,
/// and the words "headers", "request", "own-inbox" and "churn=FILTER" where they apply.
std::string DescribeMixSchedule(const Plan& plan, uint64_t count);

}  // namespace martlet::load
