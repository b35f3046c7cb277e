// Which messages leave a stream, and what its consumers do afterwards.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

class Removal : public testing::Test {
 protected:
  std::string Api(const std::string& verb, const std::string& body = "") {
    return world_.Ask("$JS.API." + verb, body);
  }
  void PutStream(const std::string& verb, const std::string& members = "") {
    ASSERT_THAT(Api("STREAM." + verb + ".S", R"({"name":"S","subjects":["s.*"])" + members + "}"),
                HasSubstr("\"config\""));
  }
  void PutConsumer(const std::string& members = "") {
    const std::string config = R"({"durable_name":"c","ack_policy":"explicit")" + members + "}";
    ASSERT_THAT(Api("CONSUMER.CREATE.S.c", R"({"stream_name":"S","config":)" + config + "}"),
                HasSubstr("\"config\""));
  }
  // A message for each letter, on the subject of that letter. Its body is its sequence.
  void Fill(const std::string& letters) {
    for (const char letter : letters) {
      world_.Ask(std::string("s.") + letter, std::to_string(++published_));
    }
  }
  std::string Delivered() {
    world_.Work();
    std::string bodies;
    for (const World::Sent& one : world_.TakeSent("in")) bodies += one.body;
    return bodies;
  }
  // The request stays open.
  std::string Pull() {
    world_.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", "9", "in");
    return Delivered();
  }
  void Restart() { world_.Start(); }

 private:
  store::SimulatedDisk disk_{1};
  World world_{&disk_};
  int published_ = 0;
};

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
