// Streams whose old blocks have no entries in memory, also while the disk refuses to read them.
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "rounds.h"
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
  static std::string Header(const std::string& lines) {
    return "NATS/1.0\r\n" + lines + "\r\n\r\n";
  }
  // Odd sequences are on s.1.
  void Fill(int messages = 600, const std::string& headers = {}) {
    for (int at = 1; at <= messages; ++at)
      world_.Publish("s." + std::to_string(at % 2), std::to_string(at), {}, headers);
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
  uint64_t Blocks() {
    return static_cast<uint64_t>(std::ranges::count_if(
        disk_.Files(), [](const std::string& path) { return path.ends_with(".log"); }));
  }
  const store::MessageLog& log() { return world_.Find("S")->log(); }

  store::SimulatedDisk disk_{1};
  World world_{&disk_, {.block_bytes = 4096, .journal_file_bytes = 256 << 10}};
};

TEST_F(ColdBlocks, AStartPagesInOnlyWhereConsumersStand) {
  for (const char* const members :
       {"", R"(,"retention":"workqueue")", R"(,"retention":"interest")",
        R"(,"max_age":9000000000000)", R"(,"compression":"s2")", R"(,"max_bytes":9000000)",
        R"(,"allow_msg_ttl":true)", R"(,"allow_msg_schedules":true)",
        R"(,"allow_rollup_hdrs":true)", R"(,"max_msgs_per_subject":9000)"}) {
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

TEST_F(ColdBlocks, AStartPagesInLittleForManySubjects) {
  for (const auto& [stream, consumer] :
       {std::pair(R"(,"retention":"workqueue")", ""),
        {R"(,"retention":"interest")", ""},
        {"", R"(,"filter_subject":"s.*","deliver_policy":"last_per_subject")"}}) {
    SCOPED_TRACE(stream);
    const bool selects = *stream == 0;
    Configure("CREATE", stream);
    if (!selects) AddConsumer(consumer);
    for (int at = 0; at < 6000; ++at) world_.Publish("s." + std::to_string(at / 30), "x");
    Wait();
    AddConsumer(consumer);
    Restart();
    EXPECT_LE(log().pager().loads(), 1U);
    EXPECT_PRED2(Says, Api("CONSUMER.INFO.S.c"),
                 selects ? R"("num_pending":200)" : R"("num_pending":6000)");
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

TEST_F(ColdBlocks, AStartReadsNoOldMessagesForTtlsOrSchedules) {
  Configure("CREATE",
            R"(,"allow_msg_ttl":true,"allow_msg_schedules":true,"duplicate_window":1000000000)");
  world_.Ask("s.clock", "", Header("Nats-Schedule: @every 5s\r\nNats-Schedule-Target: s.1"));
  const auto read_by_start = [&](int added) {
    Fill(added, Header("Nats-TTL: 24h"));
    const uint64_t before = disk_.read();
    Restart();
    return disk_.read() - before;
  };
  const uint64_t small = read_by_start(600);
  // These small blocks have a row for every fifty messages.
  const uint64_t large = read_by_start(5400);
  EXPECT_LT(large, small + log().state().bytes / 16);
  EXPECT_EQ(log().deadlines()->listed(), 0U);
  const uint64_t last = log().state().last_sequence;
  for (int second = 0; second < 5; ++second) world_.Pass(kSecondNs);
  EXPECT_EQ(log().state().last_sequence, last + 1);
}

TEST_F(ColdBlocks, AScheduleKeepsItsPhaseBehindOtherMessages) {
  Configure("CREATE", R"(,"allow_msg_schedules":true)");
  world_.Ask("s.clock", "", Header("Nats-Schedule: @every 100s\r\nNats-Schedule-Target: s.1"));
  for (int second = 0; second < 250; ++second) world_.Pass(kSecondNs);
  Fill();
  Restart();
  world_.Pass(35 * kSecondNs);
  EXPECT_EQ(log().state().messages, 603U);
  world_.Pass(6 * kSecondNs);
  EXPECT_EQ(log().state().messages, 604U);
}

TEST_F(ColdBlocks, MixedTtlsEndOnTimeThroughRestarts) {
  for (const uint64_t seed : TestSeeds(Rounds(10U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    Configure("CREATE", std::string(R"(,"allow_msg_ttl":true)") +
                            (seed % 2 == 0 ? "" : R"(,"compression":"s2")"));
    std::map<uint64_t, int64_t> ends;
    for (int step = 0; step < 40; ++step) {
      for (uint32_t left = random.Below(80); left > 0; --left) {
        const int64_t ttl = random.Below(4) == 0 ? 0 : 1 + random.Below(2U << random.Below(14));
        world_.Ask("s." + std::to_string(left % 2), std::string(40, 'x'),
                   ttl == 0 ? "" : Header("Nats-TTL: " + std::to_string(ttl)));
        ends[log().state().last_sequence] =
            ttl == 0 ? kNever : log().state().last_time_ns + ttl * kSecondNs;
      }
      if (const uint64_t one = random.Below(1000); ends.erase(one) > 0)
        Api("STREAM.MSG.DELETE.S", R"({"seq":)" + std::to_string(one) + "}");
      if (random.Below(2) == 0) Wait();
      if (random.Below(4) == 0) random.Below(2) == 0 ? Restart() : world_.Start();
      world_.Pass(random.Below(300) * kSecondNs + 137 * kMillisecondNs);
      const int64_t before = world_.Find("S")->context().ReadClock();
      for (int turn = 0; turn < 20; ++turn) world_.Pass(10 * kMillisecondNs);
      const int64_t after = world_.Find("S")->context().ReadClock();
      for (const auto& [sequence, end] : ends)
        ASSERT_TRUE(log().Has(sequence) ? end > before : end <= after)
            << sequence << " " << end - before;
    }
    Api("STREAM.DELETE.S");
  }
}

TEST_F(ColdBlocks, TtlsThatEndInManyBlocksShareTheirSyncs) {
  Configure("CREATE", R"(,"allow_msg_ttl":true)");
  for (int at = 0; at < 12'000; ++at)
    world_.Publish("s.0", "x", {}, at % 40 < 3 ? Header("Nats-TTL: 1h") : "");
  Wait();
  Restart();
  const uint64_t loads = log().pager().loads();
  const int64_t syncs = disk_.syncs();
  world_.now_ns += 3600 * kSecondNs;
  EXPECT_PRED2(Says, Api("STREAM.INFO.S"), R"("messages":11100,)");
  ASSERT_GT(log().pager().loads() - loads, 64U);
  EXPECT_LT(static_cast<uint64_t>(disk_.syncs() - syncs), (log().pager().loads() - loads) / 4);
}

TEST_F(ColdBlocks, APurgeInManyBlocksSharesItsSyncs) {
  Configure("CREATE", "");
  for (int at = 0; at < 12'000; ++at) world_.Publish(at % 40 < 3 ? "s.1" : "s.0", "x");
  Wait();
  Restart();
  const uint64_t loads = log().pager().loads();
  const int64_t syncs = disk_.syncs();
  EXPECT_PRED2(Says, Api("STREAM.PURGE.S", R"({"filter":"s.1"})"), R"("purged":900)");
  ASSERT_GT(log().pager().loads() - loads, 64U);
  EXPECT_LT(static_cast<uint64_t>(disk_.syncs() - syncs), (log().pager().loads() - loads) / 4);
}

TEST_F(ColdBlocks, TtlsEndAroundABlockThatCannotBeRead) {
  Configure("CREATE", R"(,"allow_msg_ttl":true)");
  Fill(600, Header("Nats-TTL: 1h"));
  Refuse(250);
  world_.Pass(3600 * kSecondNs);
  Wait();
  EXPECT_TRUE(log().Has(250));
  EXPECT_LT(log().state().messages, 100U);
  Heal();
  EXPECT_EQ(log().state().messages, 0U);
}

TEST_F(ColdBlocks, ADamagedMessageDoesNotOutliveItsTtl) {
  Configure("CREATE", R"(,"allow_msg_ttl":true)");
  Fill(600, Header("Nats-TTL: 1h"));
  for (const std::string& path : disk_.Files()) {
    if (path.starts_with("streams/") && path.ends_with(".log")) disk_.Flip(path);
  }
  world_.Pass(3600 * kSecondNs);
  Wait();
  Wait();
  EXPECT_EQ(log().state().messages, 0U);
}

TEST_F(ColdBlocks, RemovalsAllOverTheLogDoNotEachLoadABlock) {
  Configure("CREATE", R"(,"allow_msg_ttl":true)");
  Fill(3000);
  for (int at = 0; at < 900; ++at)
    Api("STREAM.MSG.DELETE.S",
        R"({"no_erase":true,"seq":)" + std::to_string(1 + at * 101 % 3000) + "}");
  const uint64_t loads = log().pager().loads();
  EXPECT_LT(loads, 150U);
  Wait();
  Wait();
  (void)log().SubjectOf(log().Next({}, 1500));
  EXPECT_EQ(log().pager().loads(), loads + 1) << "quiet blocks are paged out again";
}

TEST_F(ColdBlocks, RemovingAFrequentSubjectLoadsEachBlockOnce) {
  for (const auto& [operation, body] : {std::pair("STREAM.PURGE.S", R"({"filter":"s.1"})"),
                                        {"STREAM.PURGE.S", R"({"filter":"*.1"})"},
                                        {"CONSUMER.DELETE.S.c", ""}}) {
    SCOPED_TRACE(body);
    Configure("CREATE", R"(,"retention":"interest")");
    AddConsumer(R"(,"filter_subject":"s.1")");
    Api("CONSUMER.CREATE.S.d",
        R"({"stream_name":"S","config":{"durable_name":"d","ack_policy":"all","filter_subject":"s.0"}})");
    Fill(6000);
    const uint64_t blocks = Blocks();
    const uint64_t before = log().pager().loads();
    Api(operation, body);
    EXPECT_EQ(log().state().messages, 3000U);
    EXPECT_LE(log().pager().loads() - before, blocks * 3 / 2);
    Api("STREAM.DELETE.S");
  }
}

TEST_F(ColdBlocks, ALowerLimitPerSubjectLoadsEachBlockOnce) {
  Configure("CREATE", "");
  for (int at = 0; at < 6000; ++at) world_.Publish("s." + std::to_string(at % 3), "x");
  Wait();
  const uint64_t blocks = Blocks();
  const uint64_t before = log().pager().loads();
  Configure("UPDATE", R"(,"max_msgs_per_subject":100)");
  EXPECT_EQ(log().state().messages, 300U);
  EXPECT_LE(log().pager().loads() - before, blocks);
}

TEST_F(ColdBlocks, ALowerLimitReachesMoreSubjectsThanItListsAtOnce) {
  Configure("CREATE", R"(,"storage":"memory")");
  for (int at = 0; at < 80'000; ++at) world_.Publish("s." + std::to_string(at % 40'000), "x");
  Wait();
  Configure("UPDATE", R"(,"storage":"memory","max_msgs_per_subject":1)");
  EXPECT_EQ(log().state().messages, 40'000U);
  EXPECT_EQ(log().state().first_sequence, 40'001U);
}

TEST_F(ColdBlocks, ARollupThatCouldNotFinishIsRefused) {
  Configure("CREATE", R"(,"allow_rollup_hdrs":true)");
  Fill();
  Refuse(250);
  for (const std::string kind : {"sub", "all"})
    EXPECT_PRED2(Says, world_.Ask("s.1", "", Header("Nats-Rollup: " + kind)), "simulated fault");
  EXPECT_EQ(log().state().messages, 600U);
  Heal();
  world_.Ask("s.1", "", Header("Nats-Rollup: sub"));
  EXPECT_EQ(log().state().messages, 301U);
}

TEST_F(ColdBlocks, AScheduledRollupEndsWhenTheDiskIsBack) {
  Configure("CREATE", R"(,"allow_msg_schedules":true)");
  Fill();
  Refuse(250);
  world_.Ask("s.clock", "",
             Header("Nats-Schedule: @at 2000-01-01T00:00:00Z\r\nNats-Schedule-Target: "
                    "s.1\r\nNats-Schedule-Rollup: sub"));
  world_.Pass(kSecondNs);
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
