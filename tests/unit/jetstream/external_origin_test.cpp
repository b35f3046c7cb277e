// Mirrors and sources with `external`. The test plays the origin.
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "jetstream/sources/origin_messages.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;
using testing::Not;

class FollowingExternal : public testing::Test {
 protected:
  static constexpr const char* kOrigin = R"({"name":"O","external":{"api":"api","deliver":"to"}})";

  std::string Put(const std::string& more) {
    return world.Ask("$JS.API.STREAM.CREATE.F", R"({"name":"F",)" + more + "}");
  }
  void PutMirror() { Put(std::string(R"("mirror":)") + kOrigin); }
  void PutSource(const std::string& more = {}) { Put(more + R"("sources":[)" + kOrigin + "]"); }
  std::vector<World::Sent> Requests() { return world.TakeSent("api.CONSUMER.CREATE.O"); }
  World::Sent Request() {
    const std::vector<World::Sent> requests = Requests();
    EXPECT_EQ(requests.size(), 1U);
    return requests.empty() ? World::Sent() : requests.back();
  }
  void Accept(const World::Sent& request, int passed = 0, const std::string& identity = "first") {
    const size_t at = request.body.find("\"to.") + 1;
    deliver = request.body.substr(at, request.body.find('"', at) - at);
    world.Publish(request.reply,
                  R"({"name":"c","config":{"sourcing":true,"deliver_subject":")" + deliver +
                      R"("},"delivered":{"stream_seq":)" + std::to_string(passed) + "}}",
                  {}, "NATS/1.0\r\nNats-Stream-Identity: " + identity + "\r\n\r\n");
    world.Work();
  }
  void Deliver(int sequence, int delivery) {
    world.Publish(
        deliver, "m",
        "$JS.ACK.O.c.1." + std::to_string(sequence) + "." + std::to_string(delivery) + ".5.0");
    world.Work();
  }
  void Heartbeat(const std::string& lines) {
    world.Publish(deliver, {}, {}, "NATS/1.0 100 Idle Heartbeat\r\n" + lines + "\r\n\r\n");
    world.Work();
  }
  void AskForFlow(const std::string& reply) {
    world.Publish(deliver, {}, reply, "NATS/1.0 100 FlowControl Request\r\n\r\n");
    world.Work();
  }
  void PassMs(int ms) {
    for (int i = 0; i < ms; i += 50) world.Pass(50 * kMillisecondNs);
  }
  const store::LogState& state() { return world.Find("F")->log().state(); }

  store::SimulatedDisk disk{1};
  World world{&disk};
  std::string deliver;
};

TEST_F(FollowingExternal, AMissingDeliveryIsAskedForAgain) {
  PutMirror();
  Accept(Request(), 4);
  Deliver(5, 1);
  Deliver(9, 2);
  Deliver(11, 4);
  EXPECT_EQ(state().last_sequence, 9U);
  PassMs(100);
  EXPECT_THAT(Request().body, HasSubstr(R"("opt_start_seq":10)"));
}

TEST_F(FollowingExternal, AHeartbeatShowsThatTheLastDeliveryIsMissing) {
  PutSource();
  Accept(Request());
  Deliver(1, 1);
  Heartbeat("Nats-Last-Consumer: 1");
  PassMs(500);
  EXPECT_TRUE(Requests().empty());
  Heartbeat("Nats-Last-Consumer: 2");
  PassMs(100);
  const World::Sent request = Request();
  EXPECT_THAT(request.body, HasSubstr(R"("opt_start_seq":2)"));
  EXPECT_THAT(request.headers, HasSubstr("Nats-Stream-Identity: first"));
}

TEST_F(FollowingExternal, ASilentOriginIsAskedAfterTwoSecondsAndThenEachSecond) {
  PutMirror();
  Accept(Request());
  PassMs(1900);
  EXPECT_TRUE(Requests().empty());
  PassMs(100);
  EXPECT_EQ(Requests().size(), 1U);
  PassMs(100'000);
  EXPECT_EQ(Requests().size(), 100U);
  EXPECT_THAT(world.Ask("$JS.API.STREAM.INFO.F", ""), HasSubstr("no answer from api"));
}

TEST_F(FollowingExternal, TheTimeoutGrowsWithEachSilenceAndShrinksWhileMessagesFlow) {
  PutMirror();
  Accept(Request());
  PassMs(2000);
  Accept(Request());
  PassMs(3000);
  EXPECT_TRUE(Requests().empty());
  for (int i = 1; i <= 20; ++i) {
    Deliver(i, i);
    PassMs(500);
  }
  PassMs(1500);
  EXPECT_EQ(Requests().size(), 1U);
}

TEST_F(FollowingExternal, WithoutRespondersItIsQuietAndAsksAtOnceWhenTheyReturn) {
  PutMirror();
  Accept(Request());
  Deliver(1, 1);
  world.SetListening(false);
  PassMs(60'000);
  EXPECT_TRUE(Requests().empty());
  EXPECT_THAT(world.Ask("$JS.API.STREAM.INFO.F", ""), HasSubstr("no answer from api"));
  world.SetListening(true);
  PassMs(50);
  EXPECT_THAT(Request().body, HasSubstr(R"("opt_start_seq":2)"));
}

TEST_F(FollowingExternal, AShortOutageDoesNotWaitForTheSilence) {
  PutMirror();
  Accept(Request());
  for (const bool listens : {true, false}) {
    world.SetListening(listens);
    PassMs(100);
  }
  EXPECT_TRUE(Requests().empty());
  world.SetListening(true);
  PassMs(50);
  EXPECT_EQ(Requests().size(), 1U);
}

TEST_F(FollowingExternal, APromotedMirrorContinuesBehindTheSequenceThatItIsTold) {
  PutMirror();
  Accept(Request());
  Deliver(1, 1);
  world.Ask("$JS.API.STREAM.UPDATE.F",
            R"({"name":"F","subjects":["f"],"metadata":{"martlet.migrate.last_seq":"7"}})");
  disk.Crash();
  world.Start();
  world.Work();
  EXPECT_THAT(world.Ask("f", "m"), HasSubstr(R"("seq":8)"));
}

TEST_F(FollowingExternal, ALateAnswerCounts) {
  PutMirror();
  const World::Sent first = Request();
  PassMs(3000);
  Accept(first);
  Deliver(1, 1);
  EXPECT_EQ(state().messages, 1U);
}

TEST_F(FollowingExternal, WhatADurableConsumerRepeatsIsNotCopiedTwice) {
  PutSource();
  Accept(Request());
  Deliver(1, 1);
  Deliver(2, 2);
  disk.Crash();
  world.Start();
  world.Work();
  Accept(Request());
  for (int i = 1; i <= 3; ++i) Deliver(i, i);
  EXPECT_EQ(state().messages, 3U);
}

TEST_F(FollowingExternal, FlowControlAcknowledgesOnlyWhatIsStored) {
  PutSource(R"("max_msgs":1,"discard":"new",)");
  Accept(Request());
  Deliver(7, 1);
  AskForFlow("$JS.FC.O.c.a");
  const std::vector<World::Sent> answers = world.TakeSent("$JS.FC.O.c.a");
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_THAT(answers[0].headers, HasSubstr("Nats-Last-Stream: 7\r\n"));
  world.Publish(deliver, "m", "$JS.ACK.O.c.1.8.2.5.0");
  AskForFlow("$JS.FC.O.c.b");
  PassMs(2000);
  EXPECT_TRUE(world.TakeSent("$JS.FC.O.c.b").empty());
  EXPECT_THAT(Request().body, HasSubstr(R"("opt_start_seq":8)"));
}

TEST_F(FollowingExternal, FlowControlLeadsNowhereElse) {
  PutMirror();
  Accept(Request());
  for (const std::string subject : {"$JS.API.STREAM.PURGE.F", "$JS.FC.O.other.a", "orders"}) {
    AskForFlow(subject);
    Heartbeat("Nats-Consumer-Stalled: " + subject);
    EXPECT_TRUE(world.TakeSent(subject).empty());
  }
}

TEST_F(FollowingExternal, AnOriginWithoutSourcingConsumersIsAskedTheOldWay) {
  PutMirror();
  world.Publish(Request().reply, R"({"error":{"code":412,"err_code":10185,"description":"x"}})");
  world.Work();
  PassMs(100);
  const World::Sent request = Request();
  EXPECT_THAT(request.body, Not(HasSubstr("sourcing")));
  EXPECT_EQ(request.headers, "");
}

TEST_F(FollowingExternal, ReservedPrefixesAreRefused) {
  for (const std::string external :
       {R"("api":"$JS.API.STREAM")", R"("api":"$JS.ACK.S.c")", R"("api":"$SYS.REQ")",
        R"("api":"_R_.x")", R"("api":"$JS.d.API.CONSUMER")", R"("api":"a b")", R"("api":"")",
        R"("api":"a","deliver":"$JS.API")"}) {
    EXPECT_THAT(Put(R"("mirror":{"name":"O","external":{)" + external + "}}"), HasSubstr("10052"))
        << external;
  }
}

TEST(OriginMessages, BothFormsOfAnAckSubjectAreRead) {
  for (const char* const reply : {"$JS.ACK.S.c.1.2.3.4.5", "$JS.ACK._.hash.S.c.1.2.3.4.5.more"}) {
    const DeliveryFacts facts = ReadDeliveryFacts(reply).value_or(DeliveryFacts());
    EXPECT_EQ(facts.consumer, "c");
    EXPECT_EQ(facts.sequence, 2U);
    EXPECT_EQ(facts.delivery, 3U);
    EXPECT_EQ(facts.time_ns, 4);
    EXPECT_EQ(facts.pending, 5U);
  }
  for (const char* const reply :
       {"$JS.ACK.S.c.1.2.3.4", "$JS.ACK.S.c.1.0.3.4.5", "$JS.ACK.S.c.1.-2.3.4.5",
        "$JS.ACK.S.c.1.18446744073709551615.3.4.5", "x"}) {
    EXPECT_FALSE(ReadDeliveryFacts(reply)) << reply;
  }
}

}  // namespace
}  // namespace martlet::jetstream
