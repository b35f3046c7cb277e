// Which messages leave a stream, and what its consumers do afterwards.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "one_stream.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

using Removal = OneStream;

TEST_F(Removal, DiscardNewKeepsMessagesAboveALoweredLimit) {
  PutStream("CREATE", R"(,"discard":"new")");
  Fill("aaa");
  PutStream("UPDATE", R"(,"discard":"new","max_msgs":1,"max_bytes":50)");
  Fill("a");
  Restart();
  EXPECT_THAT(Api("STREAM.INFO.S"), HasSubstr(R"("messages":3,)"));
}

TEST_F(Removal, AnInterestStreamDropsWhatANewFilterOrAResetPasses) {
  PutStream("CREATE", R"(,"retention":"interest")");
  PutConsumer();
  Fill("aba");
  PutConsumer(R"(,"filter_subject":"s.a")");
  EXPECT_THAT(Api("STREAM.INFO.S"), HasSubstr(R"("messages":2,)"));
  Api("CONSUMER.RESET.S.c", R"({"seq":3})");
  EXPECT_THAT(Api("STREAM.INFO.S"), HasSubstr(R"("messages":1,)"));
}

TEST_F(Removal, APurgeMakesRoomBelowMaxAckPending) {
  PutStream("CREATE");
  PutConsumer(R"(,"max_ack_pending":1)");
  Fill("ab");
  EXPECT_EQ(Pull(), "1");
  Api("STREAM.PURGE.S", R"({"filter":"s.a"})");
  EXPECT_EQ(Delivered(), "2");
}

TEST_F(Removal, ANewFilterAppliesToTheLastValuesThatAreLeft) {
  PutStream("CREATE");
  Fill("abb");
  PutConsumer(R"(,"deliver_policy":"last_per_subject","filter_subject":"s.*")");
  PutConsumer(R"(,"deliver_policy":"last_per_subject","filter_subject":"s.b")");
  Fill("b");
  EXPECT_EQ(Pull(), "34");
}

TEST_F(Removal, AStartDoesNotCountRemovedMessagesAsDelivered) {
  PutStream("CREATE", R"(,"max_msgs":1)");
  PutConsumer();
  Fill("aaa");
  Restart();
  EXPECT_THAT(Api("CONSUMER.INFO.S.c"),
              HasSubstr(R"("delivered":{"consumer_seq":0,"stream_seq":0})"));
  EXPECT_EQ(Pull(), "3");
}

TEST_F(Removal, ASequenceOutsideAFileStreamHasItsOwnError) {
  PutStream("CREATE", R"(,"max_msgs":1)");
  Fill("aa");
  EXPECT_THAT(Api("STREAM.MSG.DELETE.S", R"({"seq":1})"), HasSubstr("no message found"));
  EXPECT_THAT(Api("STREAM.MSG.DELETE.S", R"({"seq":3})"), HasSubstr("stream store EOF"));
}

}  // namespace
}  // namespace martlet::jetstream
