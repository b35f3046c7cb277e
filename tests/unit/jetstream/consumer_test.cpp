// What a consumer delivers, and what it counts as acknowledged.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "one_stream.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;
using Consuming = OneStream;

TEST_F(Consuming, NoKindOfRemovalAcknowledgesEarlierMessages) {
  PutStream(
      "CREATE",
      R"(,"retention":"interest","allow_msg_ttl":true,"allow_rollup_hdrs":true,"max_msgs_per_subject":1)");
  PutConsumer(R"(,"ack_policy":"all")");
  Fill("abcde");
  Fill("f", "Nats-TTL: 1");
  ASSERT_EQ(Pull("6"), "123456");
  Api("STREAM.MSG.DELETE.S", R"({"seq":2})");
  Api("STREAM.PURGE.S", R"({"filter":"s.c"})");
  Fill("d");
  Fill("e", "Nats-Rollup: sub");
  world().Pass(31 * kSecondNs);
  EXPECT_EQ(Pull(), "178");
  Restart();
  EXPECT_EQ(Stored(), 3U);
}

TEST_F(Consuming, AResetForAnyPolicyContinuesWithEveryMessage) {
  PutStream("CREATE");
  Fill("aabb");
  PutConsumer(R"(,"deliver_policy":"last_per_subject","filter_subject":"s.*")");
  EXPECT_THAT(Api("CONSUMER.RESET.S.c", R"({"seq":2})"), HasSubstr("10204"));
  Api("CONSUMER.RESET.S.c", R"({"seq":2,"any_policy":true})");
  Restart();
  EXPECT_EQ(Pull(), "234");
}

TEST_F(Consuming, TermByAClientCoversEarlierMessages) {
  PutStream("CREATE", R"(,"retention":"interest")");
  PutConsumer(R"(,"ack_policy":"all")");
  Fill("abc");
  Pull();
  Ack(2, "+TERM");
  EXPECT_EQ(Stored(), 1U);
}

TEST_F(Consuming, AckOfARedeliveryLeavesTheFloorBelowPendingMessages) {
  PutStream("CREATE");
  PutConsumer(R"(,"ack_policy":"all")");
  Fill("abc");
  Pull();
  Ack(1, "-NAK");
  ASSERT_EQ(Delivered(), "1");
  Ack(4);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("ack_floor":{"consumer_seq":1,"stream_seq":1)"));
  Ack(3);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("ack_floor":{"consumer_seq":4,"stream_seq":3)"));
}

TEST_F(Consuming, AMessageThatWasGivenUpStaysInAWorkQueue) {
  PutStream("CREATE", R"(,"retention":"workqueue")");
  PutConsumer(R"(,"max_deliver":1)");
  Fill("ab");
  Pull();
  Ack(2);
  EXPECT_EQ(Delivered(31'000), "");
  world().Pass(kSecondNs);
  Restart();
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_ack_pending":0)"));
  EXPECT_EQ(Stored(), 1U);
}

TEST_F(Consuming, ResetSelectsTheLastOfEachSubjectAgain) {
  PutStream("CREATE");
  Fill("xxyyzz");
  PutConsumer(R"(,"deliver_policy":"last_per_subject","filter_subject":"s.*")");
  ASSERT_EQ(Pull("3"), "246");
  Fill("x");
  Api("CONSUMER.RESET.S.c");
  EXPECT_EQ(Pull(), "467");
}

TEST_F(Consuming, AFutureStartSequenceSurvivesARestart) {
  PutStream("CREATE");
  PutConsumer(R"(,"deliver_policy":"by_start_sequence","opt_start_seq":3)");
  Restart();
  Fill("abcd");
  EXPECT_EQ(Pull(), "34");
}

TEST_F(Consuming, AWorkQueueConsumerCannotDropItsFilterBesideAnother) {
  PutStream("CREATE", R"(,"retention":"workqueue")");
  PutConsumer(R"(,"filter_subject":"s.a")");
  TryConsumer(R"(,"filter_subject":"s.b")", "d");
  EXPECT_THAT(TryConsumer(""), HasSubstr("10099"));
}

TEST_F(Consuming, APullInTheTurnOfItsExpiryKeepsTheConsumer) {
  PutStream("CREATE", R"(,"storage":"memory")");
  Fill(std::string(300, 'a'));
  PutConsumer(R"(,"inactive_threshold":1000000)");
  world().Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", "300", "in");
  world().Pass(2 * kSecondNs);
  EXPECT_EQ(world().TakeSent("in").size(), 300U);
  EXPECT_THAT(ConsumerInfo(), HasSubstr(R"("num_ack_pending":300)"));
}

}  // namespace
}  // namespace martlet::jetstream
