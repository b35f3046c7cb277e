// Consumers with `martlet.order_by`, as a client sees them.
#include <cstdint>
#include <string>
#include <tuple>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "jetstream/overview/rows.h"
#include "jetstream/stream/stream.h"
#include "one_stream.h"
#include "store/store_format.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;
using testing::Not;

class OrderPerKey : public OneStream {
 protected:
  static std::string Ordered(const std::string& rule = "subject", const std::string& more = "") {
    return R"(,"metadata":{"martlet.order_by":")" + rule + "\"" + more + "}";
  }
  void Begin(const std::string& letters, const std::string& consumer = "",
             const std::string& stream = "") {
    PutStream("CREATE", stream);
    PutConsumer(Ordered() + consumer);
    Fill(letters);
  }
  // Returns what that has let out.
  std::string Answer(size_t delivery, const std::string& body = "+ACK") {
    world().Publish(ReplyOf(delivery), body);
    return Delivered();
  }
  OrderRow Row() {
    ConsumerRow row;
    world().Find("S")->consumers().Find("c")->FillRow(row);
    return row.order.value_or(OrderRow());
  }
};

TEST_F(OrderPerKey, OnlyTheOldestMessageOfAKeyIsOut) {
  Begin("aabac");
  EXPECT_EQ(Pull(), "135");
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_ack_pending":3,"num_redelivered":0,)"
                                        R"("num_waiting":1,"num_pending":2)"));
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("martlet.active":"order_by")"));
  EXPECT_THAT(ReplyOf(3), testing::EndsWith(".2"));
  EXPECT_EQ(Answer(2), "");
  EXPECT_EQ(Answer(1), "2");
  EXPECT_EQ(Answer(4, "+TERM"), "4");
}

TEST_F(OrderPerKey, TheAckFloorStaysBelowHeldMessages) {
  Begin("aab");
  EXPECT_EQ(Pull("2"), "13");
  Answer(2);
  Answer(1);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("ack_floor":{"consumer_seq":2,"stream_seq":1,)"));
  EXPECT_EQ(Pull(R"({"batch":5,"no_wait":true})"), "2");
  Answer(3);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("ack_floor":{"consumer_seq":3,"stream_seq":3,)"));
}

TEST_F(OrderPerKey, ARetryIsNeverOvertaken) {
  Begin("aa", R"(,"ack_wait":1000000000,"max_deliver":4)");
  EXPECT_EQ(Pull(), "1");
  EXPECT_EQ(Answer(1, "-NAK"), "1");
  EXPECT_EQ(Answer(2, "-NAK 300ms"), "");
  EXPECT_EQ(Delivered(310), "1");
  EXPECT_EQ(Delivered(1010), "1");
  EXPECT_EQ(Delivered(1010), "2");
}

TEST_F(OrderPerKey, ALateAckLeavesTheKeyToTheLatestDelivery) {
  Begin("aaa", R"(,"ack_wait":1000000000)", R"(,"retention":"workqueue")");
  EXPECT_EQ(Pull(), "1");
  EXPECT_EQ(Delivered(1010), "1");
  EXPECT_EQ(Answer(1, "-NAK"), "");
  EXPECT_EQ(Answer(1), "");
  EXPECT_EQ(Stored(), 2U);
  EXPECT_EQ(Answer(2), "2");

  EXPECT_EQ(Delivered(1010), "2");
  EXPECT_EQ(Answer(3), "");
  EXPECT_EQ(Delivered(600), "");
  Ack(4, "+WPI");
  Restart();
  EXPECT_EQ(Pull(), "");
  EXPECT_EQ(Delivered(900), "");
  EXPECT_EQ(Delivered(110), "3");
}

TEST_F(OrderPerKey, AMessageWithoutAKeyNeverWaits) {
  PutStream("CREATE");
  PutConsumer(Ordered("header:Id"));
  Fill("ab", "Id: 7");
  Fill("aa");
  EXPECT_EQ(Pull(), "134");
  EXPECT_EQ(Answer(1), "2");
}

TEST_F(OrderPerKey, PushWorksAndHeldMessagesTakeNoSlot) {
  Begin("aaabc", R"(,"deliver_subject":"in","max_ack_pending":2)");
  EXPECT_EQ(Delivered(), "14");
  EXPECT_EQ(Answer(2), "5");
  EXPECT_EQ(Answer(1), "2");
}

TEST_F(OrderPerKey, AFullWindowStopsTheReadingAndNamesTheKey) {
  PutStream("CREATE");
  PutConsumer(Ordered("tokens:2", R"(,"martlet.order_window":"3")"));
  Fill("abbbac");
  EXPECT_EQ(Pull(), "12");
  EXPECT_EQ(Delivered(1000), "");
  EXPECT_EQ(Row().held, 3U);
  EXPECT_EQ(Row().largest_held, 2U);
  EXPECT_EQ(Row().blocking_sequence, 2U);
  EXPECT_EQ(Answer(1), "56");
}

TEST_F(OrderPerKey, AnInterestStreamKeepsHeldMessages) {
  Begin("aab", "", R"(,"retention":"interest")");
  EXPECT_EQ(Pull("2"), "13");
  EXPECT_THAT(TryConsumer("", "other"), HasSubstr("config"));
  Api("CONSUMER.DELETE.S.other");
  world().Ask("$JS.ACK.S.c.1.2.9.0.0", "+ACK");
  world().Ask("$JS.ACK.S.c.1.2.9.0.0", "+TERM");
  Restart();
  EXPECT_EQ(Stored(), 3U);
}

TEST_F(OrderPerKey, ARemovalFreesAKeyThatNoWorkerHas) {
  Begin("aaaabb");
  EXPECT_EQ(Pull(), "15");
  Answer(1, "-NAK 10s");
  Answer(2, "-NAK 1h");
  Api("STREAM.MSG.DELETE.S", R"({"seq":2})");
  EXPECT_EQ(Delivered(), "");
  Api("STREAM.MSG.DELETE.S", R"({"seq":1})");
  EXPECT_EQ(Delivered(), "3");
  Api("STREAM.PURGE.S", R"({"filter":"s.b","keep":1})");
  EXPECT_EQ(Delivered(), "6");
  Answer(3, "-NAK 10s");
  Api("STREAM.PURGE.S");
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_pending":0)"));
  Fill("ab");
  EXPECT_EQ(Delivered(), "7");
}

TEST_F(OrderPerKey, OnlyTheLatestDeliveryOfARemovedMessageFreesItsKey) {
  Begin("aa");
  EXPECT_EQ(Pull(), "1");
  EXPECT_EQ(Answer(1, "-NAK"), "1");
  Api("STREAM.MSG.DELETE.S", R"({"seq":1})");
  EXPECT_EQ(Answer(1), "");
  EXPECT_EQ(Answer(2), "2");
}

TEST_F(OrderPerKey, AWorkerOnARemovedMessageKeepsItsConsumerActive) {
  Begin("a", R"(,"inactive_threshold":1000000000)");
  EXPECT_EQ(Pull("1"), "1");
  Api("STREAM.PURGE.S");
  Delivered(5000);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_ack_pending":0)"));
}

// A way to remove message 1, at the latest when message 2 comes after 5 s.
struct WayOut {
  const char* stream = "";
  const char* first_header = "";
  const char* second_header = "";
  const char* verb = "INFO";
  const char* request = "";
};
constexpr WayOut kWaysOut[] = {
    {.stream = R"(,"max_age":4000000000)"},
    {.stream = R"(,"max_msgs":1)"},
    {.stream = R"(,"max_bytes":50)"},
    {.stream = R"(,"max_msgs_per_subject":1)"},
    {.stream = R"(,"allow_msg_ttl":true)", .first_header = "Nats-TTL: 1"},
    {.stream = R"(,"allow_rollup_hdrs":true)", .second_header = "Nats-Rollup: sub"},
    {.stream = R"(,"allow_rollup_hdrs":true)", .second_header = "Nats-Rollup: all"},
    {.verb = "STREAM.MSG.DELETE.S", .request = R"({"seq":1})"},
    {.verb = "STREAM.MSG.DELETE.S", .request = R"({"seq":1,"no_erase":true})"},
    {.verb = "STREAM.PURGE.S"},
    {.verb = "STREAM.PURGE.S", .request = R"({"filter":"s.a"})"},
};

// The way, the retention, the worker's answer, and whether the power fails before that.
class RemovalInWork
    : public OrderPerKey,
      public testing::WithParamInterface<std::tuple<size_t, std::string, std::string, bool>> {};

TEST_P(RemovalInWork, LeavesTheKeyBusyUntilTheDeliveryEnds) {
  const auto& [index, retention, answer, crashes] = GetParam();
  const WayOut& way = kWaysOut[index];
  Begin("", R"(,"ack_wait":7000000000)", R"(,"retention":")" + retention + "\"" + way.stream);
  Fill("a", way.first_header);
  EXPECT_EQ(Pull("1"), "1");
  Delivered(5000);
  Api(way.verb, way.request);
  Fill("a", way.second_header);
  if (crashes) {
    disk().FailAfter(0);
    world().Kill();
    disk().Crash([] { return false; });
    disk().Heal();
    Restart();
  }
  ASSERT_EQ(Stored(), 1U);
  EXPECT_EQ(Pull(), "");
  EXPECT_EQ(Delivered(1900), "");
  EXPECT_EQ(answer.empty() ? Delivered(200) : Answer(1, answer), "2");
}

INSTANTIATE_TEST_SUITE_P(, RemovalInWork,
                         testing::Combine(testing::Range<size_t>(0, std::size(kWaysOut)),
                                          testing::Values("limits", "workqueue"),
                                          testing::Values("+ACK", "-NAK", "+TERM", ""),
                                          testing::Bool()));

TEST_F(OrderPerKey, NoDeliveryIsForgottenByAPowerCut) {
  Begin("aaab");
  EXPECT_EQ(Pull(), "14");
  EXPECT_EQ(Answer(1), "2");
  disk().FailAfter(0);
  world().Kill();
  disk().Crash([] { return false; });
  disk().Heal();
  Restart();
  EXPECT_EQ(Pull(), "");
  EXPECT_EQ(Answer(3), "3");
}

TEST_F(OrderPerKey, AKillBetweenARemovalAndItsAckLosesNoHeldMessage) {
  Begin("aaab", "", R"(,"retention":"workqueue")");
  EXPECT_EQ(Pull("2"), "14");
  Ack(2);
  EXPECT_EQ(Answer(1), "");
  Fill("c");  // stores the removal, and not the consumer
  Restart();
  EXPECT_EQ(Stored(), 3U);
  EXPECT_EQ(Pull(), "25");
}

TEST_F(OrderPerKey, AChangeOfALargeStateWritesOnlyTheChange) {
  Begin("");
  for (int i = 0; i < 20'000; ++i) world().Publish("s.a", "x");
  EXPECT_EQ(Pull("999"), "x");
  for (size_t i = 1; i <= 5; ++i) Answer(i);
  const uint64_t before = disk().written();
  for (size_t i = 6; i <= 15; ++i) EXPECT_EQ(Answer(i), "x");
  EXPECT_LT(disk().written() - before, 100'000U);
  Restart();
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_pending":19984)"));
}

TEST_F(OrderPerKey, TheRuleCannotChangeWhileMessagesAreHeld) {
  Begin("aab");
  EXPECT_EQ(Pull(), "13");
  EXPECT_THAT(TryConsumer(""), HasSubstr("martlet.order_by can not be removed while"));
  EXPECT_THAT(TryConsumer(Ordered("tokens:1")), HasSubstr("martlet.order_by can not be changed"));
  EXPECT_EQ(Answer(1), "2");
  PutConsumer();
  EXPECT_THAT(ConsumerInfo(), Not(HasSubstr("martlet.")));
  // Message 2 was delivered after message 3.
  Ack(2);
  Restart();
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("ack_floor":{"consumer_seq":2,"stream_seq":1)"));
}

TEST_F(OrderPerKey, ItCanBeAddedWhileMessagesArePending) {
  PutStream("CREATE");
  PutConsumer();
  Fill("aa");
  EXPECT_EQ(Pull(), "12");
  PutConsumer(Ordered());
  Fill("a");
  EXPECT_EQ(Answer(1), "");
  EXPECT_EQ(Answer(2), "3");
}

TEST_F(OrderPerKey, AResetOrANewFilterForgetsHeldMessages) {
  Begin("aabb");
  EXPECT_EQ(Pull(), "13");
  PutConsumer(Ordered() + R"(,"filter_subject":"s.b")");
  EXPECT_EQ(Answer(1), "");
  EXPECT_EQ(Row().held, 1U);
  Api("CONSUMER.RESET.S.c", R"({"seq":4})");
  EXPECT_EQ(Delivered(), "4");
  EXPECT_EQ(Row().held, 0U);
}

TEST_F(OrderPerKey, AnErrorNamesTheKey) {
  PutStream("CREATE");
  for (const char* const rule : {"", "Subject", "tokens:", "tokens:0", "tokens:1,1", "tokens:1,",
                                 "tokens:-1", "header:", "header:a b", "header:a:b"})
    EXPECT_THAT(TryConsumer(Ordered(rule)), HasSubstr("invalid martlet.order_by")) << rule;
  for (const std::string window : {"0", "1000001", "1e3", ""}) {
    EXPECT_THAT(TryConsumer(Ordered("subject", R"(,"martlet.order_window":")" + window + "\"")),
                HasSubstr("invalid martlet.order_window"));
  }
  EXPECT_THAT(TryConsumer(R"(,"metadata":{"martlet.order_window":"5"})"),
              HasSubstr("martlet.order_window requires martlet.order_by"));
  EXPECT_THAT(TryConsumer(R"(,"metadata":{"martlet.dead_letter":"nak"})"),
              HasSubstr("invalid martlet.dead_letter"));
  EXPECT_THAT(TryConsumer(R"(,"metadata":{"martlet.orderby":"subject"})"),
              HasSubstr(R"(unknown metadata key \"martlet.orderby\")"));
  EXPECT_THAT(TryConsumer(Ordered() + R"(,"ack_policy":"all")"),
              HasSubstr("martlet.order_by requires ack policy explicit"));
  EXPECT_THAT(Api("STREAM.UPDATE.S", R"({"name":"S")" + Ordered() + "}"),
              HasSubstr(R"(unknown metadata key \"martlet.order_by\" for a stream)"));
  EXPECT_THAT(TryConsumer(R"(,"metadata":{"martlet.active":"order_by"})"),
              Not(HasSubstr("martlet.")));
}

TEST_F(OrderPerKey, OnlyItsUseRaisesTheFormatAndThatForGood) {
  PutStream("CREATE");
  PutConsumer();
  world().Stop();
  EXPECT_EQ(store::ReadFormat(disk()), store::Format::kPlain);
  Restart();
  disk().set_fault([](const std::string& path) { return path.starts_with("format"); });
  EXPECT_THAT(TryConsumer(Ordered()), HasSubstr("simulated fault"));
  disk().Heal();
  PutConsumer(Ordered());
  world().Stop();
  EXPECT_EQ(store::ReadFormat(disk()), store::Format::kQueues);
}

TEST_F(OrderPerKey, KeysThatAnEarlierReleaseHasStoredWaitForAnUpdate) {
  PutStream("CREATE");
  PutConsumer();
  Fill("aa");
  const std::string id = world().Find("S")->storage().files()->id();
  ConsumerRecord record = world().Find("S")->consumers().Find("c")->Record();
  world().Stop();
  record.config.metadata.insert({{"martlet.order_by", "subject"}, {"martlet.mine", "1"}});
  std::string text;
  json::Writer json(text);
  WriteFields(record, json);
  const StreamFiles files(disk(), id);
  store::Checkpoint checkpoint = files.Consumer(files.Consumers().value().at(0));
  std::string before;
  ASSERT_TRUE(checkpoint.Load(before) && checkpoint.SaveTwice(text));
  Restart();
  EXPECT_THAT(world().log, testing::Contains(HasSubstr("it takes effect with the next update")));
  EXPECT_THAT(ConsumerInfo(), Not(HasSubstr("martlet.active")));
  PutConsumer(Ordered("subject", R"(,"martlet.mine":"1")"));
  EXPECT_EQ(Pull(), "1");
}

}  // namespace
}  // namespace martlet::jetstream
