#include "jetstream/stream/fast_batches.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "jetstream/headers.h"

namespace martlet::jetstream {
namespace {

using FastOperation = FastBatchRequest::Operation;

// The batches of a stream share this many messages between two acks.
constexpr uint64_t kSharedWindow = 500;

std::optional<uint64_t> ParseBatchNumber(std::string_view text) {
  uint64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(number) : std::nullopt;
}

}  // namespace

std::optional<FastBatchRequest> ParseFastBatchReply(std::string_view reply) {
  constexpr uint64_t kDefaultWindow = 10;
  if (!reply.ends_with(kFastBatchSuffix)) return std::nullopt;
  reply.remove_suffix(kFastBatchSuffix.size());
  std::array<std::string_view, 5> from_right;
  for (std::string_view& token : from_right) {
    const size_t dot = reply.rfind('.');
    if (dot == reply.npos) return std::nullopt;
    token = reply.substr(dot + 1);
    reply = reply.substr(0, dot);
  }
  const auto [operation_text, sequence_text, gaps, flow, id] = from_right;
  const uint64_t code = ParseBatchNumber(operation_text).value_or(UINT64_MAX);
  const uint64_t sequence = ParseBatchNumber(sequence_text).value_or(0);
  // Gaps are reported with the sequence that follows, so there has to be one.
  if (code > static_cast<uint64_t>(FastOperation::kPing) || sequence == 0 ||
      sequence == UINT64_MAX || (gaps != "ok" && gaps != "fail")) {
    return std::nullopt;
  }
  const auto operation = static_cast<FastOperation>(code);
  const bool continues =
      operation == FastOperation::kAppend || operation == FastOperation::kEndOfBatch;
  if (sequence == 1 ? continues : operation == FastOperation::kStart) return std::nullopt;
  const uint64_t window = ParseBatchNumber(flow).value_or(0);
  return FastBatchRequest{
      .id = id,
      .window_max = window == 0 ? kDefaultWindow : std::min(window, kSharedWindow),
      .allows_gaps = gaps == "ok",
      .sequence = sequence,
      .operation = operation};
}

FastBatches::Responses FastBatches::Take(const FastBatchRequest& request, std::string_view headers,
                                         uint64_t now_ms, absl::FunctionRef<StoreResult()> store) {
  if (request.id.size() > kBatchIdBytesMax) return {ApiError{10207, "batch publish ID is invalid"}};
  const bool is_ping = request.operation == FastOperation::kPing;
  Batch* batch = open_.Touch(request.id, now_ms);
  if (batch == nullptr) {
    if (request.sequence != 1 || is_ping) return {ApiError{10208, "batch publish ID unknown"}};
    batch = open_.Add(request.id, now_ms);
    if (batch == nullptr) return {ApiError{10211, "batch publish too many inflight", 429}};
    batch->allows_gaps = request.allows_gaps;
    batch->window_max = request.window_max;
    // Beside others it starts slowly, because their windows take time to shrink.
    batch->window = open_.size() == 1 ? request.window_max : 1;
  }
  Responses out;
  if (!HasApiLevel(headers)) {
    open_.Remove(request.id);
    out.emplace_back(ApiLevelRequired());
  } else if (is_ping) {
    OnPing(request, *batch, out);
  } else {
    OnMessage(request, *batch, store, out);
  }
  return out;
}

// A ping has the sequence of the last message sent. The publisher may have missed an ack.
void FastBatches::OnPing(const FastBatchRequest& request, Batch& batch, Responses& out) {
  if (request.sequence > batch.received) {
    out.emplace_back(Gap{batch.received + 1, request.sequence + 1});
    if (!batch.allows_gaps) return Commit(request.id, batch, out);
    batch.received = request.sequence;
    if (AckFullWindows(batch, out)) return;
  }
  out.emplace_back(FlowAck{batch.acked, batch.window});
}

void FastBatches::OnMessage(const FastBatchRequest& request, Batch& batch,
                            absl::FunctionRef<StoreResult()> store, Responses& out) {
  const uint64_t expected = batch.received + 1;
  if (request.sequence != expected) {
    out.emplace_back(Gap{expected, request.sequence});
    if (!batch.allows_gaps || request.sequence < expected) return Commit(request.id, batch, out);
    batch.received = request.sequence - 1;
  }
  if (request.operation == FastOperation::kEndOfBatch) return Commit(request.id, batch, out);
  if (request.operation == FastOperation::kStart) out.emplace_back(FlowAck{0, batch.window});

  const bool commits = request.operation == FastOperation::kCommit;
  // A batch that ends with its first message is answered like an ordinary publish.
  const bool is_single = request.sequence == 1 && !batch.allows_gaps;
  StoreResult result = store();
  if (result.error && is_single) {
    out.emplace_back(std::move(result.error));
    return open_.Remove(request.id);
  }
  if (result.error) {
    out.emplace_back(MessageError{request.sequence, std::move(result.error)});
    if (commits || !batch.allows_gaps) return Commit(request.id, batch, out);
    batch.received = request.sequence;
    return;
  }
  batch.received = request.sequence;
  if (!result.duplicate) batch.stream_sequence = result.sequence;
  if (!commits || result.duplicate) AckFullWindows(batch, out);
  if (!commits) return;
  if (!result.duplicate || !is_single) return Commit(request.id, batch, out);
  out.emplace_back(FinalAck{result.sequence, 1, true});
  open_.Remove(request.id);
}

bool FastBatches::AckFullWindows(Batch& batch, Responses& out) const {
  const uint64_t unacked = batch.received - batch.acked;
  if (unacked < batch.window) return false;
  batch.acked = batch.received - unacked % batch.window;
  const uint64_t share = std::clamp<uint64_t>(kSharedWindow / open_.size(), 1, batch.window_max);
  batch.window = std::clamp(share, batch.window / 2, batch.window * 2);
  out.emplace_back(FlowAck{batch.acked, batch.window});
  return true;
}

void FastBatches::Commit(std::string_view id, const Batch& batch, Responses& out) {
  out.emplace_back(FinalAck{batch.stream_sequence, batch.received, false});
  open_.Remove(id);
}

void FastBatches::Expire(uint64_t now_ms) {
  open_.Expire(now_ms, [](std::string_view /*id*/, const Batch& /*batch*/) {});
}

}  // namespace martlet::jetstream
