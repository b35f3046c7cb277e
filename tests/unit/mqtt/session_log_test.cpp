#include "mqtt/session_log.h"

#include <algorithm>
#include <map>
#include <random>
#include <string>

#include <gtest/gtest.h>

namespace martlet::mqtt {
namespace {

class MqttSessionLog : public testing::Test {
 protected:
  MqttSessionLog() {
    record_.client_id = "dev";
    record_.expiry_s = kNever;
  }

  void Toggle(const std::string& key) {
    record_.changed.insert(key);
    if (const auto consumer = record_.consumers.extract(key))
      record_.obsolete.push_back(consumer.mapped().name);
    if (record_.filters.erase(key) > 0) return;
    record_.filters[key] = {.qos = 1, .subscription_id = 7};
    if (key.starts_with('$')) return;
    const std::string name = std::to_string(++names_);
    record_.consumers[key] = {
        name, "$MQTT.sub.a", R"({"deliver_subject":"$MQTT.sub.a","durable_name":")" + name + "\"}"};
    record_.consumers[key].history.Add(2, names_);
  }

  void Save(size_t bytes_max) {
    const SessionLog::Plan plan = log_.Save(record_, bytes_max, std::to_string(++names_));
    ASSERT_FALSE(plan.writes.empty());
    if (plan.is_snapshot) stream_.clear();
    for (const SessionLog::Write& write : plan.writes) {
      stream_[write.suffix] = write.body;
      written_bytes_ += write.body.size();
    }
  }

  void SpendAllowance() {
    for (int i = 0; i < 100 && stream_.size() == 1; ++i) {
      Toggle("more." + std::to_string(names_));
      Save(1 << 20);
    }
    EXPECT_EQ(stream_.size(), 2U);
  }

  SessionRecord Load() {
    SessionRecord loaded = DecodeSessionRecord(stream_.at("")).value();
    for (uint64_t i = 0; stream_.contains(LogEntrySuffix(loaded, i)); ++i)
      EXPECT_TRUE(ApplyLogEntry(stream_.at(LogEntrySuffix(loaded, i)), i, loaded));
    return loaded;
  }

  SessionRecord record_;
  SessionLog log_;
  std::map<std::string, std::string> stream_;
  uint64_t names_ = 0;
  size_t written_bytes_ = 0;
};

TEST_F(MqttSessionLog, EachSaveCanBeLoaded) {
  std::mt19937 dice(1);
  for (int step = 0; step < 200; ++step) {
    Toggle((dice() % 8 == 0 ? "$share.g." : "t.") + std::to_string(dice() % 20));
    Save(3000);
    ASSERT_EQ(Encode(Load()), Encode(record_)) << step;
  }
}

TEST_F(MqttSessionLog, SingleFiltersCostInProportionToTheirNumber) {
  for (int i = 0; i < 5000; ++i) {
    Toggle("home.living/sroom.sensor." + std::to_string(i));
    Save(1 << 20);
  }
  EXPECT_LT(written_bytes_, 8 * Encode(record_).size());
  EXPECT_EQ(Load().filters, record_.filters);
}

TEST_F(MqttSessionLog, ASessionThatFitsIsOneMessageWhenItsClientHasLeft) {
  for (int i = 0; i < 300; ++i) Toggle(std::to_string(i));
  Save(1 << 20);
  SpendAllowance();
  record_.disconnected_ms = 1;
  Save(1 << 20);
  EXPECT_EQ(stream_.size(), 1U);
  EXPECT_EQ(Load().filters, record_.filters);
}

TEST_F(MqttSessionLog, LargeAndOccasionalChangesGoToTheRecord) {
  for (int i = 0; i < 300; ++i) Toggle(std::to_string(i));
  Save(1 << 20);
  SpendAllowance();
  for (int i = 300; i < 400; ++i) Toggle(std::to_string(i));
  Save(1 << 20);
  EXPECT_EQ(stream_.size(), 1U);
  EXPECT_FALSE(log_.CatchUp());
  Toggle("later");
  Save(1 << 20);
  EXPECT_EQ(stream_.size(), 1U);
}

TEST_F(MqttSessionLog, ConsumersThatThePreviousReleaseListsAreNotObsolete) {
  const SessionRecord read =
      DecodeSessionRecord(
          R"({"id":"d","martlet":{"obsolete":["old","used"],"actual":{"obsolete":1,"log":"l"}}})")
          .value();
  EXPECT_EQ(read.obsolete, std::vector<std::string>{"old"});
}

TEST(MqttQosHistory, SkipsOnlyStoredMessagesWithQos0) {
  QosHistory history;
  history.Add(0, 1);
  history.Add(1, 2);
  history.SkipQos0(0);
  history.EndAt(3);
  EXPECT_EQ(history.QosAt(1, 0), kUnsubscribed);
  EXPECT_EQ(history.QosAt(2, 0), 1);
  EXPECT_EQ(history.QosAt(3, 0), kUnsubscribed);
  EXPECT_EQ(history.QosAt(4, 0), 0);
}

TEST(MqttQosHistory, MessagesKeepTheirQos) {
  QosHistory history;
  const auto all = [&] {
    std::string text;
    for (uint64_t i = 1; i <= 6; ++i) text += std::to_string(history.QosAt(i, 0));
    return text;
  };
  history.Add(2, 2);
  history.Add(1);
  history.Add(2);
  EXPECT_TRUE(history.is_open());
  history.EndAt(4);
  EXPECT_EQ(all(), "221100");
  history.EndAt(1);
  EXPECT_EQ(all(), "200000");
  history.DropUpTo(1);
  EXPECT_TRUE(history.empty());
}

}  // namespace
}  // namespace martlet::mqtt
