// Reply subjects of fast batches against their parser and state machine.
//
// Input: a reply subject on each line. Its first byte is also an event: `e` the stream refuses the
// message, `d` it is a duplicate, `t` six seconds pass.
//
// Held to be true, whatever comes: open batches stay within their limit and all time out; a window
// is never empty; a final ack names a stored message; pings and end markers store nothing.
#include <atomic>
#include <cstdint>
#include <sstream>
#include <string>
#include <variant>

#include "base/check.h"
#include "input.h"
#include "jetstream/stream/fast_batches.h"

namespace martlet::jetstream {
namespace {

void Run(const std::string& input) {
  JetStreamOptions options;
  options.max_batches_per_stream = 3;
  std::atomic<size_t> open = 0;
  FastBatches batches(options, open);
  uint64_t now_ms = 0;
  uint64_t stored = 0;
  std::istringstream lines(input);
  for (std::string reply; std::getline(lines, reply);) {
    if (reply.starts_with('t')) batches.Expire(now_ms += 6000);
    const auto request = ParseFastBatchReply(reply);
    if (!request) continue;
    const auto store = [&]() -> FastBatches::StoreResult {
      CHECK(request->operation <= FastBatchRequest::Operation::kCommit);
      if (reply.starts_with('e')) return {StoreFailed("full"), 0, false};
      if (reply.starts_with('d')) return {{}, stored, true};
      return {{}, ++stored, false};
    };
    for (const FastBatches::Response& response : batches.Take(*request, {}, now_ms, store)) {
      const auto* const flow = std::get_if<FastBatches::FlowAck>(&response);
      CHECK(flow == nullptr || (flow->window >= 1 && flow->window <= 500));
      const auto* const last = std::get_if<FastBatches::FinalAck>(&response);
      CHECK(last == nullptr || last->stream_sequence <= stored);
    }
    CHECK(open <= 3);
  }
  batches.Expire(now_ms + 10'000);
  CHECK(open == 0);
}

}  // namespace
}  // namespace martlet::jetstream

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::jetstream::Run(std::string(martlet::fuzz::Input(data, size).Rest()));
  return 0;
}
