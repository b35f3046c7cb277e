#include "proto/stored_reads.h"

#include <string>

#include <gtest/gtest.h>

#include "proto/trace_headers.h"

namespace martlet::proto {
namespace {

std::string StoredTail(const std::string& subject) {
  return "Nats-Stream: S\r\nNats-Subject: " + subject +
         "\r\nNats-Sequence: 1\r\nNats-Time-Stamp: t\r\n";
}

TEST(StoredReads, AreKnownUnderAnyPrefixButNotInAKey) {
  for (const char* subject :
       {"$JS.API.DIRECT.GET.S", "$JS.hub.API.DIRECT.GET.S.a.b", "from.DIRECT.GET.S",
        "$JS.API.STREAM.MSG.GET.S", "x.STREAM.SNAPSHOT.S"})
    EXPECT_TRUE(IsStoredRead(subject)) << subject;
  for (const char* subject : {"$JS.API", "$JS.API.INFO", "$JS.hub.API.$KV.B.DIRECT.GET.x", "a.b"})
    EXPECT_FALSE(IsStoredRead(subject)) << subject;
}

TEST(StoredReads, EachSenderAddsToTheHeader) {
  for (const char* block : {"", "rubbish", "NATS/1.0 200\r\nA: b\r\n\r\n"}) {
    const std::string first = WithWithheld(block, "a b");
    EXPECT_EQ(WithWithheld(first, "a b"), first);
    EXPECT_EQ(FindHeader(WithWithheld(first, "c"), kWithholdHeader), "c a b");
  }
}

TEST(StoredReads, OnlyARequestThatMayDeclineHeadersIsChanged) {
  for (const char* body : {"", "text", R"({"seq":1})", R"({"no_hdr":false})"})
    EXPECT_EQ(WithHeadersWanted(body), std::nullopt) << body;
  EXPECT_EQ(WithHeadersWanted(R"({"NO_\u0068dr":true} )"),
            R"({"NO_\u0068dr":true,"no_hdr":false})");
  EXPECT_EQ(WithHeadersWanted(R"({"x":1e999,"no_hdr":true})"), kUnreadableRequest);
}

TEST(StoredReads, TheLastHeadersOfADirectAnswerCount) {
  const std::string lines = "NATS/1.0\r\n" + StoredTail("forged") + StoredTail("real");
  EXPECT_EQ(ReadShownMessage(lines + "\r\n", "").value().subject, "real");
  const std::string batch = lines + "Nats-Num-Pending: 7\r\nNats-Last-Sequence: 0\r\n\r\n";
  EXPECT_EQ(ReadShownMessage(batch, "").value().pending, "7");
  EXPECT_FALSE(ReadShownMessage(lines + "Nats-Last-Sequence: 0\r\n\r\n", "")) << "republished";
  EXPECT_FALSE(ReadShownMessage("NATS/1.0\r\nNats-Subject: a\r\n\r\n", ""));
}

TEST(StoredReads, TheSubjectOfAResponseIsDecoded) {
  const std::string body = R"({"type":"io.nats.jetstream.api.v1.stream_msg_get_response",)"
                           R"("message":{"subject":"a\u003c,\"seq\":","seq":1,"data":"eA=="}})";
  EXPECT_EQ(ReadShownMessage("", body).value().subject, R"(a<,"seq":)");
}

TEST(StoredReads, ARefusalShowsNoMessage) {
  EXPECT_FALSE(ReadShownMessage(WithheldStatus("1"), ""));
  EXPECT_FALSE(ReadShownMessage("", WithheldResponse()));
}

}  // namespace
}  // namespace martlet::proto
