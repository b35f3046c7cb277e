// New settings and accounts in a running engine.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "one_stream.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

class Reloading : public OneStream {
 protected:
  void Grant(const AccountLimits& limits = {}) {
    world().SetAccounts({{subject::kGlobalAccount, "$G", &limits}});
  }
  void Revoke() { world().SetAccounts({{subject::kGlobalAccount, "$G", nullptr}}); }
};

TEST_F(Reloading, StreamsAndPositionsReturnWithTheirAccountsJetStream) {
  PutStream("CREATE", R"(,"retention":"interest","max_bytes":1000)");
  PutConsumer();
  Fill("abc");
  Pull("1");
  Ack(1);
  Revoke();
  EXPECT_THAT(Api("STREAM.INFO.S"), HasSubstr("10039"));
  EXPECT_EQ(world().Ask("s.a", "lost"), "");
  EXPECT_EQ(world().directory().Count().usage.reserved_store, 0);
  EXPECT_TRUE(world().directory().has_streams());
  Grant();
  Fill("d");
  disk().Crash();
  Restart();
  EXPECT_EQ(Pull(), "234");
}

TEST_F(Reloading, ARemovedAccountHasNoApiAndKeepsItsFiles) {
  PutStream("CREATE");
  Fill("a");
  world().SetAccounts({});
  EXPECT_EQ(Api("INFO"), "");
  Grant();
  EXPECT_EQ(Stored(), 1U);
}

TEST_F(Reloading, ALowerLimitRemovesNothingAndLetsAStreamShrink) {
  PutStream("CREATE", R"(,"max_bytes":1000)");
  Fill("ab");
  Grant({.max_store_bytes = 10});
  EXPECT_THAT(world().Ask("s.a", ""), HasSubstr("10002"));
  PutStream("UPDATE", R"(,"max_bytes":500)");
  EXPECT_EQ(Stored(), 2U);
}

TEST_F(Reloading, ANegativeDefaultLiftsTheLimitOnConsumers) {
  PutStream("CREATE", R"(,"storage":"memory")");
  for (int i = 0; i < 1000; ++i) {
    const std::string name = std::to_string(i);
    world().Publish("$JS.API.CONSUMER.CREATE.S." + name,
                    R"({"stream_name":"S","config":{"durable_name":")" + name + "\"}}");
  }
  EXPECT_THAT(TryConsumer(""), HasSubstr("10026"));
  Reload([](JetStreamOptions& options) { options.max_consumers = -1; });
  PutConsumer();
}

TEST_F(Reloading, OnlyExplicitLimitsApplyToTheConsumersOfMqtt) {
  Reload([](JetStreamOptions& options) { options.max_consumers = 2; });
  const auto accepted = [&](const std::string& stream, const std::string& limit) {
    Api("STREAM.CREATE." + stream, R"({"name":")" + stream + '"' + limit + "}");
    int count = 0;
    for (const char* const name : {"a", "b", "c", "d"}) {
      count += Api("CONSUMER.CREATE." + stream + "." + name,
                   R"({"stream_name":")" + stream + R"(","config":{}})")
                   .find("error") == std::string::npos;
    }
    return count;
  };
  EXPECT_EQ(accepted("$MQTT_msgs", ""), 4);
  EXPECT_EQ(accepted("$MQTT_out", R"(,"max_consumers":3)"), 3);
  EXPECT_EQ(accepted("$MQTT_sess", ""), 2);
}

TEST_F(Reloading, AcksOfBothFormsCountWhateverTheFlagSays) {
  PutStream("CREATE", R"(,"retention":"workqueue")");
  PutConsumer();
  Fill("ab");
  Pull("1");
  Reload([](JetStreamOptions& options) { options.ack_fc_v2 = true; });
  Pull("1");
  EXPECT_THAT(ReplyOf(2), testing::StartsWith("$JS.ACK._.szMpdrwD.S.c.1.2.2."));
  Ack(1);
  Reload([](JetStreamOptions& options) { options.ack_fc_v2 = false; });
  Ack(2);
  EXPECT_EQ(Stored(), 0U);
}

}  // namespace
}  // namespace martlet::jetstream
