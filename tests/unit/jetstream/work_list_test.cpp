#include "jetstream/work_list.h"

#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::jetstream {
namespace {

struct Job {
  char name = 0;
  WorkList<Job>::Entry entry{*this};
};

TEST(WorkList, ListsAnObjectOnceAndOnlyWhileItLives) {
  WorkList<Job> list;
  {
    Job job;
    EXPECT_TRUE(list.Add(job.entry));
    EXPECT_FALSE(list.Add(job.entry));
  }
  EXPECT_TRUE(list.empty());
}

TEST(WorkList, AVisitMayDestroyAndAddObjects) {
  WorkList<Job> list;
  Job a{'a'};
  auto b = std::make_unique<Job>();
  Job c{'c'};
  for (Job* job : {&a, b.get(), &c}) list.Add(job->entry);
  std::string visited;
  list.Drain([&](Job& job) {
    visited += job.name;
    b.reset();
    list.Add(a.entry);
  });
  EXPECT_EQ(visited, "ac");
  EXPECT_EQ(list.TakeAll(), std::vector{&a});
  EXPECT_TRUE(list.empty());
}

}  // namespace
}  // namespace martlet::jetstream
