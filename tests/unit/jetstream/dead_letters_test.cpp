// Consumers with `martlet.dead_letter`, as a client sees them.
#include <algorithm>
#include <cstdint>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "jetstream/overview/rows.h"
#include "jetstream/stream/stream.h"
#include "one_stream.h"

namespace martlet::jetstream {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::HasSubstr;
using testing::Not;

class DeadLetterQueue : public OneStream {
 protected:
  static std::string On(const std::string& causes = "max_deliver,term",
                        const std::string& more = "") {
    return R"(,"ack_wait":1000000000,"metadata":{"martlet.dead_letter":")" + causes + "\"" + more +
           "}";
  }
  void SetUp() override {
    world().loops_back = true;
    PutStream("CREATE", R"(,"retention":"workqueue")");
  }
  void PutTarget(const std::string& verb = "CREATE", const std::string& members = "") {
    ASSERT_THAT(
        Api("STREAM." + verb + ".D", R"({"name":"D","subjects":["$DLQ.>"])" + members + "}"),
        HasSubstr("\"config\""));
  }
  std::string Copy(uint64_t sequence) {
    store::StoredMessage message;
    if (!world().Find("D")->log().Read(sequence, message)) return "none";
    return std::string(message.subject) + " " + std::string(message.headers) +
           std::string(message.body);
  }
  void Wait(int seconds) {
    for (int i = 0; i < 10 * seconds; ++i) world().Pass(100 * kMillisecondNs);
  }
  DeadLetterRow Row() {
    ConsumerRow row;
    world().Find("S")->consumers().Find("c")->FillRow(row);
    return row.dead_letters.value_or(DeadLetterRow());
  }
  size_t Advisories(const std::string& event) {
    return world().TakeSent("$JS.EVENT.ADVISORY.CONSUMER." + event + ".S.c").size();
  }
};

TEST_F(DeadLetterQueue, AnExhaustedMessageMovesAlsoWhileNobodyPulls) {
  PutTarget();
  PutConsumer(On() + R"(,"max_deliver":2)");
  Fill("a", "Nats-Msg-Id: old\r\nNats-Expected-Stream: S\r\nMine: 1");
  EXPECT_EQ(Pull("2"), "1");
  EXPECT_EQ(Delivered(1010), "1");
  Wait(2);
  EXPECT_THAT(Copy(1),
              AllOf(testing::StartsWith("$DLQ.S.c.s.a NATS/1.0\r\nMine: 1\r\nNats-Stream: S\r\n"),
                    HasSubstr("Martlet-Deliveries: 2\r\nMartlet-Reason: max_deliver\r\n"
                              "Martlet-Msg-Id: old\r\n"),
                    testing::EndsWith(".1\r\nNats-Request-Info: {\"dead_letter\":true}\r\n\r\n1")));
  EXPECT_EQ(Stored(), 0U);
  EXPECT_EQ(Advisories("MAX_DELIVERIES"), 1U);
  EXPECT_EQ(Row().stored, 1U);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_ack_pending":0,"num_redelivered":0)"));
}

TEST_F(DeadLetterQueue, TheLastNakAndATermNeedNoWait) {
  PutTarget();
  PutConsumer(On() + R"(,"max_deliver":1)");
  Fill("ab");
  EXPECT_EQ(Pull("2"), "12");
  Ack(1, "-NAK 1h");
  Ack(2, "+TERM no such order");
  Ack(2, "+TERM again");
  Delivered(2);
  EXPECT_THAT(Copy(1), HasSubstr("Martlet-Reason: max_deliver\r\n"));
  EXPECT_THAT(Copy(2), HasSubstr("Martlet-Reason: term: no such order\r\n"));
  EXPECT_EQ(Stored(), 0U);
  EXPECT_EQ(Advisories("MSG_TERMINATED"), 1U);
}

TEST_F(DeadLetterQueue, OnlyTheNamedCauseCounts) {
  PutTarget();
  PutConsumer(On("max_deliver"));
  Fill("ab");
  EXPECT_EQ(Pull("2"), "12");
  Ack(1, "+TERM");
  PutConsumer(On("term") + R"(,"max_deliver":1)");
  Wait(2);
  EXPECT_EQ(Stored("D"), 0U);
  EXPECT_EQ(Stored(), 1U);
  // It was given up, and the TERM comes late.
  Ack(2, "+TERM");
  Wait(1);
  EXPECT_THAT(Copy(1), HasSubstr("Martlet-Deliveries: 1\r\nMartlet-Reason: term\r\n"));
  EXPECT_EQ(Stored(), 0U);
}

TEST_F(DeadLetterQueue, ALowerMaxDeliverEndsTheMessagesThatWait) {
  PutTarget();
  PutConsumer(On());
  Fill("abc");
  EXPECT_EQ(Pull("3"), "123");
  Ack(1, "-NAK");
  Ack(2, "-NAK 1h");
  PutConsumer(On() + R"(,"max_deliver":1)");
  Delivered(2);
  EXPECT_EQ(Stored("D"), 2U);
  EXPECT_EQ(Stored(), 1U);
}

TEST_F(DeadLetterQueue, WithoutATargetItKeepsItsSlotAndKeyAndIsNeverDeliveredAgain) {
  PutConsumer(On("term", R"(,"martlet.order_by":"subject")") + R"(,"max_ack_pending":2)");
  Fill("aabc");
  EXPECT_EQ(Pull(), "13");
  Ack(1, "+TERM");
  Ack(2, "+TERM");
  Ack(2, "-NAK");
  Wait(100);
  EXPECT_EQ(Row().dying, 2U);
  EXPECT_EQ(Row().error, "no stream has answered");
  EXPECT_THAT(world().log, Contains(HasSubstr("'$G > S > c' cannot store the dead letter")));
  EXPECT_LT(world().TakeSent("$DLQ.S.c.s.a").size(), 10U);
  Restart();
  EXPECT_EQ(Pull(), "");
  Wait(5);
  EXPECT_EQ(Delivered(), "");
  PutTarget();
  for (int i = 0; i < 310 && Stored("D") < 2; ++i) world().Pass(100 * kMillisecondNs);
  EXPECT_EQ(Delivered(), "24");
  EXPECT_EQ(Row().error, "");
}

TEST_F(DeadLetterQueue, ACopyThatIsTooLargeHoldsUpNoOther) {
  PutTarget("CREATE", R"(,"max_msg_size":500)");
  PutConsumer(On());
  Fill("a", "Big: " + std::string(500, 'x'));
  Fill("b");
  EXPECT_EQ(Pull("2"), "12");
  Ack(1, "+TERM");
  Ack(2, "+TERM");
  Wait(1);
  EXPECT_EQ(Stored("D"), 1U);
  EXPECT_THAT(Row().error, HasSubstr("stream D refuses it: message size exceeds"));
  PutTarget("UPDATE");
  Wait(3);
  EXPECT_EQ(Stored(), 0U);
}

TEST_F(DeadLetterQueue, NoBodyExceedsMaxPayload) {
  PutTarget();
  PutConsumer(On());
  Settings settings = world().engine().settings();
  settings.max_payload_bytes = 200;
  world().Ask("s.a", std::string(201, 'x'));
  world().engine().SetSettings(settings);
  EXPECT_EQ(Pull("1").size(), 201U);
  Ack(1, "+TERM");
  Wait(2);
  EXPECT_TRUE(world().TakeSent("$DLQ.S.c.s.a").empty());
  EXPECT_THAT(Row().error, HasSubstr("raise max_payload, which is 200"));
  settings.max_payload_bytes = 201;
  world().engine().SetSettings(settings);
  Wait(3);
  EXPECT_EQ(Stored("D"), 1U);
}

TEST_F(DeadLetterQueue, ACopyThatIsTooLargeDoesNotBlockItsKey) {
  PutTarget("CREATE", R"(,"max_msg_size":100)");
  PutConsumer(On("term", R"(,"martlet.order_by":"subject")"));
  Fill("aaa");
  EXPECT_EQ(Pull("2"), "1");
  Ack(1, "+TERM");
  world().Pass(100 * kMillisecondNs);
  EXPECT_EQ(Delivered(100), "2");
  Restart();
  Ack(2);
  EXPECT_EQ(Pull("1"), "3");
  EXPECT_EQ(Row().dying, 1U);
  PutTarget("UPDATE");
  Wait(3);
  EXPECT_EQ(Stored("D"), 1U);
}

TEST_F(DeadLetterQueue, AnUpdateThatEndsAFeatureIsLogged) {
  const std::string both = On("term", R"(,"martlet.order_by":"subject")");
  PutConsumer(both);
  PutConsumer(both + R"(,"max_deliver":5)");
  EXPECT_THAT(world().log, Not(Contains(HasSubstr("no longer"))));
  PutConsumer();
  EXPECT_THAT(world().log, Contains(HasSubstr("S > c' no longer has martlet.order_by")));
  EXPECT_THAT(world().log, Contains(HasSubstr("S > c' no longer has martlet.dead_letter")));
}

TEST_F(DeadLetterQueue, ADeathAfterAResetGetsACopyOfItsOwn) {
  PutTarget();
  Api("STREAM.DELETE.S");
  PutStream("CREATE");
  PutConsumer(On());
  Fill("a");
  for (size_t deaths = 1; deaths <= 2; ++deaths) {
    EXPECT_EQ(Pull("1"), "1");
    Ack(deaths, "+TERM");
    Wait(1);
    EXPECT_EQ(Stored("D"), deaths);
    Api("CONSUMER.RESET.S.c", R"({"seq":1})");
    Restart();
  }
}

TEST_F(DeadLetterQueue, ACrashAtAnyPointLeavesExactlyOneCopy) {
  PutTarget();
  PutConsumer(On());
  for (size_t calls = 0; calls < 12; ++calls) {
    Fill("a");
    ASSERT_NE(Pull("1"), "");
    Ack(calls + 1, "+TERM");
    disk().FailAfter(static_cast<int64_t>(calls));
    Delivered(2);
    Delivered(200);
    disk().FailAfter(0);
    world().Kill();
    disk().Crash();
    disk().Heal();
    Restart();
    Wait(1);
    EXPECT_EQ(Stored("D"), calls + 1);
    EXPECT_EQ(Stored(), 0U);
  }
}

TEST_F(DeadLetterQueue, ALateAckWins) {
  PutConsumer(On() + R"(,"max_deliver":1)");
  Fill("a");
  EXPECT_EQ(Pull("1"), "1");
  Wait(2);
  EXPECT_EQ(Row().dying, 1U);
  Ack(1);
  PutTarget();
  Wait(35);
  EXPECT_EQ(Stored() + Stored("D") + Row().dropped, 0U);
}

TEST_F(DeadLetterQueue, DyingMessagesAreFinishedAfterTheKeyIsRemoved) {
  PutConsumer(On());
  Fill("a");
  EXPECT_EQ(Pull("1"), "1");
  Ack(1, "+TERM");
  PutConsumer();
  Restart();
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("martlet.active":"dead_letter")"));
  PutTarget();
  Wait(3);
  EXPECT_EQ(Stored("D"), 1U);
  EXPECT_THAT(ConsumerInfo(), Not(HasSubstr("martlet.")));
}

TEST_F(DeadLetterQueue, ThoseThatAreRemovedAreCountedAndLogged) {
  PutConsumer(On());
  Fill("abcd");
  EXPECT_EQ(Pull("4"), "1234");
  for (size_t i = 1; i <= 4; ++i) Ack(i, "+TERM");
  Api("STREAM.MSG.DELETE.S", R"({"seq":1})");
  Api("STREAM.PURGE.S", R"({"filter":"s.b"})");
  Wait(1);
  EXPECT_EQ(Row().dropped, 2U);
  Api("CONSUMER.DELETE.S.c");
  EXPECT_EQ(world().directory().totals().dropped_dead_letters, 4);
  EXPECT_EQ(std::ranges::count(world().log,
                               "JetStream consumer '$G > S > c' has dropped dying messages before "
                               "their dead letters were stored: 2"),
            2);
}

TEST_F(DeadLetterQueue, ADeadLetterGetsNoCopy) {
  PutStream("UPDATE", R"(,"retention":"workqueue","subjects":["s.*","$DLQ.>"])");
  PutConsumer(On());
  Fill("a");
  EXPECT_EQ(Pull(), "1");
  Ack(1, "+TERM");
  EXPECT_EQ(Delivered(2), "1");
  Ack(2, "+TERM");
  EXPECT_EQ(Delivered(2), "");
  EXPECT_EQ(Stored(), 0U);
}

}  // namespace
}  // namespace martlet::jetstream
