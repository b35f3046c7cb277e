// The reply subjects of requests, and which request a reply belongs to.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <absl/status/statusor.h>

#include "companion/cli/session.h"

namespace martlet::cli {

/// Numbered subjects under one subscription. No number is given out twice, so a late reply is never
/// taken for that of another request. The subjects stay the same from one session to the next.
class Inbox {
 public:
  /// Call this or Connect() first.
  void Subscribe(Session& session);
  /// Opens a session that does not reconnect, and subscribes on it.
  absl::StatusOr<std::unique_ptr<Session>> Connect(const ConnectionFlags& flags);

  /// Returns the first of `count` new numbers.
  uint64_t Reserve(uint64_t count) { return std::exchange(next_, next_ + count); }
  std::string Subject(uint64_t number) const { return prefix_ + std::to_string(number); }
  std::string NewSubject() { return Subject(Reserve(1)); }
  /// UINT64_MAX if its subject has none.
  uint64_t NumberOf(const Received& reply) const;

 private:
  std::string prefix_;  // with its last dot
  uint64_t next_ = 0;
};

bool IsNoResponders(const Received& reply);

/// The error for such a reply to a request to JetStream.
absl::Status NoJetStreamResponders();

}  // namespace martlet::cli
