// One side of a migration, as the steps see it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "companion/migrate/answers.h"

namespace martlet::migrate {

struct Request {
  std::string verb;  // "STREAM.INFO.ORDERS"
  std::string body = {};
};

/// A client of one account on one cluster. Every call blocks. Errors say which side they are from.
class Api {
 public:
  static constexpr size_t kWindowMax = 256;

  struct Message {
    std::string reply;
    std::string payload;
    std::string status;  // "408 No Interest", or empty
  };

  /// Returns the answers in the order of the requests, of which at most `window` are under way. A
  /// request is repeated while servers or leaders are away, for a limited time.
  virtual std::vector<Answer> AskAll(const std::vector<Request>& requests, size_t window) = 0;
  /// For what must not be repeated. Returns the payload of the answer.
  virtual absl::StatusOr<std::string> AskOnce(const std::string& subject,
                                              std::string_view body) = 0;

  /// Returns a new subject whose messages Next() returns. Those for the one before are dropped.
  /// Without `is_exact` a wildcard covers it, which other servers have long known. A snapshot waits
  /// two seconds for a subscriber of its exact subject.
  virtual std::string Listen(bool is_exact) = 0;
  /// kDeadlineExceeded if none arrives within that time.
  virtual absl::StatusOr<Message> Next(uint64_t wait_ns) = 0;
  /// Returns when the server has taken or refused the message.
  virtual absl::Status Publish(const std::string& subject) = 0;
  /// kCancelled after an interrupt.
  virtual absl::Status Sleep(uint64_t ns) = 0;
  /// The largest message that its server takes.
  virtual uint64_t max_payload() const = 0;
  /// The name of its server's cluster, or empty.
  virtual std::string cluster() const = 0;

 protected:
  ~Api() = default;
};

}  // namespace martlet::migrate
