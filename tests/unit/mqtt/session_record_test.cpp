#include "mqtt/session_record.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::mqtt {
namespace {

// As nats-server 2.15.4 stores a session with `a/#` at QoS 2 and `b/+` at QoS 0.
constexpr std::string_view kOfNatsServer =
    R"({"origin":"1y6PZ16X","id":"dev","subs":{"a.\u003e":2,"b.*":0},"cons":{"a fwc":{)"
    R"("durable_name":"rcEUdCrp_AYE5YhPIc9iJ2phCxfleza","deliver_policy":"new",)"
    R"("ack_policy":"explicit","ack_wait":30000000000,"filter_subject":"$MQTT.msgs.a",)"
    R"("replay_policy":"instant","max_ack_pending":1024,)"
    R"("deliver_subject":"$MQTT.sub.AYE5YhPIc9iJ2phCxfley0","num_replicas":0},"a.\u003e":{)"
    R"("durable_name":"rcEUdCrp_AYE5YhPIc9iJ2phCxfletG","deliver_policy":"new",)"
    R"("ack_policy":"explicit","ack_wait":30000000000,"filter_subject":"$MQTT.msgs.a.\u003e",)"
    R"("replay_policy":"instant","max_ack_pending":1024,)"
    R"("deliver_subject":"$MQTT.sub.AYE5YhPIc9iJ2phCxflerg","num_replicas":0}},"pubrel":{)"
    R"("durable_name":"$MQTT_PUBREL_rcEUdCrp","deliver_policy":"new","ack_policy":"explicit",)"
    R"("ack_wait":30000000000,"filter_subject":"$MQTT.out.pubrel.rcEUdCrp",)"
    R"("replay_policy":"instant","max_ack_pending":1024,)"
    R"("deliver_subject":"$MQTT.deliver.pubrel.rcEUdCrp","num_replicas":0}})";

// Streams hold such records: every later release has to read this one.
constexpr std::string_view kOfMartlet =
    R"({"origin":"o1","id":"dev","clean":true,"subs":{"a.*":1,"b":0},)"
    R"("cons":{"a.*":{"durable_name":"c","deliver_subject":"$MQTT.sub.c"}},)"
    R"("pubrel":{"durable_name":"r","deliver_subject":"$MQTT.deliver.pubrel.r"},)"
    R"("martlet":{"connection":"o1-7","connected":1000,"disconnected":2000,"expiry":60,)"
    R"("holds":true,"swept":true,"ended":true,"obsolete":["old"],)"
    R"("will":{"subject":"w","properties":"AQE=","payload":"/w==","qos":2,"retain":true,)"
    R"("delay":5},"options":{"a.*":{"no_local":true,"retain_as_published":true,"id":9}}}})";

TEST(MqttSessionRecord, ReadsAndKeepsWhatNatsServerWrites) {
  const std::optional<SessionRecord> record = DecodeSessionRecord(kOfNatsServer);
  ASSERT_TRUE(record);
  EXPECT_TRUE(record->origin == "1y6PZ16X" && record->client_id == "dev");
  EXPECT_TRUE(record->expiry_s == kNever && record->may_hold_messages);
  EXPECT_TRUE(record->filters.at("a.>").qos == 2 && record->filters.at("b.*").qos == 0);
  EXPECT_EQ(record->consumers.at("a fwc").deliver_subject, "$MQTT.sub.AYE5YhPIc9iJ2phCxfley0");
  for (const auto& [key, consumer] : record->consumers) EXPECT_EQ(FilterKeyOf(key), "a.>");
  EXPECT_EQ(record->ConsumerNames(),
            (std::vector<std::string>{"rcEUdCrp_AYE5YhPIc9iJ2phCxfleza",
                                      "rcEUdCrp_AYE5YhPIc9iJ2phCxfletG", "$MQTT_PUBREL_rcEUdCrp"}));
  EXPECT_EQ(Encode(*record), std::string(kOfNatsServer.substr(0, kOfNatsServer.size() - 1)) +
                                 R"(,"martlet":{"expiry":4294967295,"holds":true,"options":{}}})");
}

TEST(MqttSessionRecord, TextIsAStoredFormat) {
  const SessionRecord record = {
      .origin = "o1",
      .client_id = "dev",
      .filters = {{"a.*", {1, true, true, 9}}, {"b", {}}},
      .consumers = {{"a.*", {"c", "", R"({"durable_name":"c","deliver_subject":"$MQTT.sub.c"})"}}},
      .releases = {{"r", "", R"({"durable_name":"r","deliver_subject":"$MQTT.deliver.pubrel.r"})"}},
      .connection = "o1-7",
      .connected_ms = 1000,
      .disconnected_ms = 2000,
      .expiry_s = 60,
      .may_hold_messages = true,
      .is_swept = true,
      .has_ended = true,
      .will = {{"w", "\1\1", "\xff", 2, true, 5}},
      .obsolete = {"old"}};
  EXPECT_EQ(Encode(record), kOfMartlet);
  EXPECT_EQ(Encode(DecodeSessionRecord(kOfMartlet).value()), kOfMartlet);
}

// The reader of JSON works on a copy of a text that has escapes, which is gone after the visit.
TEST(MqttSessionRecord, OwnMembersSurviveEscapes) {
  SessionRecord record = DecodeSessionRecord(kOfNatsServer).value();
  record.expiry_s = 7;
  EXPECT_EQ(Encode(DecodeSessionRecord(Encode(record)).value()), Encode(record));
}

TEST(MqttSessionRecord, ACleanSessionStoresOnlyFiltersWithConsumers) {
  const SessionRecord record =
      DecodeSessionRecord(R"({"id":"d","clean":true,"subs":{"a":0,"b":1}})").value();
  EXPECT_FALSE(DecodeSessionRecord(Encode(record))->filters.contains("a"));
  EXPECT_TRUE(DecodeSessionRecord(Encode(record))->filters.contains("b"));
  EXPECT_EQ(DecodeSessionRecord(Encode(record, /*whole=*/true))->filters.size(), 2U);
}

TEST(MqttSessionRecord, DropsWhatCouldDoHarm) {
  for (const char* text : {"", "[]", "{}", R"({"id":""})", R"({"id":"d")", R"({"id":"d"}x)"})
    EXPECT_FALSE(DecodeSessionRecord(text)) << text;
  for (const std::string member :
       {R"("origin":"a.b")", R"("subs":{"a b":1,"":1})", R"("subs":[1])", R"("martlet":7)",
        R"("pubrel":{"durable_name":"a.b","deliver_subject":"$MQTT.sub.a"})",
        R"("cons":{"a":{"durable_name":"c","deliver_subject":"secret"}})",
        R"("cons":{"a":{"durable_name":"c","deliver_subject":"$MQTT.sub.>"}})",
        R"("cons":{"a":{"durable_name":"c","deliver_subject":"$MQTT.sub."}})",
        R"("martlet":{"obsolete":["*","a\r\n"],"will":{"subject":"a b"},"connected":-1})"}) {
    EXPECT_EQ(Encode(DecodeSessionRecord(R"({"id":"d",)" + member + "}").value()),
              Encode(DecodeSessionRecord(R"({"id":"d"})").value()));
  }
}

// All that is done about a session whose client leaves at 1000 ms, and when.
std::string SweepsOf(uint32_t expiry_s, std::optional<uint32_t> will_delay_s,
                     uint32_t expiry_max_s = kNever, bool origin_is_gone = false) {
  SessionRecord record;
  record.expiry_s = expiry_s;
  if (will_delay_s) record.will.emplace().delay_s = *will_delay_s;
  const auto sweep = [&](int64_t now_ms) {
    const SweepPlan plan = Sweep(record, now_ms, origin_is_gone, expiry_max_s);
    return std::string(plan.saves ? " save" : "") + (plan.will ? " will" : "") +
           (plan.cleans ? " clean" : "") + (plan.removes ? " remove" : "");
  };
  EXPECT_EQ(NextSweep(record, expiry_max_s), Deadlines::kNone);
  std::string story = sweep(1000);
  if (!origin_is_gone) record.disconnected_ms = 1000;
  for (int step = 0; step < 5 && !story.ends_with("remove"); ++step) {
    const int64_t due_ms = NextSweep(record, expiry_max_s);
    if (due_ms == Deadlines::kNone) break;
    EXPECT_EQ(sweep(due_ms - 1), "");
    story += " " + std::to_string(due_ms) + sweep(due_ms);
  }
  return story;
}

TEST(MqttSweep, ActsExactlyWhenItIsDue) {
  EXPECT_EQ(SweepsOf(kNever, {}), "");
  EXPECT_EQ(SweepsOf(kNever, 5), " 6000 save will");
  EXPECT_EQ(SweepsOf(0, 5), " 1000 save will clean 3000 clean remove");
  EXPECT_EQ(SweepsOf(10, 5), " 6000 save will 11000 save clean remove");
  EXPECT_EQ(SweepsOf(10, kNever), " 11000 save will clean remove");
  EXPECT_EQ(SweepsOf(kNever, {}, 20), " 21000 save clean remove");
  EXPECT_EQ(SweepsOf(kNever, 5, kNever, true), " save 6000 save will");
  EXPECT_EQ(SweepsOf(0, 0, kNever, true), " save will clean 3601000 clean remove");
}

TEST(SessionRecord, AClaimedWillIsSweptWithItsIdWhenTheClaimHasRunOut) {
  SessionRecord ended = {.origin = "o", .client_id = "c", .connection = "1", .has_ended = true};
  ClaimWill(ended, {.subject = "gone", .qos = 1, .delay_s = 9, .id = "w1", .failures = 2}, 1000);
  std::optional<SessionRecord> record = DecodeSessionRecord(Encode(ended));
  ASSERT_TRUE(record);
  EXPECT_FALSE(Sweep(*record, 999 + kWillClaimMs, true, kNever).saves);
  const SweepPlan plan = Sweep(*record, 1000 + kWillClaimMs, true, kNever);
  ASSERT_TRUE(plan.will);
  EXPECT_EQ(plan.will->id, "w1");
  EXPECT_EQ(plan.will->failures, 2U);
  EXPECT_TRUE(record->has_ended);
}

}  // namespace
}  // namespace martlet::mqtt
