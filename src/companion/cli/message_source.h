// The messages that `pub` and `req` send, from the command line or from standard input.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/cli/cli11.h"
#include "companion/cli/session.h"
#include "companion/cli/text.h"

namespace martlet::cli {

/// The arguments that both verbs share.
struct MessageFlags {
  std::string subject;
  std::string body;
  bool body_given = false;
  std::vector<std::string> headers;
  int64_t count = 1;
  bool templates = true;
  bool force_stdin = false;
  std::string send_on = "eof";  // or "newline"
};

/// Adds the arguments to a verb. `flags` is borrowed until the parsing is done.
void AddMessageFlags(CLI::App& verb, MessageFlags& flags);

/// One message, created from the flags.
struct Composed {
  std::string subject;
  std::string body;
  std::vector<Header> headers;
};

/// Returns one body after the other: the one on the command line, all of standard input, or its
/// lines.
///
/// Standard input is read if no body is given and either --force-stdin is set or standard output is
/// a terminal, as in `nats`. Otherwise the body is empty.
class MessageSource {
 public:
  /// `flags` is borrowed. With `quiet`, it does not log that it reads standard input.
  MessageSource(const MessageFlags& flags, bool quiet);

  /// Reads the next body. Returns false if there is none. Keeps `session` alive while it waits for
  /// input. Errors: standard input, an interrupt, a lost connection.
  absl::StatusOr<bool> Advance(Session& session);

  /// Returns message `number`, counted from 1, with the body of the last Advance(). An invalid
  /// template in the body is logged and sent unchanged. In a header it is an error, and so is a
  /// header without a colon.
  absl::StatusOr<Composed> Compose(int64_t number) const;

 private:
  absl::Status ReadMore(Session& session);

  const MessageFlags& flags_;
  const bool from_input_;
  bool first_ = true;
  bool input_ended_ = false;
  std::string input_;  // input that was not yet returned
  std::string body_;
};

/// Expands `text`. If it is invalid, logs `Could not parse WHAT template: ...` and returns it
/// unchanged.
std::string ExpandOrLog(const std::string& text, const std::string& what, int64_t count,
                        std::string_view request);

/// Returns the headers given as "Name: value", with expanded values.
absl::StatusOr<std::vector<Header>> ComposeHeaders(const std::vector<std::string>& given,
                                                   int64_t count);

}  // namespace martlet::cli
