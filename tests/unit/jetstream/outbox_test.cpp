// Where the engine's own messages may go.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "one_stream.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

class Sending : public OneStream {
 protected:
  Sending() {
    world().loops_back = true;
    Api("STREAM.CREATE.L", R"({"name":"L","subjects":["ledger"]})");
    world().Ask("ledger", "entry");
  }
};

TEST_F(Sending, NoResponseOrDeliveryBecomesARequestOrIsStored) {
  PutStream("CREATE", R"(,"allow_direct":true)");
  PutConsumer();
  Fill("a");
  Pull("1");
  for (const char* reply : {"ledger", "$JS.API.STREAM.PURGE.L"}) {
    world().Publish("s.a", "", reply);
    world().Publish(ReplyOf(1), "+ACK", reply);
    world().Publish("$JS.API.INFO", "", reply);
    world().Publish("$JS.API.DIRECT.GET.S.s.a", "", reply);
    world().Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", R"({"batch":9,"no_wait":true})", reply);
    world().Work();
    EXPECT_EQ(Stored("L"), 1U) << reply;
  }
}

TEST_F(Sending, ReservedDeliverSubjectsAreRefused) {
  PutStream("CREATE");
  for (const std::string subject :
       {"$JS.API.STREAM.PURGE.L", "$JS.d.API.INFO", "$JS.ACK.x", "$JS.FC.x", "$JS.SNAPSHOT.x",
        "$JS.EVENT.x", "$SYS.REQ.x", "_R_.x", "_GR_.x", "a b", "a\\r\\nPING"}) {
    EXPECT_THAT(TryConsumer(R"(,"deliver_subject":")" + subject + "\""), HasSubstr("10112"))
        << subject;
  }
  PutConsumer(R"(,"deliver_subject":"$JS.M.x")");  // where a nats-server's mirror listens
}

TEST_F(Sending, RepliesThatOtherServersMakeGetResponses) {
  for (const char* reply : {"_R_.a.b", "_GR_.a.b.c"}) {
    world().Publish("ledger", "", reply);
    world().Work();
    EXPECT_EQ(world().TakeSent(reply).size(), 1U);
  }
}

TEST_F(Sending, RepublishedMessagesAndAdvisoriesAreStored) {
  Api("STREAM.CREATE.E", R"({"name":"E","subjects":["$JS.EVENT.ADVISORY.STREAM.CREATED.S"]})");
  PutStream("CREATE", R"(,"republish":{"src":"s.a","dest":"ledger"})");
  Fill("a");
  EXPECT_EQ(Stored("L"), 2U);
  EXPECT_EQ(Stored("E"), 1U);
}

TEST_F(Sending, APublisherCannotSteerARepublishIntoTheApi) {
  PutStream("CREATE", R"(,"republish":{"src":"s.*","dest":"$1.API.STREAM.PURGE.L"})");
  world().Ask("s.$JS", "");
  EXPECT_EQ(Stored(), 1U);
  EXPECT_EQ(Stored("L"), 1U);
}

TEST_F(Sending, AFailedCommitIsNeitherAConfirmationNorAMessage) {
  PutStream("CREATE");
  PutConsumer(R"(,"deliver_subject":"in","idle_heartbeat":1000000000)");
  Fill("a");
  ASSERT_EQ(Delivered(), "1");
  world().Advance(kSecondNs);
  disk().FailAfter(0);
  EXPECT_EQ(Ack(1), "NATS/1.0 503\r\n\r\n");
  const auto sent = world().TakeSent("in");
  ASSERT_EQ(sent.size(), 1U);
  EXPECT_THAT(sent[0].headers, HasSubstr("100 Idle Heartbeat"));
}

}  // namespace
}  // namespace martlet::jetstream
