// How much a push consumer sends before it needs an answer.
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "jetstream/consumer/push_state.h"
#include "one_stream.h"

namespace martlet::jetstream {
namespace {

constexpr int64_t kWindowKiB = 1024;

// Sends until the window is full and has all of it answered. Returns how many KiB that were.
int64_t FillWindow(FlowWindow& window, uint64_t answer_ms, int64_t share_bytes = INT64_MAX) {
  int64_t sent = 0;
  for (; !window.stalls(); ++sent) {
    if (window.Sent(kWindowKiB, false)) window.Ask("half", 0, share_bytes);
  }
  EXPECT_TRUE(window.Answer("half", answer_ms));
  return sent;
}

FlowWindow PacedWindow() {
  FlowWindow window = FlowWindow::Started();
  window.Restart(true);
  return window;
}

TEST(PacedFlow, GrowsUpToItsShare) {
  FlowWindow window = PacedWindow();
  EXPECT_EQ(FillWindow(window, 100), 65);
  for (int i = 0; i < 10; ++i) FillWindow(window, 100, 1024 * kWindowKiB);
  const int64_t two_rounds =
      FillWindow(window, 100, 1024 * kWindowKiB) + FillWindow(window, 100, 1024 * kWindowKiB);
  EXPECT_GE(two_rounds, 1024);
  EXPECT_LE(two_rounds, 2048 + 2);
}

TEST(PacedFlow, ShrinksWhileAnswersAreLateAndNeverStops) {
  FlowWindow window = PacedWindow();
  for (int i = 0; i < 8; ++i) FillWindow(window, 600);
  for (int i = 0; i < 20; ++i) EXPECT_GT(FillWindow(window, 1000), 0);
  EXPECT_LE(FillWindow(window, 1000), 17);
}

TEST(PacedFlow, DoesNotGrowWhileItIsNotUsedUp) {
  FlowWindow window = PacedWindow();
  for (int i = 0; i < 10'000; ++i) {
    if (!window.Sent(kWindowKiB, false)) continue;
    window.Ask("half", 0, INT64_MAX);
    window.Answer("half", 1);
  }
  EXPECT_LE(FillWindow(window, 1), 65);
}

using FlowOnALink = OneStream;

TEST_F(FlowOnALink, ConsumersShareItAndLeaveNothingBehind) {
  world().link = 7;
  PutStream("CREATE");
  for (int i = 0; i < 100; ++i) world().Ask("s.a", std::string(10'000, 'x'));
  for (const char* const name : {"a", "b", "c"}) {
    TryConsumer(R"(,"deliver_subject":"in","flow_control":true,"idle_heartbeat":1000000000)", name);
  }
  EXPECT_EQ(Delivered(10).size(), 3U * 70'000);
  const auto& waiting = world().Find("S")->context().engine.flows_on_links;
  EXPECT_EQ(waiting.at(7), 3U);
  Api("CONSUMER.DELETE.S.a");
  EXPECT_EQ(waiting.at(7), 2U);
  world().SetListening(false);
  world().Work();
  EXPECT_TRUE(waiting.empty());
}

}  // namespace
}  // namespace martlet::jetstream
