// A single server's streams take input while the journal writes.
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/random.h"
#include "rounds.h"
#include "simulated_disk.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

constexpr const char* kBucket =
    R"({"name":"S","subjects":["s.>"],"allow_direct":true,"max_msgs_per_subject":1})";

class BackgroundCommits : public testing::Test {
 protected:
  BackgroundCommits() {
    world_.Ask("$JS.API.STREAM.CREATE.S", kBucket);
    world_.Ask("s.a", "first");
    world_.Hang([](const std::string& path) { return path.starts_with("journal"); });
  }

  World& world() { return world_; }
  store::SimulatedDisk& disk() { return disk_; }
  void Publish(const std::string& subject, const std::string& body) {
    world_.Publish(subject, body, "answers");
    world_.Work();
  }
  std::string Answers() {
    std::string all;
    for (const World::Sent& one : world_.TakeSent("answers")) all += one.body;
    return all;
  }
  uint64_t Taken() { return world_.Find("S")->log().state().last_sequence; }
  void Heal() {
    world_.Hang(nullptr);
    world_.Work();
  }

 private:
  store::SimulatedDisk disk_{1};
  World world_{&disk_};
};

TEST_F(BackgroundCommits, LaterInputIsHandledAtOnceAndAnsweredInOrder) {
  const int64_t syncs = disk().syncs();
  Publish("s.b", "second");
  Publish("s.b", "third");
  Publish("$JS.API.DIRECT.GET.S.s.b", "");
  Publish("s.c", "fourth");
  EXPECT_EQ(Taken(), 4U);
  EXPECT_EQ(Answers(), "");
  Heal();
  EXPECT_EQ(Answers(),
            R"({"stream":"S","seq":2}{"stream":"S","seq":3}third{"stream":"S","seq":4})");
  EXPECT_EQ(disk().syncs(), syncs + 2);
}

TEST_F(BackgroundCommits, WhatGathersIsBounded) {
  for (int i = 0; i < 100; ++i) Publish("s." + std::to_string(i), std::string(16 << 10, 'x'));
  EXPECT_EQ(Taken(), 1U + 1 + 16);
  Heal();
  EXPECT_EQ(world().TakeSent("answers").size(), 100U);
}

TEST_F(BackgroundCommits, AFailureRefusesWhatHasGatheredToo) {
  Publish("s.b", "second");
  Publish("s.c", "third");
  disk().FailAfter(0);
  Heal();
  const std::vector<World::Sent> answers = world().TakeSent("answers");
  ASSERT_EQ(answers.size(), 2U);
  for (const World::Sent& one : answers) EXPECT_THAT(one.body, HasSubstr("10077"));
  EXPECT_THAT(world().Ask("$JS.API.DIRECT.GET.S.s.b", ""), HasSubstr("404"));
  disk().Heal();
  world().Pass(2 * kSecondNs);
  disk().Crash([] { return false; });
  world().Start();
  EXPECT_EQ(world().Ask("$JS.API.DIRECT.GET.S.s.b", ""), "second");
  EXPECT_EQ(world().Ask("$JS.API.DIRECT.GET.S.s.c", ""), "third");
}

TEST_F(BackgroundCommits, NoConsumerGetsAMessageBeforeItIsStored) {
  Publish("s.b", "second");
  world().Publish("$JS.API.CONSUMER.CREATE.S.c",
                  R"({"stream_name":"S","config":{"name":"c","deliver_subject":"d",)"
                  R"("mem_storage":true,"opt_start_seq":2,"deliver_policy":"by_start_sequence"}})",
                  "created");
  world().Work();
  EXPECT_TRUE(world().TakeSent("d").empty());
  Heal();
  EXPECT_EQ(world().TakeSent("d").at(0).body, "second");
}

TEST_F(BackgroundCommits, AStreamOfTheSameNameGetsNothingOfIt) {
  Publish("s.b", "second");
  world().Publish("$JS.API.STREAM.DELETE.S", "", "deleted");
  world().Publish("$JS.API.STREAM.CREATE.S", kBucket, "created");
  world().Work();
  Heal();
  EXPECT_EQ(world().Ask("s.a", "anew"), R"({"stream":"S","seq":1})");
  disk().Crash();
  world().Start();
  EXPECT_EQ(Taken(), 1U);
  EXPECT_EQ(world().Ask("$JS.API.DIRECT.GET.S.s.a", ""), "anew");
}

TEST_F(BackgroundCommits, AShutdownWaitsForTheAnswers) {
  Publish("s.b", "second");
  Publish("s.c", "third");
  world().engine().Stop();
  world().Work();
  EXPECT_FALSE(world().engine().is_settled());
  Heal();
  EXPECT_TRUE(world().engine().is_settled());
  EXPECT_EQ(Answers(), R"({"stream":"S","seq":2}{"stream":"S","seq":3})");
}

// Values are the numbers of their puts. Files are tiny, so that blocks end and are compacted, and
// the journal changes its file, while commits are under way.
void PutUntilPowerIsCut(uint64_t seed) {
  base::Random random(seed);
  store::SimulatedDisk disk(seed);
  World world(&disk, {.options = {.shards = 2}, .block_bytes = 16384, .journal_file_bytes = 32768});
  world.Ask("$JS.API.STREAM.CREATE.S", kBucket);
  std::vector<std::string> keys;  // of each put
  std::map<std::string, uint64_t> acknowledged;
  uint64_t answered = 0;
  const uint32_t puts = 20 + random.Below(300);
  const uint64_t fault_at = random.Below(2 * puts);
  while (keys.size() < puts + 20) {
    if (keys.size() == fault_at) disk.FailOnceAfter(static_cast<int64_t>(random.Below(5)));
    if (keys.size() == puts) disk.FailAfter(static_cast<int64_t>(random.Below(8)));
    const std::string number = std::to_string(keys.size());
    keys.push_back("s." + std::to_string(random.Below(6)));
    world.Publish(keys.back(), number + std::string(random.Below(200), ' '), "ack." + number);
    if (random.Below(16) == 0) world.Advance(150 * kMillisecondNs);
    for (uint64_t turns = random.Below(4); turns > 0; --turns) world.Turn();
  }
  world.Kill();
  for (const World::Sent& one : world.sent) {
    if (!one.subject.starts_with("ack.")) continue;
    ASSERT_EQ(one.subject, "ack." + std::to_string(answered));
    if (one.body.find("error") == std::string::npos) acknowledged[keys[answered]] = answered;
    ++answered;
  }
  disk.Crash();
  disk.Heal();
  world.Start();
  for (const auto& [key, number] : acknowledged) {
    const std::string value = world.Ask("$JS.API.DIRECT.GET.S." + key, "");
    ASSERT_EQ(value.find("NATS"), std::string::npos) << key;
    EXPECT_GE(std::stoull(value), number) << key;
    EXPECT_EQ(keys.at(std::stoull(value)), key);
  }
}

TEST(BackgroundCommitsAtRandom, LoseNoAcknowledgedValue) {
  for (uint64_t seed = 1; seed <= Rounds(300U) && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    PutUntilPowerIsCut(seed);
  }
}

}  // namespace
}  // namespace martlet::jetstream
