// The only way out of the engine for a message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "jetstream/host.h"
#include "jetstream/message_queue.h"

namespace martlet::jetstream {

struct Context;

/// Holds the responses and other messages, in order, until all that they speak of is stored. It
/// applies the rules of subject/reserved.h to each of them.
///
/// Ownership: its context's.
class Outbox {
 public:
  explicit Outbox(Context& context);

  /// Returns false if the message is known to have reached nobody.
  bool Send(const Outgoing& message);
  /// A turn begins, which will call Open(). Between turns, Send() asks for one.
  void Collect() { state_ = State::kCollecting; }
  /// Sends the collected messages; until Close(), further ones are sent at once. If there is a
  /// refusal, waiting clients get it instead of their responses.
  void Open(std::string_view refusal = {});
  /// Drops the collected messages.
  void Discard();
  /// Whether one of them answers a request.
  bool has_responses() const { return has_responses_; }
  /// Whether the turn should commit and send before it takes more input.
  bool is_full() const { return held_.bytes() > kHeldBytesMax; }
  void Close() { state_ = State::kBetweenTurns; }

 private:
  static constexpr size_t kHeldBytesMax = size_t{2} << 20;

  enum class State : uint8_t { kBetweenTurns, kCollecting, kOpen };
  struct Item {
    AccountId account;
    Purpose purpose;
    bool is_request;
  };

  bool Publish(Outgoing message);
  void Refuse(const Outgoing& response, std::string_view refusal);

  Context& context_;
  State state_ = State::kBetweenTurns;
  bool has_responses_ = false;
  MessageQueue<Item, 5> held_;  // subject, shown subject, reply, headers and body
};

}  // namespace martlet::jetstream
