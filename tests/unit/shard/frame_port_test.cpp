// Frames between the stream shard and the shards with routes.
#include "shard/stream/frame_port.h"

#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include "session/route/frame_backlog.h"

namespace martlet::shard {
namespace {

using Frames = std::vector<std::string>;

/// A port whose frames come back to it. Store 7 is behind link 1 of shard 0.
class FramePortTest : public testing::Test {
 protected:
  FramePortTest() { port_.SetRoutes({{.store = 7, .link = 1, .shard = 0}}); }

  void Cross(unsigned shard) {
    port_.Publish();
    FrameLanes& lanes = lanes_[shard];
    lanes.outbound.Drain(
        [&](uint64_t link, std::string_view bytes) { lanes.inbound.Push(link, {}, bytes); });
    lanes.inbound.Publish();
  }
  Frames Received() {
    Frames frames;
    port_.Receive(0, [&](std::string_view frame) { frames.emplace_back(frame); });
    return frames;
  }

  std::vector<FrameLanes> lanes_{2};
  std::vector<unsigned> woken_;
  FramePort port_{lanes_, 99, [this](unsigned shard) { woken_.push_back(shard); }};
};

TEST_F(FramePortTest, LargeAndSmallFramesKeepTheirOrder) {
  const Frames frames = {"a", std::string(FramePort::kFrameBytesMax, 'b'), "", "d"};
  for (const std::string& frame : frames) EXPECT_TRUE(port_.Send(7, frame, 0));
  Cross(0);
  EXPECT_EQ(woken_, (std::vector<unsigned>{0, 0}));
  EXPECT_TRUE(port_.HasWork());
  EXPECT_EQ(Received(), frames);
  EXPECT_FALSE(port_.HasWork());
}

TEST_F(FramePortTest, WithoutARouteOrRoomItRefuses) {
  EXPECT_FALSE(port_.Send(8, "a", 0));
  const std::string frame(FramePort::kFrameBytesMax, 'b');
  EXPECT_FALSE(port_.Send(7, frame + "b", 0));
  size_t taken = 0;
  while (port_.Send(7, frame, 0)) ++taken;
  EXPECT_EQ(taken, 31U);
  Cross(0);
  EXPECT_TRUE(port_.Send(7, frame, 0));
}

TEST_F(FramePortTest, AFullRouteRefusesBriefly) {
  lanes_[0].inbound.Push(1, {}, {});
  lanes_[0].inbound.Publish();
  EXPECT_EQ(Received(), Frames{});
  EXPECT_FALSE(port_.Send(7, "a", 19));
  EXPECT_TRUE(port_.Send(7, "a", 20));
}

TEST_F(FramePortTest, AFrameThatANewRouteOvertookIsDropped) {
  port_.Send(7, "first", 0);
  port_.SetRoutes({{.store = 7, .link = 2, .shard = 1}});
  port_.Send(7, "second", 0);
  Cross(1);
  EXPECT_EQ(Received(), Frames{"second"});
  Cross(0);
  EXPECT_EQ(Received(), Frames{});
}

TEST_F(FramePortTest, FramesOfImpossibleSizesAreDropped) {
  lanes_[0].inbound.Push(1, {}, "short");
  lanes_[0].inbound.Push(1, {}, std::string(FramePort::kFrameBytesMax + 17, 'x'));
  EXPECT_FALSE(lanes_[0].inbound.Push(1, {}, std::string(FrameLane::kLargeBytes, 'x')));
  lanes_[0].inbound.Publish();
  EXPECT_EQ(Received(), Frames{});
}

TEST(FrameLane, AnotherThreadGetsAllInOrder) {
  constexpr uint64_t kFrames = 5000;
  const auto frame_of = [](uint64_t i) {
    return std::string(i % 50 == 0 ? 200'000 : i % 3000, static_cast<char>(i));
  };
  FrameLane lane;
  std::thread producer([&] {
    for (uint64_t i = 0; i < kFrames; ++i) {
      while (!lane.Push(i, {}, frame_of(i))) std::this_thread::yield();
      lane.Publish();
    }
  });
  for (uint64_t next = 0; next < kFrames; std::this_thread::yield()) {
    lane.Drain([&](uint64_t link, std::string_view frame) {
      EXPECT_EQ(link, next);
      EXPECT_TRUE(frame == frame_of(next++));
    });
  }
  producer.join();
}

TEST(FrameBacklog, CountsOnlyFramesAndForgetsWhatIsSent) {
  constexpr uint64_t kMib = 1 << 20;
  session::FrameBacklog backlog;
  uint64_t pending = 40 * kMib;  // of clients
  for (int i = 0; i < 16; ++i, pending += kMib) EXPECT_TRUE(backlog.Admit(kMib, 0, pending));
  EXPECT_FALSE(backlog.Admit(kMib, 0, pending));
  EXPECT_FALSE(backlog.Admit(kMib, 40 * kMib, pending));
  EXPECT_TRUE(backlog.Admit(kMib, 100 * kMib, pending));
}

}  // namespace
}  // namespace martlet::shard
