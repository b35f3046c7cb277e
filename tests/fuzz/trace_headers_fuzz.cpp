// The header block of a message, as the server reads and changes it for traces and audits.
//
// Input: the block.
// Held to be true: the fast check misses no request; a header that the server sets is the one that
// is read, whatever the client has written; and no part of the block can end a label of a metric.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "jetstream/headers.h"
#include "metrics/exposition.h"
#include "proto/trace_headers.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet;
  const std::string_view block(reinterpret_cast<const char*>(data), size);
  CHECK(!proto::ReadTraceRequest(block) || proto::MayAskForTrace(block));
  CHECK(!proto::ReadTraceRequest(
      proto::WithHeader(block, proto::kTraceDestHeader, proto::kTraceDisabled)));
  CHECK(jetstream::HeaderOf(proto::WithHeader(block, proto::kClientHeader, "{}"),
                            proto::kClientHeader) == "{}");
  const std::string label = metrics::Labels().With("a", block).text();
  size_t at = 3;
  while (label.at(at) != '"') at += label[at] == '\\' ? 2 : 1;
  CHECK(at + 1 == label.size() && label.find('\n') == label.npos);
  return 0;
}
