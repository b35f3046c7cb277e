#include "transport/task_queue.h"

#include <map>
#include <memory>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::transport {
namespace {

class TaskQueueTest : public testing::Test {
 protected:
  using Lane = Layer::Task::Lane;
  struct Step final : Layer::Task {
    void Run() override {}
  };
  struct Job {
    std::shared_ptr<Step> task;
    size_t peer;
  };

  std::shared_ptr<Step> Push(size_t peer, Lane lane, uint64_t now_ms = 0) {
    auto step = std::make_shared<Step>();
    step->lane = lane;
    queue_.Push({step, peer}, now_ms);
    return step;
  }

  TaskQueue<Job> queue_;
};

TEST_F(TaskQueueTest, KeepsTheOrderUntilItIsBehind) {
  for (size_t peer = 0; peer < 3; ++peer) Push(peer, Lane::kNew);
  EXPECT_EQ(queue_.Pop(1)->peer, 0U);
  EXPECT_EQ(queue_.Pop(1000)->peer, 2U);
  EXPECT_EQ(queue_.Pop(1000)->peer, 1U);
  EXPECT_FALSE(queue_.Pop(1000));
}

TEST_F(TaskQueueTest, NoLaneWaitsForAFullOne) {
  for (size_t peer = 0; peer < 300; ++peer) Push(peer, static_cast<Lane>(peer / 100));
  std::map<Lane, int> served;
  for (int i = 0; i < 7; ++i) ++served[queue_.Pop(0)->task->lane];
  EXPECT_EQ(served, (std::map<Lane, int>{{Lane::kNew, 1}, {Lane::kBegun, 3}, {Lane::kServer, 3}}));
}

TEST_F(TaskQueueTest, ClosedConnectionsNeitherRunNorPileUp) {
  Push(0, Lane::kNew);
  for (size_t peer = 1; peer < 100; ++peer) Push(peer, Lane::kNew)->Abandon();
  EXPECT_LE(queue_.size(), 4U);
  EXPECT_EQ(queue_.Pop(1000)->peer, 0U);
  EXPECT_FALSE(queue_.Pop(1000));
}

// Ten times as many clients as can be served within their timeout. Each needs two steps with a
// round trip between them, and tries again when its time is over.
TEST_F(TaskQueueTest, AWaveEndsWithLittleWastedWork) {
  constexpr size_t kClients = 1000;
  constexpr uint64_t kStepMs = 10;
  constexpr uint64_t kRoundTripMs = 50;
  constexpr uint64_t kStepsOfTimeout = 200;
  std::vector<std::shared_ptr<Step>> attempts(kClients);
  std::vector<bool> is_in(kClients);
  std::map<uint64_t, Job> replies;
  for (uint64_t step = 0; step < 2 * kClients * 11 / 10; ++step) {
    const uint64_t now_ms = step * kStepMs;
    for (size_t peer = step % kStepsOfTimeout; peer < kClients; peer += kStepsOfTimeout) {
      if (attempts[peer] != nullptr) attempts[peer]->Abandon();
      if (!is_in[peer]) attempts[peer] = Push(peer, Lane::kNew, now_ms);
    }
    if (const auto reply = replies.extract(now_ms)) queue_.Push(reply.mapped(), now_ms);
    const std::optional<Job> job = queue_.Pop(now_ms);
    if (!job) continue;
    is_in[job->peer] = std::exchange(job->task->lane, Lane::kBegun) == Lane::kBegun;
    if (!is_in[job->peer]) replies.emplace(now_ms + kRoundTripMs, *job);
  }
  EXPECT_EQ(is_in, std::vector<bool>(kClients, true));
}

}  // namespace
}  // namespace martlet::transport
