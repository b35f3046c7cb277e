// Requests with one answer each, and those to the JetStream API.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include "companion/cli/inbox.h"
#include "companion/cli/session.h"
#include "companion/client/jetstream_answers.h"

namespace martlet::cli {

/// Sends one request after the other, and waits for its answer. They share an inbox.
///
/// `session` is borrowed, and nobody else may read its messages meanwhile.
class Requests {
 public:
  /// `domain` is that of JetStream; empty: the one of the server.
  explicit Requests(Session& session, std::string_view domain = {});

  /// Errors: nobody listens, no answer within the session's timeout, an interrupt, a lost
  /// connection, and what the server has complained about meanwhile.
  absl::StatusOr<Received> Ask(std::string_view subject, const std::vector<Header>& headers,
                               std::string_view body);
  /// For an answer that may take longer. It hears of a complaint at once.
  void set_timeout(std::chrono::nanoseconds timeout) { timeout_ = timeout; }

  /// Asks the API, `verb` being "STREAM.INFO.ORDERS", and returns the JSON of its answer. Errors
  /// are also those that the API answers.
  absl::StatusOr<std::string> AskApi(const std::string& verb, std::string_view body);

  /// Asks for a list until it has all of it, and visits each element of `member` as JSON. `filter`
  /// is a JSON member for the requests, or empty.
  absl::Status AskForAll(const std::string& verb, std::string_view member, std::string_view filter,
                         absl::FunctionRef<void(const std::string& element)> visit);

 private:
  Session& session_;
  std::chrono::nanoseconds timeout_ = session_.timeout();
  Inbox inbox_;
  const std::string api_;  // "$JS.API."
};

}  // namespace martlet::cli
