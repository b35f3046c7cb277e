// Tells all servers which copy of a moving stream is to take a message.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "jetstream/stream/stream.h"
#include "subject/move_mark.h"

namespace martlet::jetstream {

/// For the pull requests, and for the acks, of all consumers of that stream.
std::vector<std::string> ConsumerFiltersOf(const std::string& stream);

/// The marks of subject/move_mark.h on all that a stream takes, for as long as this lives. They
/// name the other copy.
///
/// Thread: that of the engine, in the stream's turn.
class MoveMarks {
 public:
  /// How long a silent server can delay a move. What it sends later for the source is not stored.
  static constexpr uint64_t kTimeoutMs = 2000;

  MoveMarks(const Stream& stream, subject::MoveRank rank);

  /// Whether all servers know the subscriptions before the first call, and what they have sent
  /// until then has come. Call it again and again.
  bool AreKnown();
  /// Removes the marks. AreKnown() then tells whether all servers know that.
  void Remove();

 private:
  Context& context_;
  const AccountId account_;
  std::vector<std::shared_ptr<void>> marks_;
  uint64_t ends_at_ = 0;
  uint64_t route_fence_ = 0;
  uint64_t asked_at_ = 0;
  std::shared_ptr<uint64_t> answered_at_;  // 0: not yet
};

}  // namespace martlet::jetstream
