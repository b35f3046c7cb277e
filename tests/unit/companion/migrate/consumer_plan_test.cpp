#include "companion/migrate/consumer_plan.h"

#include <gtest/gtest.h>

namespace martlet::migrate {
namespace {

uint64_t Resume(const char* config, uint64_t delivered, uint64_t floor, uint64_t unacknowledged,
                uint64_t undelivered = 1) {
  return ResumeSequence(
      {"C", *JsonObject::Read(config), 1, delivered, floor, unacknowledged, undelivered},
      {.last = 50});
}

TEST(MigrateConsumers, ContinueAtTheFirstMessageThatMayBeUnacknowledged) {
  EXPECT_EQ(Resume("{}", 20, 7, 2), 8U);
  EXPECT_EQ(Resume("{}", 20, 7, 0), 21U);
  EXPECT_EQ(Resume(R"({"opt_start_seq":15})", 20, 7, 2), 15U);
}

TEST(MigrateConsumers, WithoutAFloorTheyNeverBeginLaterThanOnTheSource) {
  EXPECT_EQ(Resume(R"({"deliver_policy":"by_start_time"})", 20, 0, 2), 0U);
  EXPECT_EQ(Resume(R"({"deliver_policy":"new"})", 20, 0, 2), 1U);
  EXPECT_EQ(Resume(R"({"deliver_policy":"last"})", 0, 0, 0), 1U);
  EXPECT_EQ(Resume(R"({"deliver_policy":"new"})", 0, 0, 0, 0), 51U);
}

TEST(MigrateConsumers, OnlyLastingOnesMove) {
  const auto moves = [](const char* config) {
    return IsCarriedOver({"C", *JsonObject::Read(config)});
  };
  EXPECT_TRUE(moves(R"({"durable_name":"C"})"));
  EXPECT_TRUE(moves(R"({"inactive_threshold":3600000000000})"));
  EXPECT_FALSE(moves(R"({"inactive_threshold":300000000000})"));
  EXPECT_FALSE(moves(R"({"durable_name":"C","sourcing":true})"));
  EXPECT_FALSE(
      IsCarriedOver({"$MQTT_rmsgs_a", *JsonObject::Read(R"({"durable_name":"$MQTT_rmsgs_a"})")}));
}

}  // namespace
}  // namespace martlet::migrate
