#include "companion/migrate/stream_plan.h"

#include <gtest/gtest.h>

namespace martlet::migrate {
namespace {

const CopySettings kSettings = {"$JS.old.API", ""};

StreamFacts Source(const std::string& more = "") {
  return {"S",
          *JsonObject::Read(R"({"name":"S","retention":"limits","subjects":["s"])" + more + "}"),
          "monday",
          {5, 50, 1, 5}};
}

StreamPlan PlanWith(const StreamFacts& source, const JsonObject& copy) {
  const StreamFacts target = {"S", copy};
  return PlanStream(source, &target);
}

TEST(MigratePlan, StreamsThatAMirrorWouldDisturbOrMisrepresentAreNotMirrored) {
  EXPECT_EQ(PlanStream(Source(R"(,"sealed":true)"), nullptr).action, Action::kCreateMirror);
  for (const char* more :
       {R"(,"retention":"workqueue")", R"(,"retention":"interest")", R"(,"mirror":{})",
        R"(,"sources":[{}])", R"(,"allow_msg_counter":true)", R"(,"allow_msg_schedules":true)"}) {
    EXPECT_EQ(PlanStream(Source(more), nullptr).action, Action::kSnapshot) << more;
  }
}

TEST(MigratePlan, AVerificationLastsWhileTheSourceIsTheSame) {
  StreamFacts source = Source();
  const JsonObject copy = MirrorConfig(source, kSettings, 4, true);
  EXPECT_EQ(PlanWith(source, copy).marker.verified, 4U);
  EXPECT_EQ(PlanWith(Source(R"(,"max_msgs":9)"), copy).marker.verified, 0U);
  source.created = "tuesday";
  const StreamPlan plan = PlanWith(source, copy);
  EXPECT_EQ(plan.marker.verified, 0U);
  EXPECT_TRUE(plan.updates_copy && !plan.deletes_copy);
}

TEST(MigratePlan, OnlyUnusedCopiesAreTouched) {
  const StreamFacts queue = Source(R"(,"retention":"workqueue")");
  EXPECT_TRUE(PlanWith(queue, RestoreConfig(queue, kSettings)).deletes_copy);
  EXPECT_EQ(PlanWith(queue, queue.config).action, Action::kRefuse);
  const StreamPlan promoted = PlanWith(queue, PromotedConfig(queue, kSettings));
  EXPECT_TRUE(promoted.action == Action::kNothing && !promoted.deletes_copy);
  for (JsonObject used :
       {RestoreConfig(queue, kSettings), MirrorConfig(queue, kSettings, 0, true)}) {
    used.Erase("mirror");
    used.SetJson("subjects", R"(["s"])");
    EXPECT_EQ(PlanWith(queue, used).action, Action::kRefuse);
  }
}

TEST(MigratePlan, ACopyIsNotTakenForItsOwnSource) {
  const JsonObject copy = MirrorConfig(Source(), kSettings, 0, true);
  EXPECT_EQ(PlanWith({"S", copy}, copy).action, Action::kRefuse);
}

TEST(MigratePlan, AMirrorRemovesNothingThatTheSourceMayKeep) {
  const auto mirror = [](const char* more) {
    return MirrorConfig(Source(more), kSettings, 0, true);
  };
  EXPECT_EQ(mirror(R"(,"max_msgs":10)").Count("max_msgs"), 20U);
  EXPECT_FALSE(mirror(R"(,"max_msgs_per_subject":5)").Has("max_msgs_per_subject"));
  EXPECT_TRUE(mirror(R"(,"max_msgs_per_subject":1)").Has("max_msgs_per_subject"));
  EXPECT_TRUE(
      mirror(R"(,"max_msgs_per_subject":5,"deny_delete":true)").Has("max_msgs_per_subject"));
  EXPECT_FALSE(mirror(R"(,"republish":{"dest":"r"})").Has("republish"));
}

TEST(MigratePlan, APromotedCopyNoticesEveryUseOfItsSource) {
  StreamFacts source = Source();
  source.consumers.push_back({"C", *JsonObject::Read(R"({"durable_name":"C"})"), 3, 3, 1, 2});
  const Fingerprint promoted = ReadMarker(PromotedConfig(source, kSettings)).promoted;
  const auto after = [&](auto change) {
    StreamFacts later = source;
    change(later);
    return Movement(promoted, FingerprintOf(later));
  };
  EXPECT_EQ(after([](StreamFacts& s) { s.consumers.push_back({"watcher"}); }), "");
  EXPECT_NE(after([](StreamFacts& s) { ++s.state.last; }), "");
  EXPECT_NE(after([](StreamFacts& s) { --s.state.messages; }), "");
  EXPECT_NE(after([](StreamFacts& s) { s.config.SetCount("max_msgs", 1); }), "");
  EXPECT_NE(after([](StreamFacts& s) { ++s.consumers[0].deliveries; }), "");
  EXPECT_NE(after([](StreamFacts& s) { --s.consumers[0].unacknowledged; }), "");
}

TEST(MigratePlan, ExpiryIsNoUse) {
  StreamFacts source = Source(R"(,"max_age":1000000000)");
  const Fingerprint before = FingerprintOf(source);
  source.state.messages = 0;
  EXPECT_EQ(Movement(before, FingerprintOf(source)), "");
}

}  // namespace
}  // namespace martlet::migrate
