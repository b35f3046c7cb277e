// Turns the copy of a dead message back into that message. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

namespace martlet::redrive {

/// A message of the dead-letter stream, as it is stored.
struct Copy {
  uint64_t sequence = 0;
  std::string time;  // when the copy was stored
  std::string subject;
  std::string headers;
  std::string body;
};

/// What is published for a copy, with the body of that copy.
struct DeadLetter {
  std::string stream;  // its origin
  std::string consumer;
  std::string reason;
  std::string subject;
  std::string headers;              // a block with the application's headers and a new id
  std::string stream_created = {};  // tells the origin from its namesakes; empty: any will do
  bool is_verified = false;         // the stream that holds it has seen that a server wrote it
};

/// Whether `name` can be that of a stream, and so be one token of a request's subject.
bool IsStreamName(std::string_view name);

/// Whether the subject is literal and has no meaning to a server.
absl::Status CheckSubject(std::string_view subject);

/// `holder` is the name of the dead-letter stream. The id depends only on it and on the copy.
///
/// The subject passes CheckSubject(). All headers that begin with `Nats-` or
/// `Martlet-` are dropped, so that those which later servers will obey are covered too.
///
/// Errors: why the copy must not be published. The text is the same for all copies with that fault.
absl::StatusOr<DeadLetter> ReadDeadLetter(std::string_view holder, const Copy& copy);

}  // namespace martlet::redrive
