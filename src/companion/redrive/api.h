// The connection, as the steps of a redrive see it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "companion/redrive/answer.h"

namespace martlet::redrive {

struct Request {
  std::string subject;
  std::string body = {};
  std::string headers = {};   // a whole block, or empty
  bool is_repeatable = true;  // false: after a wait it could mean something else, or do harm
  bool is_message = false;    // several streams may answer it
};

class Api {
 public:
  /// Sends the requests in order without waiting for each, and returns their answers in that order.
  /// Those without an answer are repeated if all may be, for a limited time, while servers or
  /// leaders are away. A subject that the user may not publish to gives kPermissionDenied.
  virtual std::vector<Answer> AskAll(const std::vector<Request>& requests) = 0;
  /// For each of the last messages, the acks and refusals that came after its answer, also during
  /// later requests.
  virtual std::vector<std::vector<Answer>> TakeFurtherAnswers() = 0;
  /// Whether the user has asked to stop. AskAll() still works then, but waits less.
  virtual bool IsInterrupted() = 0;
  /// Of the server that it was last connected to.
  virtual int64_t max_payload() const = 0;
  virtual std::string domain() const = 0;

 protected:
  ~Api() = default;
};

}  // namespace martlet::redrive
