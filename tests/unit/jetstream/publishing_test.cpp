// Batches and schedules where they meet the clock and a failing disk.
#include <cstdint>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "jetstream/headers.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;
using testing::Not;

class Publishing : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_THAT(world_.Ask("$JS.API.STREAM.CREATE.S",
                           R"({"name":"S","subjects":["s.*"],"allow_batched":true,)"
                           R"("allow_atomic":true,"allow_msg_schedules":true})"),
                HasSubstr("did_create"));
  }
  // `fields` are id, flow, gap mode, sequence and operation. Returns all responses.
  std::string Fast(const std::string& fields) {
    const std::string reply = "in." + fields + ".$FI";
    world_.Publish("s.a", "x", reply);
    world_.Work();
    std::string bodies;
    for (const World::Sent& one : world_.TakeSent(reply)) bodies += one.body;
    return bodies;
  }
  std::string Info() { return world_.Ask("$JS.API.STREAM.INFO.S", R"({"subjects_filter":">"})"); }
  void PassSeconds(int seconds) {
    for (int i = 0; i < seconds; ++i) world_.Pass(kSecondNs);
  }

  store::SimulatedDisk disk_{1};
  World world_{&disk_};
};

TEST_F(Publishing, OnlyIdleBatchesTimeOut) {
  Fast("pinged.9.ok.1.0");
  Fast("idle.9.ok.1.0");
  world_.Ask("s.a", "x", "NATS/1.0\r\nNats-Batch-Id: atom\r\nNats-Batch-Sequence: 1\r\n\r\n");
  PassSeconds(9);
  Fast("pinged.9.ok.1.4");
  PassSeconds(9);
  EXPECT_THAT(Fast("idle.9.ok.2.2"), HasSubstr("10208"));
  EXPECT_EQ(Fast("pinged.9.ok.2.2"), R"({"stream":"S","seq":3,"batch":"pinged","count":2})");
  const auto advisories = world_.TakeSent("$JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED.S");
  ASSERT_EQ(advisories.size(), 1U);
  EXPECT_THAT(advisories[0].body, HasSubstr(R"("batch":"atom","reason":"timeout")"));
}

TEST_F(Publishing, AStreamHasAThousandFastBatchesAtMost) {
  for (int i = 1; i < 1000; ++i)
    world_.Publish("s.a", "", "in." + std::to_string(i) + ".9.ok.1.0.$FI");
  EXPECT_THAT(Fast("last.9.ok.1.0"), HasSubstr(R"("type":"ack")"));
  EXPECT_THAT(Fast("more.9.ok.1.0"), HasSubstr("10211"));
  PassSeconds(11);
  EXPECT_EQ(Fast("more.9.ok.1.0"), R"({"type":"ack","seq":0,"msgs":9})");
}

TEST_F(Publishing, NoAckCoversAMessageThatTheDiskRefused) {
  // A ping, the end of the batch, a commit, a gap, and a full window.
  for (const std::string next : {"2.4", "3.3", "3.2", "9.1", "3.1"}) {
    Fast("b.3.fail.1.0");
    disk_.FailAfter(0);
    EXPECT_EQ(Fast("b.3.fail.2.1"), "");
    const std::string response = Fast("b.3.fail." + next);
    EXPECT_THAT(response, HasSubstr("10077")) << next;
    EXPECT_THAT(response, Not(HasSubstr("count"))) << next;
    disk_.Heal();
    PassSeconds(2);
    EXPECT_THAT(Fast("b.3.fail.3.2"), HasSubstr("10208")) << next;
  }
}

TEST_F(Publishing, AFlowAckSurvivesAPowerLoss) {
  Fast("b.2.fail.1.0");
  EXPECT_EQ(Fast("b.2.fail.2.1"), R"({"type":"ack","seq":2,"msgs":2})");
  disk_.Crash([] { return false; });
  world_.Start();
  EXPECT_THAT(Info(), HasSubstr(R"("s.a":2)"));
  EXPECT_THAT(Fast("b.2.fail.3.1"), HasSubstr("10208"));
}

TEST_F(Publishing, AScheduledMessageEndsTheScheduleAtItsTarget) {
  world_.Ask("s.b", "",
             "NATS/1.0\r\nNats-Schedule: @every 5s\r\nNats-Schedule-Target: s.c\r\n\r\n");
  world_.Ask("s.a", "",
             "NATS/1.0\r\nNats-Schedule: @every 2s\r\nNats-Schedule-Target: s.b\r\n\r\n");
  PassSeconds(7);
  world_.Start();
  PassSeconds(6);
  EXPECT_THAT(Info(), HasSubstr(R"("subjects":{"s.a":1,"s.b":7})"));
}

TEST(HeaderBlocks, AnAddedHeaderIsOneLine) {
  for (std::string headers :
       {"NATS/1.0\r\nA: b", "NATS/1.0\r\nA: b\r\n", "NATS/1.0\r\nA: b\r\n\r\n"}) {
    AddHeader(headers, "C", "d\r\nE: f");
    EXPECT_EQ(headers, "NATS/1.0\r\nA: b\r\nC: d  E: f\r\n\r\n");
  }
}

}  // namespace
}  // namespace martlet::jetstream
