// Holds the messages of a batch until the last one arrives. They are stored all or none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/api_error.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// The open batches of a stream. Pure.
///
/// Bound:  50 batches of 1,000 messages, and kBytesMax in all of them.
/// Source: docs/spec/jetstream-api.md section 4, "Atomic batch".
class AtomicBatches {
 public:
  static constexpr int64_t kSilenceNs = 10 * kSecondNs;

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

  /// `id` is the batch's, from the headers.
  Outcome Take(std::string_view id, const Incoming& message, int64_t now_ns);
  /// Ends batches that have waited too long. Returns their ids.
  std::vector<std::string> Expire(int64_t now_ns);
  bool empty() const { return batches_.empty(); }

 private:
  static constexpr size_t kBatchesMax = 50;
  static constexpr size_t kMessagesMax = 1000;
  static constexpr size_t kBytesMax = size_t{128} << 20U;

  struct Batch {
    std::vector<Message> messages;
    size_t bytes = 0;
    int64_t last_ns = 0;
  };
  using Batches = std::map<std::string, Batch, std::less<>>;

  void End(Batches::iterator batch);

  Batches batches_;
  size_t bytes_ = 0;
};

}  // namespace martlet::jetstream
