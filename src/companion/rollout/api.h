// The connection to the system account, as the steps of an upgrade see it.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

namespace martlet::rollout {

struct Request {
  std::string subject;
  std::string body = {};
  bool has_reply = true;
};

/// Every call blocks, and connects again if the connection was lost.
///
/// Errors: kUnavailable if another attempt may succeed, kCancelled after an interrupt, and
///         kPermissionDenied if the server has refused a subject.
class Api {
 public:
  using Answers = std::vector<std::optional<std::string>>;

  /// Of the server that has the connection.
  virtual absl::StatusOr<std::string> ServerId() = 0;
  /// Sends the requests in order, and returns when the last one has its answer, with those that
  /// came before.
  virtual absl::StatusOr<Answers> Exchange(const std::vector<Request>& requests,
                                           std::chrono::nanoseconds timeout) = 0;
  virtual absl::Status Sleep(std::chrono::nanoseconds time) = 0;
  /// Lets calls work again after an interrupt.
  virtual void ClearInterrupt() = 0;

 protected:
  ~Api() = default;
};

}  // namespace martlet::rollout
