#include "monitor/history.h"

#include <string>
#include <vector>

#include <absl/strings/str_split.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::monitor {
namespace {

using testing::HasSubstr;

constexpr uint64_t kSecondNs = 1'000'000'000;

std::string TextAt(const History& history, uint64_t seconds) {
  std::string text;
  json::Writer json(text);
  history.Write(seconds * kSecondNs, json);
  return text;
}

size_t Occurrences(const std::string& text, const std::string& part) {
  return std::vector<std::string>(absl::StrSplit(text, part)).size() - 1;
}

TEST(History, APointHasTheRatesAndQuantilesSinceTheLastReading) {
  History history;
  Reading reading = {.at_ns = 10 * kSecondNs, .received = 1000};
  reading.syncs[3] = 1000;
  history.Add(reading);
  reading.at_ns += 10 * kSecondNs;
  reading.received += 500;
  reading.syncs[10] += 98;  // 512 to 1,024 microseconds
  reading.syncs[12] += 2;
  history.Add(reading);
  EXPECT_THAT(TextAt(history, 25), HasSubstr(R"({"ago":5,"received":50,"sent":0,)"));
  EXPECT_THAT(TextAt(history, 25),
              HasSubstr(R"("storage":0,"sync_p50_ns":773224,"sync_p99_ns":3072000})"));
}

TEST(History, ItKeepsAnHour) {
  History history;
  history.Add({{.kind = "disk", .text = "early"}}, 0);
  for (uint64_t second = 10; second <= 7200; second += 10) {
    history.Add({.at_ns = second * kSecondNs});
    history.Add({}, second * kSecondNs);
  }
  EXPECT_EQ(Occurrences(TextAt(history, 7200), R"("ago")"), History::kPointsMax);
  EXPECT_THAT(TextAt(history, 7200), HasSubstr(R"("diagnoses":[])"));
}

TEST(History, AProblemThatReturnsIsListedTwiceAndAFloodIsBounded) {
  History history;
  const metrics::Diagnosis disk = {.kind = "disk", .text = "full"};
  history.Add({disk}, 10 * kSecondNs);
  history.Add({disk}, 20 * kSecondNs);
  history.Add({}, 30 * kSecondNs);
  history.Add({disk}, 40 * kSecondNs);
  EXPECT_THAT(TextAt(history, 50), HasSubstr(R"("first_ago":40,"last_ago":30,"has_ended":true)"));
  EXPECT_THAT(TextAt(history, 50), HasSubstr(R"("first_ago":10,"last_ago":10,"has_ended":false)"));
  for (uint64_t cid = 1; cid < 1000; ++cid)
    history.Add({disk, {.kind = "slow_consumer", .text = std::string(9999, 'x'), .cid = cid}},
                50 * kSecondNs);
  const std::string text = TextAt(history, 50);
  EXPECT_EQ(Occurrences(text, R"("kind")"), History::kProblemsMax);
  EXPECT_EQ(Occurrences(text, "full"), 1U) << "the one that lasts stays";
  EXPECT_LT(text.size(), History::kProblemsMax * (History::kTextBytesMax + 200));
}

}  // namespace
}  // namespace martlet::monitor
