// Messages that have come before the interest that they need. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_set.h>
#include <absl/functional/function_ref.h>

#include "proto/route_parser.h"
#include "subject/filter.h"

namespace martlet::session {

/// The answer to the creation of a consumer leaves by its own server's gateway, while its interest
/// takes a route to the server at which requests enter. So the first pull can be there first.
///
/// Ownership:  an inbound gateway, EarlyReads or EarlyRequests. What waits ends with that,
/// unanswered. Invariants: messages on one subject leave in the order in which they came. Bound:
/// kCountMax messages and kBytesMax, each for kWaitNs.
class UnmatchedMessages {
 public:
  static constexpr size_t kCountMax = 256;
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr uint64_t kWaitNs = 500'000'000;
  static constexpr uint64_t kMatchAgainMs = 5;

  using IsWanted = absl::FunctionRef<bool(subject::AccountId, std::string_view)>;
  using Publish =
      absl::FunctionRef<void(subject::AccountId, const proto::RouteOp&, uint64_t sender)>;

  /// With `awaits_replies`, all that is said of subjects holds for the reply subjects.
  explicit UnmatchedMessages(bool awaits_replies = false) : awaits_replies_(awaits_replies) {}

  bool empty() const { return waiting_.empty(); }
  /// Whether a message on this subject waits, in any account.
  bool Has(std::string_view subject) const;
  /// Copies the message. False: there is no room.
  bool Add(subject::AccountId account, const proto::RouteOp& op, uint64_t now_ns,
           uint64_t sender = 0);
  /// Passes on those that are wanted now, and those that have waited long enough.
  void Release(uint64_t now_ns, IsWanted is_wanted, Publish publish);

 private:
  struct Waiting {
    subject::AccountId account;
    uint64_t sender;
    uint64_t end_ns;
    uint32_t header_bytes;
    std::string subject, reply, queues, origin, header_size, size;
    std::string line;  // the payload and its CRLF

    size_t bytes() const { return subject.size() + reply.size() + queues.size() + line.size(); }
  };

  void Keep(Waiting message);
  const std::string& Awaited(const Waiting& one) const {
    return awaits_replies_ ? one.reply : one.subject;
  }

  const bool awaits_replies_;
  std::deque<Waiting> waiting_;
  absl::flat_hash_set<std::string> subjects_;
  size_t bytes_ = 0;
};

}  // namespace martlet::session
