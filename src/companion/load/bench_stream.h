// The stream that a benchmark makes on the server.
#pragma once

#include <cstdint>
#include <string>

#include <absl/status/statusor.h>

#include "companion/client/connection.h"
#include "companion/client/jetstream_answers.h"
#include "companion/load/stream_book.h"

namespace martlet::load {

/// The stream of a run on the server.
///
/// Lifetime: it is there from Create() to Remove(), or to the end of this object.
class BenchStream {
 public:
  BenchStream(const Plan& plan, const client::Peer& peer)
      : plan_(plan), peer_(peer), names_(plan) {}
  ~BenchStream() { (void)Remove(); }
  BenchStream(const BenchStream&) = delete;
  BenchStream& operator=(const BenchStream&) = delete;

  /// Errors: also a stream of this name that is there already.
  absl::Status Create();
  absl::Status AddConsumer(bool acknowledges);
  /// The number of messages that the consumer has delivered and still takes for unacknowledged.
  absl::StatusOr<int64_t> Unacknowledged() const;
  absl::Status Remove();

 private:
  absl::StatusOr<client::Members> Ask(const std::string& verb, const std::string& body) const;
  std::string Settings() const;

  const Plan& plan_;
  const client::Peer& peer_;
  const StreamNames names_;
  bool created_ = false;
};

}  // namespace martlet::load
