#include "jetstream/stream/atomic_batches.h"

#include <optional>
#include <utility>

#include "base/go_parse.h"
#include "jetstream/headers.h"

namespace martlet::jetstream {
namespace {

ApiError Incomplete() { return {10176, "atomic publish batch is incomplete"}; }

}  // namespace

AtomicBatches::Outcome AtomicBatches::Take(std::string_view id, const Incoming& message,
                                           uint64_t now_ms) {
  if (id.size() > kBatchIdBytesMax) return {{10179, "atomic publish batch ID is invalid"}, {}, {}};
  const std::optional<int64_t> sequence =
      base::ParseGoInt(HeaderOf(message.headers, "Nats-Batch-Sequence"));
  if (!sequence || *sequence < 1) {
    return {{10175, "atomic publish sequence is missing"}, {}, {}};
  }
  const std::string_view commit = HeaderOf(message.headers, "Nats-Batch-Commit");
  const bool ends_before = commit == "eob";  // this message is not one of the batch
  Batch* batch = open_.Touch(id, now_ms);
  const auto end = [&](Outcome outcome) {
    if (batch != nullptr) bytes_ -= batch->bytes;
    open_.Remove(id);
    return outcome;
  };
  if (!commit.empty() && commit != "1" && !ends_before) {
    return end({{10200, "atomic publish batch commit is invalid"}, {}, {}});
  }
  const int64_t limit =
      options_.max_batch_messages > 0 ? options_.max_batch_messages : kMessagesMax;
  const size_t bytes = message.subject.size() + message.headers.size() + message.body.size();
  if (*sequence - (ends_before ? 1 : 0) > limit || bytes_ + bytes > kBytesMax) {
    return end({{10199, "atomic publish batch is too large: " + std::to_string(limit)},
                {},
                batch != nullptr ? "large" : ""});
  }
  if (batch == nullptr) {
    if (*sequence != 1 || ends_before) return {Incomplete(), {}, {}};
    batch = open_.Add(id, now_ms);
    if (batch == nullptr) return {{10210, "atomic publish too many inflight", 429}, {}, {}};
  }
  if (!HasApiLevel(message.headers)) return end({ApiLevelRequired(), {}, "unsupported"});
  if (static_cast<size_t>(*sequence) != batch->messages.size() + 1) {
    return end({Incomplete(), {}, "incomplete"});
  }
  if (ends_before) {
    AddHeader(batch->messages.back().headers, "Nats-Batch-Commit", "1");
  } else {
    batch->messages.push_back({std::string(message.subject),
                               WithoutApiLevel(StoredHeaders(message.headers)),
                               std::string(message.body)});
    batch->bytes += bytes;
    bytes_ += bytes;
  }
  if (commit.empty()) return {};
  return end({{}, std::move(batch->messages), {}});
}

std::vector<std::string> AtomicBatches::Expire(uint64_t now_ms) {
  std::vector<std::string> ended;
  open_.Expire(now_ms, [&](const std::string& id, const Batch& batch) {
    ended.push_back(id);
    bytes_ -= batch.bytes;
  });
  return ended;
}

void AtomicBatches::Clear() {
  open_.Clear();
  bytes_ = 0;
}

}  // namespace martlet::jetstream
