// Takes requests into the accounts that export their services, and the responses back.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

#include "accounts/link.h"
#include "delivery/awaited_replies.h"
#include "delivery/message.h"
#include "delivery/origin.h"
#include "delivery/shard_core.h"
#include "subject/match_result.h"

namespace martlet::delivery {

class Delivery;

/// A request crosses on the shard of its publisher, and travels on as a message of the exporter's
/// account. Its response crosses back on the same shard. So other shards and servers know nothing
/// of the import.
///
/// Ownership: a part of Delivery.
/// Thread:    its shard's.
/// Bound:     a message passes kDepthMax imports in a row, and kCrossingsMax in all.
/// Source:    docs/internals/spec/subjects-and-routing.md section 5.
class ServiceImports {
 public:
  static constexpr size_t kDepthMax = 16;
  static constexpr size_t kCrossingsMax = 4096;

  ServiceImports(ShardCore& core, Delivery& delivery) : core_(core), delivery_(delivery) {}

  /// Follows the crossings of `match`, after its subscribers have had the message or the run.
  /// Returns whether anybody took it. This invalidates matches.
  [[gnu::noinline]] bool Cross(const Message& message, const Source& source,
                               const subject::MatchResult& match);
  /// The same for a message that another shard has sent: only the responses for this one.
  [[gnu::noinline]] bool Return(const Message& responses, const Source& source);

  /// Follows the imports of one message, and lets `deliver` publish each request.
  using Deliver = absl::FunctionRef<bool(const accounts::Link& link, const Message& request)>;
  bool Follow(const Message& message, const Source& source, const subject::MatchResult& match,
              Deliver deliver);

  AwaitedReplies& replies() { return replies_; }

 private:
  // What a message needs in the account behind one crossing.
  struct Frame {
    const accounts::Link* link = nullptr;  // null: of a response
    std::string subject, mapped, reply, info, payload, trail;
    std::array<char, 20> header_size{}, size{};
  };

  bool Request(const accounts::Link& link, const Message& message, const Source& source,
               Deliver deliver);
  std::string_view RemoteSubject(const accounts::Link& link, const Message& message, Frame& frame);
  std::string_view InfoFor(const accounts::Link& link, const Message& message, const Source& source,
                           bool is_pull, Frame& frame);
  bool ReturnOne(const Message& response, const Source& source);
  bool MayEnter(const accounts::Link* link, subject::AccountId account);

  ShardCore& core_;
  Delivery& delivery_;
  AwaitedReplies replies_{core_};
  std::array<Frame, kDepthMax> frames_;
  size_t depth_ = 0;
  size_t crossings_ = 0;
  std::string_view first_info_;  // of the request that began the chain
  std::string_view first_reply_;
  std::string server_info_;
  uint64_t next_warning_ms_ = 0;
};

/// Whether a subject that a mapping or an import has made can be published.
bool IsUsableSubject(std::string_view subject, std::string_view reply, const Options& options);

}  // namespace martlet::delivery
