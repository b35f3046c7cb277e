#include "io/helper_threads.h"

#include <deque>
#include <latch>
#include <sys/eventfd.h>
#include <thread>

#include <gtest/gtest.h>

#include "base/unique_fd.h"

namespace martlet::io {
namespace {

struct Waiting final : HelperThreads::Job {
  explicit Waiting(std::latch& its_gate) : gate(its_gate) {}

  void Run() override { gate.wait(); }
  void Complete() override { completed_on = std::this_thread::get_id(); }

  std::latch& gate;
  std::thread::id completed_on;
};

TEST(HelperThreads, AJobThatHangsDoesNotHoldUpOthers) {
  const base::UniqueFd wake(::eventfd(0, 0));
  HelperThreads helpers({.event_fd = wake.get()});
  const auto await = [&](const Waiting& job) {
    while (job.completed_on != std::this_thread::get_id()) {
      eventfd_t count = 0;
      ASSERT_EQ(::eventfd_read(wake.get(), &count), 0);
      helpers.RunCompletions();
    }
  };
  std::latch closed(1);
  std::latch open(0);
  Waiting hung(closed);
  ASSERT_TRUE(helpers.Start(hung));
  std::deque<Waiting> others;
  for (size_t i = 0; i < 3 * HelperThreads::kThreadsMax; ++i) {
    ASSERT_TRUE(helpers.Start(others.emplace_back(open)));
  }
  for (const Waiting& job : others) await(job);
  EXPECT_EQ(hung.completed_on, std::thread::id());
  closed.count_down();
  await(hung);
}

}  // namespace
}  // namespace martlet::io
