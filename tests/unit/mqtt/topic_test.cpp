#include "mqtt/topic.h"

#include <string>

#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "mqtt/sparkplug.h"
#include "rounds.h"
#include "samples.h"
#include "subject/subject.h"

namespace martlet::mqtt {
namespace {

// The rule of the specification, on the texts of MQTT.
bool MatchesByLevels(std::string_view filter, std::string_view topic) {
  if (topic.starts_with('$') && (filter[0] == '+' || filter[0] == '#')) return false;
  while (filter != "#") {
    const size_t filter_end = filter.find('/');
    const size_t topic_end = topic.find('/');
    const std::string_view level = filter.substr(0, filter_end);
    if (level != "+" && level != topic.substr(0, topic_end)) return false;
    if (filter_end == filter.npos) return topic_end == topic.npos;
    filter.remove_prefix(filter_end + 1);
    if (topic_end == topic.npos) return filter == "#";
    topic.remove_prefix(topic_end + 1);
  }
  return true;
}

TEST(MqttTopic, SubjectsAreAStoredFormat) {
  const std::pair<const char*, const char*> cases[] = {
      {"a/b", "a.b"},  {"/a", "/.a"},   {"a/", "a./"},    {"a//b", "a./.b"},  {"/", "/./"},
      {"a.b", "a//b"}, {"a b", "a/sb"}, {"*/>", "/w./g"}, {"a*/>b", "a*.>b"}, {"é/€", "é.€"}};
  for (const auto& [topic, expected] : cases) {
    std::string subject = "left over";
    EXPECT_TRUE(TopicToSubject(topic, subject));
    EXPECT_EQ(subject, expected);
    EXPECT_EQ(SubjectToTopic(expected), topic);
  }
}

TEST(MqttTopic, RefusesWhatAClientWouldRefuse) {
  std::string subject;
  // Controls, broken and overlong UTF-8, a surrogate, non-characters, wildcards in a level.
  for (const char* name : {"", "a\tb", "a\r\n", "\x7f", "\xc2\x85", "\xc3", "\xc0\xaf",
                           "\xed\xa0\x80", "\xef\xbf\xbf", "\xef\xb7\x90", "a+", "#a", "#/a"}) {
    EXPECT_FALSE(TopicToSubject(name, subject)) << name;
    EXPECT_FALSE(FilterToSubject(name, subject)) << name;
    EXPECT_EQ(SubjectToTopic(name), "");
  }
  for (const std::string& name : {Bytes("61 00"), std::string("+"), std::string("a/#")})
    EXPECT_FALSE(TopicToSubject(name, subject)) << name;
  EXPECT_EQ(SubjectToTopic(std::string(kFieldBytesMax, 'a')).size(), kFieldBytesMax);
  EXPECT_EQ(SubjectToTopic(std::string(kFieldBytesMax + 1, 'a')), "");
}

// Since each topic comes back, no two have the same subject.
TEST(MqttTopic, EachTopicIsALiteralSubjectAndComesBack) {
  base::Random random(FreshSeed(1));
  for (int round = 0; round < Rounds(30'000); ++round) {
    const std::string topic =
        RandomText(random, 7, {"/", "/", ".", " ", "*", ">", "s", "w", "g", "$", "é"});
    std::string subject;
    ASSERT_EQ(TopicToSubject(topic, subject), !topic.empty());
    if (topic.empty()) continue;
    ASSERT_TRUE(subject::IsValidLiteral(subject) && subject.find(' ') == subject.npos) << topic;
    ASSERT_EQ(SubjectToTopic(subject), topic);
  }
}

TEST(MqttTopic, FiltersMatchAsTheSpecificationSays) {
  base::Random random(FreshSeed(2));
  int matches = 0;
  for (int round = 0; round < Rounds(50'000); ++round) {
    const std::string topic = RandomText(random, 4, {"/", "/", "a", "$", "*", ">", "."});
    const std::string filter =
        RandomText(random, 4, {"/", "/", "+", "+/", "#", "/#", "a", "$", "*", ">", "."});
    std::string subject;
    std::string key;
    if (!TopicToSubject(topic, subject) || !FilterToSubject(filter, key)) continue;
    ASSERT_TRUE(subject::IsValidFilter(key)) << filter;
    const FilterParts parts = SplitFilter(key);
    const int found = int{subject::Matches(parts.subject, subject)} +
                      int{!parts.parent.empty() && subject::Matches(parts.parent, subject)};
    const int expected = MatchesByLevels(filter, topic) ? 1 : 0;
    ASSERT_EQ(HidesFromWildcard(key, subject) ? 0 : found, expected) << filter << " " << topic;
    matches += expected;
  }
  EXPECT_GT(matches, Rounds(1000));
}

TEST(MqttTopic, SharedFiltersAndServerSubjects) {
  const FilterParts parts = SplitFilter("$share.g.a.>");
  EXPECT_TRUE(parts.group == "g" && parts.subject == "a.>" && parts.parent == "a");
  for (const char* key : {"$share.g", "$share.>", "$share./.a", "$share.*.a"})
    EXPECT_EQ(SplitFilter(key).subject, "") << key;
  for (const char* own : {"$MQTT.sess.a", "$JS.API.INFO", "$JSC.a", "$NRG.a", "$SYS", "_GR_.a"})
    EXPECT_TRUE(IsServerSubject(own)) << own;
  for (const char* other : {"$JSON.a", "a.$SYS", "$sparkplug.a", "_INBOX.a"})
    EXPECT_FALSE(IsServerSubject(other)) << other;
}

TEST(MqttSparkplug, KindFollowsFromTheTopic) {
  using enum Sparkplug;
  const std::pair<const char*, Sparkplug> cases[] = {
      {"spBv1.0/g/NBIRTH/n", kBirth}, {"spBv1.0/g/DBIRTH/n/d", kBirth},
      {"spBv1.0/g/NDEATH/n", kDeath}, {"spBv1.0/g.h/DDEATH/n/d", kDeath},
      {"spBv1.0/g/NDATA/n", kOther},  {"spBv1.0/g/NBIRTH", kOther},
      {"spBv1/0/g/NBIRTH/n", kOther}, {"spBv1.0/g/DBIRTH/n/d/e", kOther}};
  for (const auto& [topic, kind] : cases) {
    std::string subject;
    ASSERT_TRUE(TopicToSubject(topic, subject));
    EXPECT_EQ(SparkplugKindOf(subject), kind) << topic;
  }
}

TEST(MqttSparkplug, OnlyTheOutermostTimestampChanges) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "08 ac02"},
      {"12[08 01] 08 05 18 07 08 06", "08 ac02 12[08 01] 18 07"},
      {"21 0102030405060708 2d 01020304", "08 ac02 21 0102030405060708 2d 01020304"},
      {"08 05 12 09 00", "08 05 12 09 00"},
      {"08 80", "08 80"},
      {"'offline'", "'offline'"}};
  for (const auto& [payload, expected] : cases)
    EXPECT_EQ(WithSparkplugTimestamp(Bytes(payload), 300), Bytes(expected)) << payload;
}

}  // namespace
}  // namespace martlet::mqtt
