#include "companion/client/jetstream_answers.h"

#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::client {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(PubAck, SaysWhereTheMessageIs) {
  const auto ack = ReadPubAck(R"({"stream":"ORDERS","seq":4711})");
  ASSERT_TRUE(ack.ok()) << ack.status();
  EXPECT_EQ(ack->stream, "ORDERS");
  EXPECT_EQ(ack->sequence, 4711U);
  EXPECT_EQ(ack->domain, "");
  EXPECT_FALSE(ack->duplicate);
}

TEST(PubAck, KnowsDomainsDuplicatesAndCounters) {
  const auto ack =
      ReadPubAck(R"({"stream":"S", "domain":"hub", "seq":1,"duplicate": true,"val":"17"})");
  ASSERT_TRUE(ack.ok()) << ack.status();
  EXPECT_EQ(ack->domain, "hub");
  EXPECT_TRUE(ack->duplicate);
  EXPECT_EQ(ack->counter, "17");
}

TEST(PubAck, IsTheServersErrorIfThereIsOne) {
  const auto ack = ReadPubAck(
      R"({"error":{"code":400,"err_code":10060,"description":"expected stream does not match"},)"
      R"("stream":"S","seq":0})");
  EXPECT_EQ(ack.status().message(), "expected stream does not match (10060)");
}

TEST(PubAck, RefusesWhatAcknowledgesNothing) {
  for (const char* text :
       {"", "+OK", "null", "[]", "{}", "17", R"({"stream":"S"})", R"({"seq":1})",
        R"({"stream":"S","seq":0})", R"({"stream":"S","seq":-1})", R"({"stream":"S","seq":1.5})",
        R"({"stream":"S","seq":"1"})", R"({"stream":["S"],"seq":1})",
        R"({"stream":"S","seq":99999999999999999999})", R"({"stream":"S","seq":1}x)"}) {
    EXPECT_THAT(std::string(ReadPubAck(text).status().message()),
                HasSubstr("the server's answer is not"))
        << text;
  }
}

TEST(PubAck, RefusesEveryTruncatedText) {
  const std::string whole = R"({"stream":"ORDERS","domain":"\u00e9","seq":4711,"duplicate":true})";
  for (size_t size = 0; size < whole.size(); ++size) {
    EXPECT_FALSE(ReadPubAck(whole.substr(0, size)).ok()) << whole.substr(0, size);
  }
  EXPECT_TRUE(ReadPubAck(whole).ok());
}

TEST(Members, FindsWhatIsInObjectsByPath) {
  const auto members = Members::Read(
      R"({"config":{"name":"S","subjects":["a","b.>"],"limits":{"x":7}},"ok":true,"n":null})");
  ASSERT_TRUE(members.ok());
  EXPECT_EQ(members->Text("config.name"), "S");
  EXPECT_EQ(members->Number("config.limits.x"), 7);
  EXPECT_THAT(members->List("config.subjects"), ElementsAre("a", "b.>"));
  EXPECT_TRUE(members->IsTrue("ok"));
  EXPECT_TRUE(members->Has("n"));
  EXPECT_FALSE(members->Has("config.description"));
}

TEST(Members, TakesAnotherTypeForNothing) {
  const auto members = Members::Read(R"({"text":1,"number":"1","list":{"a":1},"flag":"true"})");
  ASSERT_TRUE(members.ok());
  EXPECT_EQ(members->Text("text"), "");
  EXPECT_EQ(members->Number("number", 5), 5);
  EXPECT_THAT(members->List("list"), IsEmpty());
  EXPECT_FALSE(members->IsTrue("flag"));
}

TEST(Members, KeepsTheLastOfSeveralWithOneName) {
  std::string text = "{";
  for (int i = 0; i < 1000; ++i) text += R"("a":{},)";
  const auto members = Members::Read(text + R"("a":{"b":1},"c":{"d":1},"c":2})");
  ASSERT_TRUE(members.ok());
  EXPECT_EQ(members->Number("a.b"), 1);
  EXPECT_EQ(members->Number("c"), 2);
  EXPECT_FALSE(members->Has("c.d"));
}

TEST(Members, LeaveDeepObjectsAsText) {
  std::string text;
  constexpr int kLevels = 5000;
  for (int i = 0; i < kLevels; ++i) text += R"({"a":)";
  text += "1" + std::string(kLevels, '}');
  const auto members = Members::Read(text);
  ASSERT_TRUE(members.ok()) << members.status();
  EXPECT_TRUE(members->Has("a.a.a.a"));
  EXPECT_FALSE(members->Has("a.a.a.a.a"));
}

TEST(ApiAnswer, NamesAnErrorWithoutDescriptionByItsCode) {
  EXPECT_EQ(ReadApiAnswer(R"({"error":{"code":503}})").status().message(), "error 503");
  EXPECT_TRUE(ReadApiAnswer(R"({"error":null,"streams":[]})").ok());
}

TEST(Delivery, IsReadFromBothFormsOfReplySubjects) {
  const auto plain = ReadDelivery("$JS.ACK.S.C.2.17.5.1766526180000000000.3");
  ASSERT_TRUE(plain.has_value());
  EXPECT_EQ(plain->times, 2U);
  EXPECT_EQ(plain->sequence, 17U);
  const auto with_domain = ReadDelivery("$JS.ACK.hub.h4sh.S.C.1.18.5.1766526180000000000.3");
  ASSERT_TRUE(with_domain.has_value());
  EXPECT_EQ(with_domain->times, 1U);
  EXPECT_EQ(with_domain->sequence, 18U);
}

TEST(Delivery, IsNothingForOtherSubjects) {
  for (const char* subject :
       {"", "_INBOX.x", "$JS.ACK", "$JS.ACK.S.C.1.2.3.4", "$JS.ACK.S.C.0.17.5.1.3",
        "$JS.ACK.S.C.1.x.5.1.3", "$JS.ACK.S.C.1.-7.5.1.3", "$JS.ACK.S.C..17.5.1.3",
        "$JS.FC.S.C.1.17.5.1.3", "$JS.ACK.S.C.1.99999999999999999999.5.1.3"}) {
    EXPECT_FALSE(ReadDelivery(subject).has_value()) << subject;
  }
}

TEST(Headers, AreFoundByTheirWholeName) {
  const std::string_view block =
      "NATS/1.0\r\nNats-Sequences: 1\r\nNats-Sequence:  17 \r\nX:\r\n\r\n";
  EXPECT_EQ(FindInHeaders(block, "Nats-Sequence"), "17");
  EXPECT_EQ(FindInHeaders(block, "X"), "");
  EXPECT_EQ(FindInHeaders(block, "Nats"), "");
  EXPECT_EQ(FindInHeaders("", "Nats"), "");
}

TEST(NoResponders, AreAnEmptyMessageWithTheirStatus) {
  EXPECT_TRUE(SaysNoResponders("NATS/1.0 503\r\n\r\n", ""));
  EXPECT_FALSE(SaysNoResponders("NATS/1.0 503\r\n\r\n", "x"));
  EXPECT_FALSE(SaysNoResponders("NATS/1.0\r\nStatus: 503\r\n\r\n", ""));
  EXPECT_FALSE(SaysNoResponders("", ""));
}

}  // namespace
}  // namespace martlet::client
