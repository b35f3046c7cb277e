#include "control/jobs/worker.h"

#include <atomic>
#include <latch>
#include <poll.h>
#include <thread>

#include <gtest/gtest.h>

namespace martlet::control {
namespace {

int Twice(const int& number) { return 2 * number; }

TEST(Worker, AnswersInTheOrderOfTheQuestions) {
  Worker<int, int> worker("twice", Twice);
  worker.Ask(1);
  worker.Ask(2);
  std::vector<int> answers;
  while (answers.size() < 2) {
    pollfd ready{.fd = worker.ready_fd(), .events = POLLIN, .revents = 0};
    ASSERT_EQ(::poll(&ready, 1, -1), 1);
    for (const int answer : worker.TakeAnswers()) answers.push_back(answer);
  }
  EXPECT_EQ(answers, (std::vector<int>{2, 4}));
}

std::latch both_busy(2);
std::atomic<int> tasks_run = 0;

int MeetTheOther(const int& number) {
  both_busy.arrive_and_wait();
  return number;
}

TEST(Worker, EachThreadRunsATaskOnce) {
  Worker<int, int> worker("two", MeetTheOther, 2, OpenWork::kAwait);
  const auto count = [] { ++tasks_run; };
  worker.RunOnEachThread(count);
  EXPECT_FALSE(worker.has_tasks_due());  // it has no thread yet
  worker.Ask(1);
  worker.Ask(2);
  both_busy.wait();
  worker.RunOnEachThread(count);
  while (worker.has_tasks_due()) std::this_thread::yield();
  EXPECT_EQ(tasks_run, 2);
}

std::latch asked(1);
std::latch over(1);
std::latch answered(1);

int Silent(const int& number) {
  asked.count_down();
  over.wait();
  answered.count_down();
  return number;
}

// A server that ends while a name server is silent: were it waited for, this would hang.
TEST(Worker, ItsEndWaitsForNoAnswer) {
  {
    Worker<int, int> worker("silent", Silent);
    worker.Ask(1);
    asked.wait();
  }
  over.count_down();
  answered.wait();
}

struct Errand {
  std::latch begun{1};
  std::atomic<bool> owner_leaves = false;
  std::atomic<bool> done = false;
};

int RunErrand(Errand* const& errand) {
  errand->begun.count_down();
  errand->owner_leaves.wait(false);
  // An owner that does not wait gets ahead meanwhile.
  for (int i = 0; i < 1000; ++i) std::this_thread::yield();
  errand->done = true;
  return 0;
}

TEST(Worker, ItsEndCanWaitForWorkThatHasBegun) {
  Errand errand;
  {
    Worker<Errand*, int> worker("errand", RunErrand, 1, OpenWork::kAwait);
    worker.Ask(&errand);
    errand.begun.wait();
    errand.owner_leaves = true;
    errand.owner_leaves.notify_one();
  }
  EXPECT_TRUE(errand.done);
}

}  // namespace
}  // namespace martlet::control
