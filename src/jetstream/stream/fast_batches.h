// Fast batches: each message is stored at once, and one ack covers many of them.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>
#include <vector>

#include <absl/functional/function_ref.h>

#include "handover/fields.h"
#include "jetstream/api_error.h"
#include "jetstream/stream/open_batches.h"

namespace martlet::jetstream {

/// Ends the reply subject of every message of a fast batch.
inline constexpr std::string_view kFastBatchSuffix = ".$FI";

/// The fields of `<inbox>.<id>.<flow>.<gap>.<sequence>.<operation>.$FI`.
struct FastBatchRequest {
  /// In the order of their numbers. The messages of the last two are not stored.
  enum class Operation : uint8_t { kStart, kAppend, kCommit, kEndOfBatch, kPing };

  std::string_view id;
  uint64_t window_max = 0;  // the publisher wants an ack at least once in so many messages
  bool allows_gaps = false;
  uint64_t sequence = 0;
  Operation operation = Operation::kStart;
};

/// Returns nothing if the subject does not have that form. The result borrows from it.
std::optional<FastBatchRequest> ParseFastBatchReply(std::string_view reply);

/// The open fast batches of a stream: decides what to store and what to answer. Pure.
///
/// Bound:  1,000 batches in a stream and 50,000 in the server, unless configured otherwise. A batch
///         holds no messages.
/// Source: docs/internals/spec/jetstream-api.md section 4, "Fast batch".
class FastBatches {
 public:
  /// The batch is handled up to `sequence`; the next ack follows after `window` more messages.
  struct FlowAck {
    uint64_t sequence;
    uint64_t window;
  };
  struct Gap {
    uint64_t expected;
    uint64_t received;
  };
  /// The stream has refused one message.
  struct MessageError {
    uint64_t sequence;
    ApiError error;
  };
  /// The batch has ended after `count` sequences.
  struct FinalAck {
    uint64_t stream_sequence;
    uint64_t count;
    bool duplicate;
  };
  /// An ApiError is answered like that of an ordinary publish.
  using Response = std::variant<FlowAck, Gap, MessageError, FinalAck, ApiError>;
  using Responses = std::vector<Response>;

  struct StoreResult {
    ApiError error;
    uint64_t sequence = 0;
    bool duplicate = false;
  };

  /// See OpenBatches.
  FastBatches(const JetStreamOptions& options, std::atomic<size_t>& in_server)
      : open_(options, in_server) {}

  /// Calls `store` if the message belongs into the stream. Most messages get no response.
  Responses Take(const FastBatchRequest& request, std::string_view headers, uint64_t now_ms,
                 absl::FunctionRef<StoreResult()> store);
  void Abandon(std::string_view id) { open_.Remove(id); }
  /// Forgets the batches that have timed out. Their messages stay, so there is no advisory.
  void Expire(uint64_t now_ms);
  void Clear() { open_.Clear(); }
  uint64_t next_timeout_ms() const { return open_.next_timeout_ms(); }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, uint64_t now_ms);

 private:
  struct Batch {
    static constexpr size_t kPerStreamMax = 1000;
    static constexpr size_t kPerServerMax = 50'000;

    uint64_t received = 0;         // the highest sequence of the batch
    uint64_t acked = 0;            // that of the last flow ack
    uint64_t stream_sequence = 0;  // of its last stored message
    uint64_t window = 1;
    uint64_t window_max = 1;
    bool allows_gaps = false;
  };

  void OnPing(const FastBatchRequest& request, Batch& batch, Responses& out);
  void OnMessage(const FastBatchRequest& request, Batch& batch,
                 absl::FunctionRef<StoreResult()> store, Responses& out);
  /// Returns whether an ack was due.
  bool AckFullWindows(Batch& batch, Responses& out) const;
  /// Destroys `batch`.
  void Commit(std::string_view id, const Batch& batch, Responses& out);

  OpenBatches<Batch> open_;
};

}  // namespace martlet::jetstream
