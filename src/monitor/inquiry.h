// A question to the shards, asked in pieces.
#pragma once

#include <optional>

#include "http/response.h"
#include "monitor/snapshot.h"

namespace martlet::monitor {

/// Over NATS, a server that has nothing to say to a request for all stays silent.
inline constexpr int kNoAnswer = 204;
inline http::Response NoAnswer() { return http::TextResponse(kNoAnswer, {}); }

/// Requests one piece after the other and combines them into the answer. Pure: the caller carries
/// the pieces to the shards and back.
class Inquiry {
 public:
  virtual ~Inquiry() = default;

  /// Prepares the next piece and returns the number of its shard, or nothing if the inquiry is
  /// complete.
  virtual std::optional<unsigned> Next(Piece& piece) = 0;
  /// Processes a filled piece. It may move data out of the piece.
  virtual void Take(Piece& piece) = 0;
  /// Returns the answer. REQUIRES: Next() has returned nothing.
  virtual http::Response Answer(const ServerSnapshot& server) = 0;
  /// Whether Answer() may also be called if the stream shard does not return its piece.
  virtual bool does_without_streams() const { return false; }
};

}  // namespace martlet::monitor
