// A connection for the verbs, with blocking calls and a queue of received messages.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/cli/connection_flags.h"
#include "companion/cli/text.h"
#include "companion/client/connection.h"
#include "companion/client/runtime.h"

namespace martlet::cli {

/// A message that owns its texts.
struct Received {
  std::string subject;
  std::string reply;
  std::vector<Header> headers;
  std::string payload;
  uint64_t sid = 0;
};

/// Connects, waits, and reconnects if requested.
///
/// Thread:     one. Every blocking call also answers PINGs from the server. After
///             CatchInterrupts(), a signal interrupts blocking calls.
/// Memory:     at most kQueuedMax unread messages. More are dropped, which is logged once.
class Session final : client::Connection::Handler {
 public:
  static constexpr size_t kQueuedMax = size_t{1} << 19;  // nats.go's limit for a subscription
  static constexpr size_t kErrorsMax = 1024;
  /// What happens after a lost connection: an error from the next call, or unlimited attempts to
  /// reconnect.
  enum class WhenLost : uint8_t { kFail, kReconnect };

  /// Connects to the first server that accepts the connection.
  static absl::StatusOr<std::unique_ptr<Session>> Open(const ConnectionFlags& flags,
                                                       WhenLost when_lost);
  /// Connects to one server only.
  static absl::StatusOr<std::unique_ptr<Session>> OpenTo(const ConnectionFlags& flags,
                                                         const client::Peer& peer,
                                                         WhenLost when_lost);
  /// Closes the connection. Output that was not flushed can be lost.
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  /// Returns the number that its messages carry.
  uint64_t Subscribe(std::string_view subject, std::string_view queue);
  /// Ends the subscription after `max` messages in total; 0: at once.
  void Unsubscribe(uint64_t sid, uint64_t max);

  /// Queues a message. Returns an error if no server would accept it.
  absl::Status Publish(std::string_view subject, std::string_view reply,
                       const std::vector<Header>& headers, std::string_view payload);
  /// The same with a whole header block, which is sent unchanged.
  absl::Status PublishBlock(std::string_view subject, std::string_view reply,
                            std::string_view block, std::string_view payload);
  /// Waits until the server has answered a PING after all output. Returns the errors that it has
  /// sent since the last call.
  absl::Status Flush();
  /// The first kErrorsMax errors that the server has sent since the last call, one by one.
  std::vector<std::string> TakeErrors() { return std::exchange(errors_, {}); }

  /// Returns the next message. Waits at most until the monotonic time `deadline_ns`. Returns
  /// nothing after the deadline, an interrupt, or the loss of the connection; see lost().
  std::optional<Received> Next(uint64_t deadline_ns);
  /// Waits until the deadline, an interrupt or the end of the connection.
  void WaitUntil(uint64_t deadline_ns);
  /// Handles pending events without waiting.
  void Pump();

  /// The reason why the connection is permanently lost, or OK.
  const absl::Status& lost() const { return lost_; }
  std::string NewInbox() const;
  const client::Connection& connection() const { return *connection_; }
  const client::Peer& peer() const { return peer_; }
  std::chrono::nanoseconds timeout() const { return timeout_; }

 private:
  struct Subscription {
    uint64_t sid;
    std::string subject, queue;
    uint64_t left;  // remaining messages; 0: no limit
  };

  Session(const ConnectionFlags& flags, const client::Peer& peer, WhenLost when_lost);
  absl::Status Connect();
  void Turn(uint64_t deadline_ns);
  void KeepAlive(uint64_t now_ns);
  void Count(uint64_t sid);

  void OnReady(client::Connection& connection) override;
  void OnInput(client::Connection& connection) override;
  void OnPong(client::Connection& connection, uint64_t number) override;
  void OnError(client::Connection& connection, std::string_view text) override;
  void OnClosed(client::Connection& connection, const absl::Status& why) override;

  const client::Peer peer_;
  const std::chrono::nanoseconds timeout_;
  const std::string inbox_prefix_;
  WhenLost when_lost_;
  bool was_ready_ = false;
  std::unique_ptr<client::Runtime> runtime_;
  std::unique_ptr<client::Connection> connection_;
  std::vector<Subscription> subscriptions_;
  uint64_t last_sid_ = 0;
  std::deque<Received> queued_;
  bool dropping_ = false;
  uint64_t pings_ = 0;  // numbers of the last sent and the last answered PING
  uint64_t pongs_ = 0;
  uint64_t next_ping_ns_ = 0;
  uint64_t attempts_ = 0;  // since the last successful connection
  uint64_t next_attempt_ns_ = 0;
  std::string complaint_;  // error from the server since the last Flush()
  std::vector<std::string> errors_;
  absl::Status lost_;
};

/// Returns the monotonic time after `wait`.
uint64_t DeadlineIn(std::chrono::nanoseconds wait);

}  // namespace martlet::cli
