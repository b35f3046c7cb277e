// Holds the messages of a batch until the last one arrives. They are stored all or none.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"
#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/stream/open_batches.h"

namespace martlet::jetstream {

/// The open batches of a stream. Pure.
///
/// Bound:  kBytesMax in a stream. Unless configured otherwise, 1,000 messages in a batch, 50
///         batches in a stream and 1,000 in the server.
/// Source: docs/internals/spec/jetstream-api.md section 4, "Atomic batch".
class AtomicBatches {
 public:
  struct Message {
    std::string subject;
    std::string headers;
    std::string body;
  };
  struct Outcome {
    ApiError error;
    std::vector<Message> complete;  // all messages, if this was the last one
    std::string_view abandoned;     // why the batch has ended without being complete; else empty
  };

  /// See OpenBatches.
  AtomicBatches(const JetStreamOptions& options, std::atomic<size_t>& in_server)
      : options_(options), open_(options, in_server) {}

  /// `id` is the batch's, from the headers.
  Outcome Take(std::string_view id, const Incoming& message, uint64_t now_ms);
  /// Ends batches that have waited too long. Returns their ids.
  std::vector<std::string> Expire(uint64_t now_ms);
  void Clear();
  uint64_t next_timeout_ms() const { return open_.next_timeout_ms(); }

  /// Leaves out the batches that do not fit into `bytes_left`, which it reduces.
  void Export(handover::Writer& out, size_t& bytes_left) const;
  void Import(handover::Reader& in, uint64_t now_ms);

 private:
  static constexpr int64_t kMessagesMax = 1000;
  static constexpr size_t kBytesMax = size_t{128} << 20U;

  struct Batch {
    static constexpr size_t kPerStreamMax = 50;
    static constexpr size_t kPerServerMax = 1000;

    std::vector<Message> messages;
    size_t bytes = 0;
  };

  const JetStreamOptions& options_;
  OpenBatches<Batch> open_;
  size_t bytes_ = 0;
};

}  // namespace martlet::jetstream
