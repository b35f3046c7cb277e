#include "delivery/protocol_trace.h"

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

TEST(ProtocolTrace, ShowsOperationsAndLines) {
  EXPECT_EQ(TraceIn("PING"), "<<- [PING]");
  EXPECT_EQ(TraceIn("SUB", "a 1"), "<<- [SUB a 1]");
  EXPECT_EQ(TraceOut("PONG"), "->> [PONG]");
}

TEST(ProtocolTrace, ShowsAsMuchOfAPayloadAsIsWanted) {
  Options options;
  EXPECT_EQ(TracePayload(Way::kIn, "hello", 0, options), "<<- MSG_PAYLOAD: [\"hello\"]");
  EXPECT_EQ(TracePayload(Way::kOut, "", 0, options), "");
  options.max_traced_msg_len = 2;
  EXPECT_EQ(TracePayload(Way::kOut, "hello", 0, options), "->> MSG_PAYLOAD: [\"he...\"]");
}

TEST(ProtocolTrace, ShowsHeadersAloneWhereThoseAreAskedFor) {
  Options options;
  options.trace_headers = true;
  const std::string block = "NATS/1.0\r\nA: b\r\n\r\n";
  EXPECT_EQ(TracePayload(Way::kIn, block + "body", block.size(), options),
            "<<- MSG_PAYLOAD: [\"NATS/1.0\\r\\nA: b\"]");
  EXPECT_EQ(TracePayload(Way::kIn, "body", 0, options), "");
}

}  // namespace
}  // namespace martlet::delivery
