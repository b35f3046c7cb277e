// Cost follows the work. These tests count steps and bytes, never time.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>

#include "jetstream/stream/stream_draft.h"
#include "one_stream.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

class Scale : public OneStream {
 protected:
  const store::MessageLog& log() { return world().Find("S")->log(); }
  uint64_t Steps() { return world().engine().steps() + log().search_steps() + world().calls; }
  uint64_t StepsOf(const std::function<void()>& job) {
    const uint64_t before = Steps();
    job();
    return Steps() - before;
  }
  void Load(int messages, int subjects, const std::string& headers = "") {
    for (int i = 0; i < messages; ++i) {
      world().Publish("s." + std::to_string(i % subjects), "x", {}, headers);
    }
    world().Work();
  }
  // Runs timers and turns until all is done. Returns the most messages that went in one step.
  uint64_t LargestRemoval() {
    uint64_t largest = 0;
    for (int quiet = 0; quiet < 100;) {
      const uint64_t before = Stored();
      world().wants_work() ? world().Turn() : world().Advance(kMillisecondNs);
      largest = std::max(largest, before - Stored());
      quiet = before == Stored() ? quiet + 1 : 0;
    }
    return largest;
  }

  // All in one turn. The answers go to "done".
  void RequestConsumers(int count, const std::string& members = "") {
    for (int i = 0; i < count; ++i) {
      const std::string name = "c" + std::to_string(i);
      world().Publish("$JS.API.CONSUMER.CREATE.S." + name,
                      R"({"stream_name":"S","config":{"ack_policy":"explicit","durable_name":")" +
                          name + '"' + members + "}}",
                      "done");
    }
    world().Work();
  }
  size_t Successes() {
    return static_cast<size_t>(std::ranges::count_if(
        world().TakeSent("done"),
        [](const World::Sent& one) { return one.body.find("\"error\"") == std::string::npos; }));
  }
  size_t Consumers() { return world().Find("S")->consumers().size(); }
  size_t ConsumerFiles() {
    return static_cast<size_t>(std::ranges::count_if(disk().Files(), [](const std::string& path) {
      return path.find("consumer-") != std::string::npos;
    }));
  }

  static constexpr int kLong = 3 * kSliceSteps;
};

TEST_F(Scale, AStartCountsTheBacklogsOfAllConsumersInOnePass) {
  Api("STREAM.CREATE.S", R"({"name":"S","subjects":["s.>"]})");
  for (int i = 0; i < 3000; ++i) {
    world().Publish("s." + std::to_string(i) + ".e" + std::to_string(i % 30), "x");
  }
  world().Work();
  const auto start_with = [&](int consumers) {
    for (int i = 0; i < consumers; ++i) {
      const std::string name = "e" + std::to_string(i);
      TryConsumer(R"(,"filter_subject":"s.*.)" + name + '"', name);
    }
    Restart();
    EXPECT_THAT(Api("CONSUMER.INFO.S.e2"), HasSubstr(R"("num_pending":100,)"));
    return world().engine().steps() + log().search_steps();
  };
  const uint64_t few = start_with(3);
  EXPECT_LT(start_with(30), 2 * few);
}

TEST_F(Scale, RequestsCostTheSameBesideTenTimesTheConsumersAndStreams) {
  PutStream("CREATE", R"(,"retention":"interest","allow_rollup_hdrs":true,"allow_direct":true)");
  int siblings = 0;
  const auto steps_beside = [&](int wanted) {
    for (; siblings < wanted; ++siblings) {
      const std::string n = std::to_string(siblings);
      TryConsumer(R"(,"filter_subject":"s.)" + n + R"(","deliver_subject":"d.)" + n + "\"",
                  "c" + n);
      Api("STREAM.CREATE.O" + n, R"({"name":"O)" + n + R"(","storage":"memory"})");
      Api("STREAM.CREATE.M" + n,
          R"({"name":"M)" + n + R"(","storage":"memory","mirror":{"name":"O)" + n + "\"}}");
    }
    Load(10 * siblings, siblings);
    world().sent.clear();
    return StepsOf([&] {
      PutConsumer(R"(,"filter_subject":"s.a")");
      Fill("aaa");
      Fill("a", "Nats-Rollup: sub");
      Fill("aa");
      EXPECT_NE(Pull("2"), "");
      world().engine().OnInterestChanged(subject::kGlobalAccount, "unrelated.*");
      EXPECT_THAT(Api("STREAM.PURGE.S", R"({"filter":"s.a","keep":2})"), HasSubstr("\"purged\":1"));
      EXPECT_THAT(Api("STREAM.NAMES", R"({"subject":"s.a"})"), HasSubstr("[\"S\"]"));
      EXPECT_THAT(Api("CONSUMER.DELETE.S.c"), HasSubstr("true"));
      EXPECT_THAT(Api("DIRECT.GET.S.s.a"), HasSubstr("404"));
    });
  };
  const uint64_t few = steps_beside(15);
  EXPECT_EQ(steps_beside(150), few);
}

TEST_F(Scale, ConsumersThatComeOrGoTogetherShareTheirSyncs) {
  PutStream("CREATE", R"(,"retention":"interest")");
  int64_t syncs = disk().syncs();
  RequestConsumers(100);
  EXPECT_EQ(Successes(), 100U);
  EXPECT_LT(disk().syncs() - syncs, 20);
  disk().Crash([] { return false; });
  Restart();
  EXPECT_EQ(Consumers(), 100U);
  EXPECT_EQ(ConsumerFiles(), 200U);

  syncs = disk().syncs();
  for (int i = 0; i < 100; ++i)
    world().Publish("$JS.API.CONSUMER.DELETE.S.c" + std::to_string(i), "", "done");
  world().Work();
  EXPECT_EQ(Successes(), 100U);
  EXPECT_LT(disk().syncs() - syncs, 20);
  disk().Crash([] { return false; });
  Restart();
  EXPECT_EQ(ConsumerFiles(), 0U);
}

TEST_F(Scale, ConsumersThatComeTogetherSurviveACrashAtAnyStep) {
  for (int calls = 0;; ++calls) {
    PutStream("CREATE", R"(,"retention":"interest")");
    disk().FailAfter(calls);
    RequestConsumers(3);
    const size_t created = Successes();
    disk().Crash();
    disk().Heal();
    Restart();
    ASSERT_NE(world().Find("S"), nullptr) << calls;
    ASSERT_GE(Consumers(), created) << calls;
    Fill("a");
    ASSERT_EQ(ConsumerFiles(), 2 * Consumers()) << calls;
    if (created == 3) break;
    Api("STREAM.DELETE.S");
  }
}

TEST_F(Scale, AStartRewritesNoConsumer) {
  PutStream("CREATE");
  RequestConsumers(100);
  world().Stop();
  const int64_t calls = disk().calls();
  const uint64_t written = disk().written();
  Restart();
  EXPECT_THAT(Api("STREAM.INFO.S"), HasSubstr("\"consumer_count\":100"));
  EXPECT_LT(disk().calls() - calls, 150);
  EXPECT_LT(disk().written() - written, 10'000U);
}

TEST_F(Scale, ARestoreSyncsEachFileOfAConsumerOnce) {
  StreamConfig config;
  config.name = "S";
  StreamDraft draft(&disk(), "id", config);
  ASSERT_TRUE(draft.Begin());
  for (int i = 0; i < 100; ++i) {
    ConsumerConfig consumer;
    consumer.durable = "c" + std::to_string(i);
    ASSERT_EQ(draft.Add(consumer.durable, 0, consumer, {}), "");
  }
  const int64_t syncs = disk().syncs();
  ASSERT_TRUE(draft.Finish("$G", 0));
  EXPECT_LT(disk().syncs() - syncs, 220);
  disk().Crash([] { return false; });
  Restart();
  EXPECT_EQ(Consumers(), 100U);
  EXPECT_EQ(ConsumerFiles(), 200U);
}

TEST_F(Scale, AnAckDoesNotVisitAllConsumersOfItsMessage) {
  constexpr size_t kConsumers = 600;
  PutStream("CREATE", R"(,"retention":"interest","storage":"memory")");
  RequestConsumers(kConsumers, R"(,"filter_subject":"s.a")");
  Fill("a");
  for (size_t i = 0; i < kConsumers; ++i)
    world().Publish("$JS.API.CONSUMER.MSG.NEXT.S.c" + std::to_string(i), "1", "in");
  ASSERT_EQ(Delivered().size(), kConsumers);
  const uint64_t before = world().engine().steps();
  for (size_t i = 1; i < kConsumers; ++i) world().Publish(ReplyOf(i), "");
  world().Work();
  EXPECT_LT(world().engine().steps() - before, 20 * kConsumers);
  EXPECT_EQ(Stored(), 1U);
  Ack(kConsumers);
  EXPECT_EQ(Stored(), 0U);
}

TEST_F(Scale, ABatchOfRareMatchesTakesFewSearches) {
  Api("STREAM.CREATE.S",
      R"({"name":"S","subjects":["s.>"],"storage":"memory","allow_direct":true})");
  for (int i = 0; i < 4000; ++i)
    world().Publish("s." + std::to_string(i) + (i % 200 == 0 ? ".rare" : ".usual"), "x");
  world().Work();
  const uint64_t steps = StepsOf([&] {
    world().Publish("$JS.API.DIRECT.GET.S", R"({"batch":100,"next_by_subj":"s.*.rare"})", "in");
    EXPECT_EQ(Delivered().size(), 20U);
  });
  EXPECT_LT(steps, 3U * 4000);
}

TEST_F(Scale, APurgeOfEverythingVisitsNoMessage) {
  PutStream("CREATE");
  PutConsumer();
  Load(5000, 50);
  EXPECT_LT(StepsOf([&] { EXPECT_THAT(Api("STREAM.PURGE.S"), HasSubstr("\"purged\":5000")); }),
            50U);
  EXPECT_THAT(ConsumerInfo(), HasSubstr("\"num_pending\":0"));
  disk().Crash();
  Restart();
  EXPECT_EQ(Stored(), 0U);
  EXPECT_EQ(world().Ask("s.a", "x"), R"({"stream":"S","seq":5001})");
}

TEST_F(Scale, ALongPurgeLetsOthersInAndSparesTheirMessages) {
  PutStream("CREATE");
  PutConsumer();
  Load(kLong, 7);
  world().Publish("$JS.API.STREAM.PURGE.S", R"({"filter":"s.*","keep":3})", "purged");
  world().Turn();
  world().Publish("s.a", "x", "ack");
  world().Turn();
  EXPECT_EQ(world().TakeSent("ack").size(), 1U);
  EXPECT_TRUE(world().TakeSent("purged").empty());
  EXPECT_LE(LargestRemoval(), kSliceSteps);
  EXPECT_THAT(world().TakeSent("purged").at(0).body, HasSubstr(std::to_string(kLong - 3)));
  EXPECT_THAT(ConsumerInfo(), HasSubstr("\"num_pending\":4"));
}

TEST_F(Scale, LargeMessagesAreStoredAndReadInSlices) {
  constexpr size_t kRequests = 40;
  PutStream("CREATE", R"(,"storage":"memory","allow_direct":true)");
  const auto most_in_a_turn = [&](const std::string& subject, const std::string& body) {
    for (size_t i = 0; i < kRequests; ++i) world().Publish(subject, body, "reply");
    size_t most = 0;
    size_t answers = 0;
    while (world().wants_work()) {
      const uint64_t stored = Stored();
      world().Turn();
      const size_t sent = world().TakeSent("reply").size();
      answers += sent;
      most = std::max<size_t>(most, subject == "s.a" ? Stored() - stored : sent);
    }
    EXPECT_EQ(answers, kRequests);
    return most;
  };
  EXPECT_LE(most_in_a_turn("s.a", std::string(1 << 20, 'x')), kRequests / 4);
  EXPECT_LE(most_in_a_turn("$JS.API.STREAM.MSG.GET.S", R"({"seq":1})"), kRequests / 4);
  EXPECT_LE(most_in_a_turn("$JS.API.DIRECT.GET.S", R"({"seq":1})"), kRequests / 4);
}

TEST_F(Scale, APurgeIsAnsweredIfItsStreamIsDeleted) {
  PutStream("CREATE", R"(,"storage":"memory")");
  Load(kLong, 7);
  world().Publish("$JS.API.STREAM.PURGE.S", R"({"filter":"s.*"})", "purged");
  Api("STREAM.DELETE.S");
  EXPECT_EQ(world().TakeSent("purged").size(), 1U);
}

TEST_F(Scale, LoweredLimitsAreEnforcedInSlices) {
  PutStream("CREATE", R"(,"storage":"memory")");
  Load(kLong, 7);
  world().Publish("$JS.API.STREAM.UPDATE.S",
                  R"({"name":"S","subjects":["s.*"],"storage":"memory","max_msgs_per_subject":2,
                      "max_msgs":10})");
  EXPECT_LE(LargestRemoval(), 2 * kSliceSteps);
  EXPECT_EQ(Stored(), 10U);
  EXPECT_EQ(log().subjects().size(), 7U);
}

TEST_F(Scale, MessagesExpireInSlices) {
  PutStream("CREATE", R"(,"storage":"memory","max_age":1000000000)");
  Load(kLong, 7);
  world().now_ns += kSecondNs;
  EXPECT_LE(LargestRemoval(), kSliceSteps);
  EXPECT_EQ(Stored(), 0U);
}

TEST_F(Scale, TheBacklogOfADeletedConsumerGoesInSlices) {
  PutStream("CREATE", R"(,"storage":"memory","retention":"interest")");
  PutConsumer();
  TryConsumer(R"(,"filter_subject":"s.0")", "other");
  Load(kLong, 3);
  world().Publish("$JS.API.CONSUMER.DELETE.S.c", "");
  EXPECT_LE(LargestRemoval(), 2 * kSliceSteps);
  EXPECT_EQ(Stored(), kSliceSteps);
}

TEST_F(Scale, AnswersWaitForTheirRemovals) {
  PutStream("CREATE", R"(,"storage":"memory","retention":"interest")");
  PutConsumer();
  Load(kLong, 3);
  EXPECT_THAT(Api("STREAM.UPDATE.S", R"({"name":"S","subjects":["s.*"],"storage":"memory",
                                         "retention":"interest","max_msgs":9000})"),
              HasSubstr("\"messages\":9000,"));
  world().Publish("$JS.API.CONSUMER.DELETE.S.c", "", "deleted");
  while (world().TakeSent("deleted").empty()) world().Turn();
  EXPECT_EQ(Stored(), 0U);
}

TEST_F(Scale, TheNextRequestDoesNotUndoAnUnfinishedRemoval) {
  const std::string members = R"(,"storage":"memory","retention":"interest")";
  PutStream("CREATE", members);
  PutConsumer(R"(,"filter_subject":"s.*")");
  Load(kLong, 3);
  world().Publish("$JS.API.CONSUMER.DELETE.S.c", "");
  PutConsumer(R"(,"filter_subject":"s.*")");
  EXPECT_EQ(Stored(), 0U);
  Load(kLong, 3);
  world().Publish("$JS.API.CONSUMER.CREATE.S.c", R"({"stream_name":"S","config":
      {"durable_name":"c","ack_policy":"explicit","filter_subject":"s.x"}})");
  PutConsumer(R"(,"filter_subject":"s.*")");
  EXPECT_EQ(Stored(), 0U);
  Load(kLong, 3);
  world().Publish("$JS.API.STREAM.UPDATE.S",
                  R"({"name":"S","subjects":["s.*"],"max_msgs":10)" + members + "}");
  PutStream("UPDATE", members);
  EXPECT_EQ(Stored(), 10U);
}

TEST_F(Scale, AConfirmedAckWritesLittleBesideManyPendingOnes) {
  PutStream("CREATE");
  PutConsumer(R"(,"max_ack_pending":-1)");
  Load(5000, 1);
  Pull("5000");
  Ack(1);
  const uint64_t before = disk().written();
  for (size_t i = 2; i <= 20; ++i) Ack(i);
  EXPECT_LT(disk().written() - before, 2U << 20);  // mostly the zeros ahead of the journal
  std::string format;
  ASSERT_TRUE(disk().ReadIfPresent("format", 9, format));
  EXPECT_EQ(format, "2\n");
  disk().Crash();
  Restart();
  EXPECT_THAT(ConsumerInfo(), HasSubstr("\"num_ack_pending\":4980"));
  Ack(21);
  world().Stop();
  for (const std::string& file : disk().Files()) {
    if (file.find("consumer-") == file.npos) continue;
    store::Checkpoint checkpoint(disk(), std::string(store::Checkpoint::NameOf(file)));
    std::string text;
    std::vector<std::string> changes;
    ASSERT_TRUE(checkpoint.Load(text, &changes));
    EXPECT_TRUE(changes.empty());
  }
}

TEST_F(Scale, ARetryCostsNothingForOtherPendingMessages) {
  PutStream("CREATE", R"(,"storage":"memory")");
  PutConsumer(R"(,"max_ack_pending":-1)");
  Load(3000, 1);
  Pull("3001");
  Ack(7, "-NAK 1s");
  EXPECT_LT(StepsOf([&] { EXPECT_EQ(Delivered(1100), "x"); }), 50U);
}

}  // namespace
}  // namespace martlet::jetstream
