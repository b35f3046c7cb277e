#include "companion/redrive/dead_letter.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::redrive {
namespace {

Copy CopyOf(const std::string& subject, const std::string& lines = "",
            const std::string& stream = "S") {
  return {7, "T", "$DLQ." + stream + ".work." + subject,
          "NATS/1.0\r\n" + lines + "Nats-Stream: " + stream + "\r\nNats-Subject: " + subject +
              "\r\nNats-Sequence: 3\r\nMartlet-Consumer: work\r\nMartlet-Reason: term: a: b\r\n"
              "Martlet-Msg-Id: old\r\nNats-Msg-Id: own\r\n\r\n",
          "body"};
}

std::string Fault(const Copy& copy) {
  return std::string(ReadDeadLetter("DEAD", copy).status().message());
}

std::string HeadersFor(const Copy& copy) {
  return ReadDeadLetter("DEAD", copy).value_or(DeadLetter()).headers;
}

constexpr char kOnlyTheId[] = "NATS/1.0\r\nNats-Msg-Id: redrive DEAD 7 T\r\n\r\n";

TEST(DeadLetter, NamesItsOrigin) {
  const auto letter = ReadDeadLetter("DEAD", CopyOf("a.b"));
  ASSERT_TRUE(letter.ok());
  EXPECT_EQ(letter->stream, "S");
  EXPECT_EQ(letter->subject, "a.b");
  EXPECT_EQ(letter->consumer, "work");
  EXPECT_EQ(letter->reason, "term: a: b");
}

TEST(DeadLetter, KeepsTheHeadersOfTheApplicationByteForByte) {
  EXPECT_EQ(HeadersFor(CopyOf("a", "K:1\r\nK:  2 \r\nNatsy:\r\n")),
            "NATS/1.0\r\nK:1\r\nK:  2 \r\nNatsy:\r\nNats-Msg-Id: redrive DEAD 7 T\r\n\r\n");
}

TEST(DeadLetter, DropsWhatCommandsAServer) {
  for (const std::string name :
       {"Nats-Rollup", "Nats-TTL", "Nats-Expected-Stream", "Nats-Batch-Id", "Nats-Schedule",
        "Nats-Incr", "Nats-Trace-Dest", "nats-trace-only", " Nats-Rollup", "Nats-Request-Info",
        "Nats-Stream-Source", "Martlet-Client"}) {
    EXPECT_EQ(HeadersFor(CopyOf("a", name + ": x\r\n")), kOnlyTheId) << name;
  }
}

TEST(DeadLetter, DropsAStatus) {
  Copy copy = CopyOf("a");
  copy.headers.insert(8, " 409 Consumer Deleted");
  EXPECT_EQ(HeadersFor(copy), kOnlyTheId);
}

TEST(DeadLetter, RefusesAHeaderThatHidesAnother) {
  EXPECT_EQ(Fault(CopyOf("a", "K: v\nNats-Rollup: all\r\n")), "a header has a line break");
}

TEST(DeadLetter, TheHeadersOfTheServerWinOverThoseOfThePublisher) {
  EXPECT_EQ(Fault(CopyOf("a", "Nats-Subject: b\r\nNats-Stream: T\r\n")), "");
}

TEST(DeadLetter, ARepublishedOrPlainMessageIsNone) {
  for (const char* headers :
       {"", "NATS/1.0", "NATS/1.0\r\nNats-Stream: S\r\nNats-Subject: a\r\n\r\n"}) {
    EXPECT_EQ(Fault({1, "T", "x", headers, ""}), "not a dead letter");
  }
}

TEST(DeadLetter, TheSubjectMustBeLiteral) {
  for (const std::string& subject :
       {std::string("a.*"), std::string(">"), std::string("a..b"), std::string("a reply"),
        std::string("a\tb"), std::string(5000, 'a')}) {
    EXPECT_EQ(Fault(CopyOf(subject)), "Nats-Subject is not a literal subject") << subject;
  }
}

TEST(DeadLetter, TheSubjectMustNotBeReserved) {
  for (const char* subject : {"$JS.API.STREAM.DELETE.S", "$JS.ACK.S.c.1", "$SYS.REQ.X", "$KV.b.k",
                              "$DLQ.S.c.a", "$MQTT.sess.x", "_INBOX.x", "_R_.x", "_GR_.x"}) {
    EXPECT_EQ(Fault(CopyOf(subject)), "the subject is reserved") << subject;
  }
}

TEST(DeadLetter, TheOriginMustBeAnotherStream) {
  EXPECT_EQ(Fault(CopyOf("a", "", "S.x")), "Nats-Stream is not the name of a stream");
  EXPECT_EQ(Fault(CopyOf("a", "", "S x")), "Nats-Stream is not the name of a stream");
  EXPECT_EQ(Fault(CopyOf("a", "", "DEAD")), "the origin is the dead-letter stream itself");
}

TEST(DeadLetter, TheHeadersMustAgreeWithADlqSubject) {
  Copy copy = CopyOf("a");
  for (const char* subject : {"$DLQ.T.work.a", "$DLQ.S.other.a", "$DLQ.S.work.a.b", "$DLQ.S"}) {
    copy.subject = subject;
    EXPECT_EQ(Fault(copy), "the headers disagree with the $DLQ subject") << subject;
  }
  copy.subject = "transformed.a";
  EXPECT_EQ(Fault(copy), "");
}

}  // namespace
}  // namespace martlet::redrive
