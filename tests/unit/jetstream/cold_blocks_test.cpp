// Streams whose old blocks have no entries in memory, also while the disk refuses to read them.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

class ColdBlocks : public testing::Test {
 protected:
  static bool Says(const std::string& text, const std::string& part) {
    return text.find(part) != text.npos;
  }
  std::string Api(const std::string& operation, const std::string& body = {}) {
    return world_.Ask("$JS.API." + operation, body);
  }
  void Configure(const std::string& verb, const std::string& members) {
    ASSERT_PRED2(Says,
                 Api("STREAM." + verb + ".S", R"({"name":"S","subjects":["s.*"])" + members + "}"),
                 "config");
  }
  std::string AddConsumer(const std::string& members) {
    return Api(
        "CONSUMER.CREATE.S.c",
        R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit","ack_wait":900000000000)" +
            members + "}}");
  }
  // Odd sequences are on s.1.
  void Fill(int messages = 600) {
    for (int at = 1; at <= messages; ++at)
      world_.Publish("s." + std::to_string(at % 2), std::to_string(at));
    world_.Work();
    Wait();
  }
  void Wait() {
    for (int i = 0; i < 12; ++i) world_.Pass(kSecondNs);
  }
  void Restart() {
    world_.Stop();
    world_.Start();
    world_.Work();
  }
  // Both files of the block with this message.
  void Refuse(uint64_t sequence) {
    std::string stem;
    for (const std::string& path : disk_.Files()) {
      if (path.starts_with(world_.Find("S")->storage().files()->Path() + "/") &&
          path.ends_with(".log") && std::stoull(path.substr(path.rfind('/') + 1)) <= sequence) {
        stem = path.substr(0, path.size() - 4);
      }
    }
    disk_.set_fault(
        [stem](const std::string& path) { return path == stem + ".log" || path == stem + ".sum"; });
  }
  void Heal() {
    disk_.Heal();
    Wait();
  }
  std::vector<World::Sent> Pull(int count) {
    world_.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c", std::to_string(count), "pull");
    world_.Work();
    return world_.TakeSent("pull");
  }
  const store::MessageLog& log() { return world_.Find("S")->log(); }

  store::SimulatedDisk disk_{1};
  World world_{&disk_, {.block_bytes = 4096, .journal_file_bytes = 256 << 10}};
};

TEST_F(ColdBlocks, AStartPagesInOnlyWhereConsumersStand) {
  for (const char* const members :
       {"", R"(,"retention":"workqueue")", R"(,"retention":"interest")",
        R"(,"max_age":9000000000000)", R"(,"compression":"s2")", R"(,"max_bytes":9000000)"}) {
    SCOPED_TRACE(members);
    Configure("CREATE", members);
    AddConsumer(R"(,"filter_subject":"s.1")");
    Fill(600);
    ASSERT_EQ(Pull(70).size(), 70U);
    Restart();
    const uint64_t loads = log().pager().loads();
    const uint64_t steps = log().search_steps();
    Fill(5400);
    Restart();
    EXPECT_EQ(log().pager().loads(), loads);
    EXPECT_LE(log().search_steps(), steps + 1024);
    EXPECT_PRED2(Says, Api("CONSUMER.INFO.S.c"), R"("num_pending":2930)");
    Api("STREAM.DELETE.S");
  }
}

TEST_F(ColdBlocks, RequestsFailInsteadOfFindingNothing) {
  Configure("CREATE", "");
  Fill();
  Refuse(250);
  EXPECT_PRED2(Says, Api("STREAM.MSG.GET.S", R"({"seq":250})"), "simulated fault");
  EXPECT_PRED2(Says, Api("STREAM.MSG.GET.S", R"({"seq":250,"next_by_subj":"*.1"})"),
               "simulated fault");
  EXPECT_PRED2(Says, Api("STREAM.MSG.DELETE.S", R"({"seq":250})"), "simulated fault");
  EXPECT_PRED2(
      Says,
      AddConsumer(
          R"(,"filter_subject":"s.1","deliver_policy":"by_start_sequence","opt_start_seq":250)"),
      "simulated fault");
  EXPECT_PRED2(Says, Api("STREAM.PURGE.S", R"({"filter":"s.1","keep":290})"), "simulated fault");
  EXPECT_EQ(log().state().messages, 600U);
  EXPECT_PRED2(Says, Api("STREAM.PURGE.S", R"({"filter":"s.1"})"), "simulated fault");
  Heal();
  EXPECT_PRED2(Says, Api("STREAM.PURGE.S", R"({"filter":"s.1"})"), "success");
  EXPECT_EQ(log().state().messages, 300U);
}

TEST_F(ColdBlocks, AConsumerThatCouldNotCountSkipsNothing) {
  Configure("CREATE", "");
  Fill();
  AddConsumer("");
  ASSERT_EQ(Pull(250).size(), 250U);
  Wait();
  Refuse(250);
  AddConsumer(R"(,"filter_subject":"s.1")");
  EXPECT_TRUE(Pull(1000).empty());
  Heal();
  const std::vector<World::Sent> rest = world_.TakeSent("pull");
  ASSERT_EQ(rest.size(), 175U);
  EXPECT_EQ(rest.front().body, "251");
  EXPECT_TRUE(rest.back().reply.ends_with(".0"));
}

TEST_F(ColdBlocks, AFilteredMirrorSkipsNothing) {
  Configure("CREATE", "");
  Fill();
  Refuse(250);
  Api("STREAM.CREATE.M",
      R"({"name":"M","mirror":{"name":"S","filter_subject":"s.1","opt_start_seq":250}})");
  Wait();
  EXPECT_EQ(world_.Find("M")->log().state().messages, 0U);
  Heal();
  EXPECT_EQ(world_.Find("M")->log().state().messages, 175U);
}

TEST_F(ColdBlocks, AnAcknowledgedMessageGoesWhenTheDiskIsBack) {
  Configure("CREATE", R"(,"retention":"workqueue")");
  Fill();
  AddConsumer("");
  const std::string ack = Pull(250).back().reply;
  Wait();
  Refuse(250);
  world_.Ask(ack, "+ACK");
  Wait();
  EXPECT_TRUE(log().Has(250));
  Heal();
  EXPECT_FALSE(log().Has(250));
  EXPECT_EQ(log().state().messages, 599U);
}

TEST_F(ColdBlocks, LimitsApplyWhenTheDiskIsBack) {
  for (const char* const limit : {R"(,"max_msgs":10)", R"(,"max_msgs_per_subject":5)"}) {
    Configure("CREATE", "");
    Fill();
    Refuse(250);
    Configure("UPDATE", limit);
    EXPECT_TRUE(log().Has(250));
    Heal();
    EXPECT_EQ(log().state().first_sequence, 591U);
    Api("STREAM.DELETE.S");
  }
}

TEST_F(ColdBlocks, ARollupEndsWhenTheDiskIsBack) {
  Configure("CREATE", "");
  Fill();
  Configure("UPDATE", R"(,"allow_rollup_hdrs":true)");
  Refuse(250);
  world_.Ask("s.1", "", "NATS/1.0\r\nNats-Rollup: sub\r\n\r\n");
  world_.Ask("s.1", "later");
  EXPECT_TRUE(log().Has(251));
  Heal();
  EXPECT_EQ(log().state().messages, 302U);
}

TEST_F(ColdBlocks, ConsumersDoNotTakeEachOthersBlocks) {
  Configure("CREATE", "");
  Fill(3000);
  for (int at = 0; at < 20; ++at) {
    Api("CONSUMER.CREATE.S.c" + std::to_string(at),
        R"({"stream_name":"S","config":{"durable_name":"c)" + std::to_string(at) + R"("}})");
  }
  for (uint64_t round = 0; round < 10; ++round) {
    for (uint64_t at = 1; at <= 20; ++at)
      Api("STREAM.MSG.GET.S", R"({"next_by_subj":"s.1","seq":)" + std::to_string(130 * at) + "}");
  }
  EXPECT_LE(log().pager().loads(), 20U);
  EXPECT_TRUE(log().pager().has_cached());
  for (int second = 0; second < 30; ++second) {
    world_.Ask("s.1", "never idle");
    world_.Pass(kSecondNs);
  }
  EXPECT_FALSE(log().pager().has_cached());
}

}  // namespace
}  // namespace martlet::jetstream
