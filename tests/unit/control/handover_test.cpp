#include "control/upgrade/handover.h"

#include <chrono>
#include <string>
#include <utility>

#include <gtest/gtest.h>

namespace martlet::control {
namespace {

// Two shards, which answer when the test says so.
class HandoverSteps : public testing::Test {
 protected:
  using Step = shard::HandoverStep;

  /// What the Handover has done since the last call.
  std::string Done() { return std::exchange(done_, {}); }
  void AnswerOf(uint32_t shard, shard::HandoverRecord answer = {}) {
    answer.shard = shard;
    answer.step = asked_;
    if (asked_ == Step::kExport) (answer.state = new handover::Writer)->Text(std::to_string(shard));
    handover_.OnRecord(answer);
  }
  /// The shard that answers first tells `answer`, the other one nothing.
  std::string Answer(const shard::HandoverRecord& answer = {}) {
    AnswerOf(1, answer);
    AnswerOf(0);
    return Done();
  }
  std::string Pass(uint64_t ms) {
    timers_.Advance(timers_.now() + ms);
    return Done();
  }
  void GoTo(Step step) {
    handover_.Begin({});
    for (int i = 0; i < 10 && asked_ != step; ++i) Answer();
    ASSERT_EQ(asked_, step);
    Done();
  }

  static constexpr shard::HandoverRecord kOneMustLeave = {.announced = 1,
                                                          .staying = {.clients = {3, 1}}};
  std::string done_;
  Step asked_ = Step::kCount;
  bool is_idle_ = true;
  base::TimerWheel timers_{1000};
  Handover handover_{
      2,
      timers_,
      {.send_to_all =
           [this](const shard::HandoverRecord& record) {
             constexpr const char* kNames[] = {"Count",   "Announce", "Streams",
                                               "Clients", "Routes",   "Prepare",
                                               "Freeze",  "Export",   "Cancel"};
             asked_ = record.step;
             done_ += kNames[static_cast<size_t>(asked_)];
           },
       .pause = [this] { done_ += "pause "; },
       .suspend = [this] { done_ += "suspend "; },
       .is_idle = [this] { return is_idle_; },
       .freeze = [this] { done_ += "freeze "; },
       .exported =
           [this](const std::vector<handover::Writer>& shards) {
             for (const handover::Writer& shard : shards) done_ += shard.bytes().back();
           },
       .cancelled = [this](const absl::Status& why) { done_ += ": " + std::string(why.message()); },
       .stuck =
           [this](const absl::Status& why) { done_ += "stuck: " + std::string(why.message()); }}};
};

TEST_F(HandoverSteps, FollowEachOtherWhenAllShardsHaveAnswered) {
  handover_.Begin(std::chrono::seconds(10));
  EXPECT_EQ(Done(), "Announce");
  for (const char* next : {"pause Streams", "suspend Clients", "Routes", "Prepare", "freeze Freeze",
                           "Freeze", "Export", "01"}) {
    AnswerOf(1);
    EXPECT_EQ(Done(), "");
    EXPECT_TRUE(handover_.busy());
    AnswerOf(0);
    EXPECT_EQ(Done(), next);
  }
}

TEST_F(HandoverSteps, ADryRunOnlyAddsUpTheCounts) {
  handover_.Count([this] { done_ += " counted"; });
  AnswerOf(0, kOneMustLeave);
  AnswerOf(1, kOneMustLeave);
  EXPECT_EQ(Done(), "Count counted");
  EXPECT_EQ(handover_.staying().clients.stay, 6U);
  EXPECT_EQ(handover_.staying().clients.reconnect, 2U);
  EXPECT_FALSE(handover_.busy());
}

TEST_F(HandoverSteps, TheGraceEndsWhenTheLastClientHasLeft) {
  handover_.Begin(std::chrono::seconds(10));
  EXPECT_EQ(Answer(kOneMustLeave), "Announce");
  EXPECT_TRUE(handover_.busy());
  EXPECT_EQ(Pass(100), "Count");
  EXPECT_EQ(Answer(kOneMustLeave), "");
  EXPECT_EQ(Pass(100), "Count");
  EXPECT_EQ(Answer(), "pause Streams");
  EXPECT_EQ(handover_.staying().clients.reconnect, 1U);  // for the report
}

TEST_F(HandoverSteps, TheGraceEndsOnTime) {
  handover_.Begin(std::chrono::seconds(1));
  Answer(kOneMustLeave);
  EXPECT_EQ(Pass(900), "Count");
  EXPECT_EQ(Answer(kOneMustLeave), "");
  EXPECT_EQ(Pass(100), "Count");
  EXPECT_EQ(Answer(kOneMustLeave), "pause Streams");
}

TEST_F(HandoverSteps, WorkOfTheControlShardIsAwaitedButNotForEver) {
  is_idle_ = false;
  handover_.Begin({});
  EXPECT_EQ(Answer(), "Announcepause ");
  EXPECT_EQ(Pass(Handover::kIdleMs - 1), "");
  EXPECT_EQ(Pass(1), "Streams");
  Answer();
  Answer();
  EXPECT_EQ(Answer(), "");
  is_idle_ = true;
  EXPECT_EQ(Pass(1), "Prepare");
  is_idle_ = false;
  EXPECT_EQ(Answer(), "");
  is_idle_ = true;
  EXPECT_EQ(Pass(1), "freeze Freeze");
}

TEST_F(HandoverSteps, TheFreezeRepeatsUntilNobodyHasGotARecord) {
  GoTo(Step::kFreeze);
  EXPECT_EQ(Answer({.records = 5}), "Freeze");
  EXPECT_EQ(Answer({.records = 6}), "Freeze");
  handover_.CountRecord();
  EXPECT_EQ(Answer({.records = 6}), "Freeze");
  EXPECT_EQ(Answer({.records = 6}), "Export");
}

TEST_F(HandoverSteps, AFreezeThatNeverBecomesQuietEnds) {
  GoTo(Step::kFreeze);
  Pass(Handover::kFreezeMs - 1);
  EXPECT_EQ(Answer({.records = 1}), "Freeze");
  Pass(1);
  EXPECT_EQ(Answer({.records = 2}), "Export");
}

TEST_F(HandoverSteps, AFailureCancelsAndLateAnswersDoNotCount) {
  GoTo(Step::kCloseStreams);
  handover_.OnRecord({.step = Step::kCloseStreams, .failure = new std::string("no disk")});
  EXPECT_EQ(Done(), "Cancel: no disk");
  handover_.OnRecord({.step = Step::kCloseStreams, .shard = 1, .failure = new std::string("late")});
  AnswerOf(0);
  EXPECT_TRUE(handover_.busy());
  AnswerOf(1);
  EXPECT_FALSE(handover_.busy());
  EXPECT_EQ(Pass(Handover::kCloseStreamsMs), "");
  GoTo(Step::kExport);  // the next attempt
}

TEST_F(HandoverSteps, StreamsThatDoNotCloseCancel) {
  GoTo(Step::kCloseStreams);
  AnswerOf(0);
  EXPECT_EQ(Pass(Handover::kCloseStreamsMs - 1), "");
  EXPECT_EQ(Pass(1), "Cancel: the streams have not closed in time: check the disk");
}

TEST_F(HandoverSteps, ACancelEndsTheGrace) {
  handover_.Begin(std::chrono::seconds(10));
  Answer(kOneMustLeave);
  EXPECT_TRUE(handover_.Cancel(absl::CancelledError("shutdown")));
  EXPECT_EQ(Answer(), "Cancel: shutdown");
  EXPECT_EQ(Pass(20'000), "");
  EXPECT_FALSE(handover_.busy());
}

TEST_F(HandoverSteps, NothingCancelsOnceClientsAreClosed) {
  GoTo(Step::kCloseClients);
  EXPECT_FALSE(handover_.Cancel(absl::CancelledError("shutdown")));
  EXPECT_EQ(Pass(Handover::kStuckMs - 1), "");
  EXPECT_EQ(Answer(), "Routes");
}

TEST_F(HandoverSteps, ASilentShardCancelsTheFirstStepAndADryRun) {
  for (const bool is_dry_run : {false, true}) {
    is_dry_run ? handover_.Count([this] { done_ += "counted"; }) : handover_.Begin({});
    AnswerOf(0);
    Done();
    EXPECT_EQ(Pass(Handover::kAnswerMs - 1), "");
    EXPECT_EQ(Pass(1), "Cancel: shard 1 has not answered in time");
    EXPECT_EQ(Answer(), "");
    EXPECT_FALSE(handover_.busy());
  }
}

TEST_F(HandoverSteps, EachLaterStepReportsASilentShard) {
  GoTo(Step::kCloseClients);
  for (const Step step :
       {Step::kCloseClients, Step::kCloseRoutes, Step::kPrepare, Step::kFreeze, Step::kExport}) {
    ASSERT_EQ(asked_, step);
    AnswerOf(1);
    EXPECT_EQ(Pass(Handover::kStuckMs - 1), "");
    EXPECT_EQ(Pass(1), "stuck: shard 0 has not answered in time");
    AnswerOf(0);
    Done();
  }
}

}  // namespace
}  // namespace martlet::control
