#include "companion/redrive/origin.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::redrive {
namespace {

Answer InfoOf(const std::string& config, const std::string& state = "") {
  return {absl::OkStatus(), 0,
          *client::Members::Read(R"({"config":{"subjects":["a.*","b"])" + config +
                                 R"(},"state":{)" + state + "}}")};
}

std::string Verdict(Origin& origin, const std::string& subject = "b", size_t bytes = 0) {
  absl::Status status = origin.CheckIdentity({});
  status.Update(origin.PublishSubject(subject).status());
  if (status.ok()) status = origin.Admit(subject, bytes);
  return std::string(status.message());
}

std::string VerdictOf(const Answer& info, const std::string& subject = "b") {
  Origin origin("S");
  origin.Update(info);
  return Verdict(origin, subject);
}

TEST(Origin, TakesOnlyItsOwnSubjects) {
  EXPECT_EQ(VerdictOf(InfoOf(""), "a.1"), "");
  EXPECT_EQ(VerdictOf(InfoOf(""), "a.1.2"), "stream S does not listen on the subject");
}

TEST(Origin, SomeStreamsTakeNothing) {
  EXPECT_EQ(VerdictOf({absl::NotFoundError(""), kStreamNotFound}), "stream S does not exist");
  EXPECT_EQ(VerdictOf({absl::UnavailableError("no answer")}),
            "stream S cannot be examined: no answer");
  EXPECT_EQ(VerdictOf(InfoOf(R"(,"mirror":{"name":"M"})")), "stream S is a mirror");
  EXPECT_EQ(VerdictOf(InfoOf(R"(,"sealed":true)")), "stream S is sealed");
  EXPECT_EQ(VerdictOf(InfoOf(R"(,"no_ack":true)")), "stream S does not acknowledge messages");
}

TEST(Origin, KnowsItsAcksByItsOwnDomainAndSequences) {
  const auto answer = [](const char* text) {
    return Answer{absl::OkStatus(), 0, *client::Members::Read(text)};
  };
  Origin origin("S");
  const Answer after = answer(R"({"state":{"last_seq":6}})");
  const auto is_own = [&](const char* ack) { return origin.FindAck({answer(ack)}, after).ok(); };
  origin.Update(answer(R"({"domain":"hub"})"));
  EXPECT_TRUE(is_own(R"({"stream":"S","domain":"hub","seq":1})"));
  EXPECT_FALSE(is_own(R"({"stream":"S","seq":1})"));
  EXPECT_FALSE(is_own(R"({"stream":"T","domain":"hub","seq":1})"));
  origin.Update(answer(R"({"state":{"last_seq":5}})"));
  EXPECT_TRUE(is_own(R"({"stream":"S","seq":6})"));
  EXPECT_TRUE(is_own(R"({"stream":"S","seq":5,"duplicate":true})"));
  EXPECT_FALSE(is_own(R"({"stream":"S","seq":5})"));
  EXPECT_FALSE(is_own(R"({"stream":"S","seq":7})"));
  const std::vector both = {answer(R"({"stream":"S","seq":90})"),
                            answer(R"({"stream":"S","seq":6})")};
  EXPECT_EQ(origin.FindAck(both, after).value_or(nullptr), &both[1]);
}

TEST(Origin, KnowsTheLimitsForOneMessage) {
  Origin origin("S", 200);
  origin.Update(InfoOf(R"(,"max_msg_size":100)"));
  EXPECT_EQ(Verdict(origin, "b", 201), "with its new id the message exceeds max_payload");
  EXPECT_EQ(Verdict(origin, "b", 101),
            "stream S has a max_msg_size below that of the message with its new id");
  EXPECT_EQ(Verdict(origin, "b", 100), "");
}

TEST(Origin, AnInterestStreamNeedsAConsumer) {
  const std::string interest = R"(,"retention":"interest")";
  EXPECT_EQ(VerdictOf(InfoOf(interest)), "stream S has interest retention and no consumer");
  Origin origin("S");
  origin.Update(InfoOf(interest, R"("consumer_count":1)"));
  origin.AddConsumers(
      {absl::OkStatus(), 0,
       *client::Members::Read(
           R"({"total":1,"consumers":[{"config":{"ack_policy":"all","filter_subject":"b"}}]})")});
  EXPECT_EQ(Verdict(origin), "");
  EXPECT_EQ(Verdict(origin, "a.1"),
            "stream S has interest retention and no consumer for the subject");
  origin.Update(InfoOf(interest, R"("consumer_count":1)"));
  origin.AddConsumers({absl::PermissionDeniedError("denied")});
  EXPECT_EQ(Verdict(origin), "stream S has consumers that cannot be listed: denied");
}

TEST(Origin, UndoesItsTransform) {
  const auto undo = [](const std::string& from, const std::string& to, const std::string& stored) {
    Origin origin("S");
    origin.Update({absl::OkStatus(), 0,
                   *client::Members::Read(
                       R"({"config":{"subjects":["a.>","b","$KV.>"],"subject_transform":{"src":")" +
                       from + R"(","dest":")" + to + "\"}}}")});
    return origin.PublishSubject(stored).value_or("none");
  };
  EXPECT_EQ(undo("a.>", "a.new.>", "a.new.1.2"), "a.1.2");
  EXPECT_EQ(undo("a.*.*", "x.$2.{{wildcard(1)}}", "x.2.1"), "a.1.2");
  EXPECT_EQ(undo("a.*", "x.{{partition(1,1)}}.$1", "x.0.k"), "a.k");
  EXPECT_EQ(undo("", "x.>", "x.b"), "b");
  EXPECT_EQ(undo("", ">", "b"), "b");
  EXPECT_EQ(undo("a.*", "x", "b"), "b");
  EXPECT_EQ(undo("a.*", "a.x", "a.x"), "a.x");
  EXPECT_EQ(undo("", "x.>", "b"), "none");
  EXPECT_EQ(undo("", "x.>", "x.$KV.B.k"), "none");
  EXPECT_EQ(undo("a.*", "x.{{partition(1,1)}}.$1", "x.7.k"), "none");
  EXPECT_EQ(undo("a.*.*", "x.$1", "x.1"), "none");
  EXPECT_EQ(undo("a.*", "x.{{random(1)}}.$1", "x.0.1"), "none");
  EXPECT_EQ(undo("a.*", "x.$9", "a.1"), "none");
}

TEST(Origin, CountsWhatIsStillOnItsWayFromASource) {
  const Answer empty = InfoOf(R"(,"retention":"workqueue","max_msgs":1)");
  Origin origin("S");
  origin.Update(empty);
  EXPECT_TRUE(origin.Admit("b", 0, true).ok());
  origin.Update(empty);
  EXPECT_EQ(origin.Admit("b", 0, true).message(), "stream S is full");
}

TEST(Origin, AQueueLosesNoWorkAndStaysFull) {
  const std::string queue = R"(,"retention":"workqueue","discard":"old","max_msgs":3)";
  Origin origin("S");
  origin.Update(InfoOf(queue, R"("messages":2)"));
  EXPECT_EQ(Verdict(origin), "");
  EXPECT_EQ(Verdict(origin), "stream S is full");
  origin.Update(InfoOf(queue, R"("messages":0)"));
  EXPECT_EQ(Verdict(origin), "stream S is full");
}

TEST(Origin, WorkersMakeRoom) {
  Origin origin("S");
  for (int batch = 0; batch < 3; ++batch) {
    origin.Update(InfoOf(R"(,"retention":"workqueue","max_msgs":1)", R"("messages":0)"));
    EXPECT_EQ(Verdict(origin), "");
  }
}

TEST(Origin, ALogDropsItsHistoryButNotWhatWasJustSent) {
  Origin origin("S");
  for (const char* expected : {"", "", "stream S is full"}) {
    origin.Update(
        InfoOf(R"(,"retention":"limits","discard":"old","max_msgs":2)", R"("messages":2)"));
    EXPECT_EQ(Verdict(origin), expected);
  }
}

TEST(Origin, BytesCountToo) {
  Origin origin("S");
  origin.Update(InfoOf(R"(,"discard":"new","max_msgs":-1,"max_bytes":1000)", R"("bytes":400)"));
  EXPECT_EQ(Verdict(origin, "b", 1000), "stream S is smaller than the message");
  EXPECT_EQ(Verdict(origin, "b", 300), "");
  EXPECT_EQ(Verdict(origin, "b", 300), "stream S is full");
}

}  // namespace
}  // namespace martlet::redrive
