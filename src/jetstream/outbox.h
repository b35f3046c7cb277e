// The only way out of the engine for a message.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "jetstream/host.h"
#include "jetstream/message_queue.h"

namespace martlet::jetstream {

struct Context;

/// Names a commit. Later ones have higher numbers, from 1 on.
using Ticket = uint64_t;

/// Holds the responses and other messages, in order, until all that they speak of is stored. It
/// applies the rules of subject/reserved.h to each of them.
///
///   Send() --> collected --Seal()--> a batch for each ticket --Release()--> clients
///
/// Ownership: its context's.
/// Bound:     that of whoever seals batches.
class Outbox {
 public:
  explicit Outbox(Context& context);

  /// Returns false if the message is known to have reached nobody.
  bool Send(const Outgoing& message);
  /// For what leaves in another way: calls `send` when a message would leave, and never if that
  /// would be dropped. It must not wait, and may be called outside a turn.
  void Defer(std::function<void()> send);

  /// What `send` sends leaves at once, ahead of all that waits. It must depend on nothing stored.
  void Bypass(const std::function<void()>& send);

  /// A turn begins, which will commit. Between turns, Send() asks for one.
  void Collect() { state_ = State::kCollecting; }
  /// The collected messages wait for that ticket.
  void Seal(Ticket ticket);
  /// Sends the batches up to that ticket, or a refusal as Open() does. It may be called outside a
  /// turn.
  void Release(Ticket last, std::string_view refusal = {});
  /// Sends of the batches up to that ticket only what may precede its commit, as Release() does.
  void ReleaseEarly(Ticket last);
  /// Sends the collected messages; until Close(), further ones are sent at once. If there is a
  /// refusal, waiting clients get it instead of their responses. REQUIRES: no batch waits.
  void Open(std::string_view refusal = {});
  /// Drops all messages.
  void Discard() {
    Drop([](const Outgoing&) {});
  }
  /// The same, and shows each of them.
  void Drop(absl::FunctionRef<void(const Outgoing&)> visit);
  void Close() { state_ = State::kBetweenTurns; }

  /// Of all messages that have not left.
  size_t unsent_bytes() const {
    size_t sum = bytes();
    for (const Batch& batch : sealed_) sum += batch.messages.bytes();
    return sum;
  }

  // Of the collected messages.

  bool empty() const { return collected_.messages.empty() && collected_.deferred.empty(); }
  size_t bytes() const { return collected_.messages.bytes(); }
  /// Whether one of them answers a request.
  bool has_responses() const { return has_responses_; }
  /// Whether ReleaseEarly() would leave some.
  bool needs_commit() const { return needs_commit_ || !collected_.deferred.empty(); }
  /// Whether the turn should commit before it takes more input.
  bool is_full() const { return bytes() > kCollectedBytesMax; }

 private:
  static constexpr size_t kCollectedBytesMax = size_t{2} << 20;

  enum class State : uint8_t { kBetweenTurns, kCollecting, kOpen };

  struct Item {
    AccountId account;
    Purpose purpose;
    bool is_request;
    Barrier barrier;
    bool may_precede_commit;
  };
  struct Batch {
    MessageQueue<Item, 5> messages;  // subject, shown subject, reply, headers and body
    std::vector<std::function<void()>> deferred = {};
    Ticket ticket = 0;
    bool has_only_late = false;  // after ReleaseEarly()
  };

  static Outgoing MessageOf(const Item& item, const std::array<std::string_view, 5>& parts);
  void SendAll(Batch& batch, std::string_view refusal);
  bool Publish(Outgoing message);
  void Refuse(const Outgoing& response, std::string_view refusal);

  Context& context_;
  State state_ = State::kBetweenTurns;
  bool has_responses_ = false;
  bool needs_commit_ = false;
  Batch collected_;
  std::list<Batch> sealed_;  // unlike a deque, it takes no memory in an idle stream
};

}  // namespace martlet::jetstream
