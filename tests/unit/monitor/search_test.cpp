#include "metrics/search.h"

#include <gtest/gtest.h>

namespace martlet::metrics {
namespace {

TEST(Search, EachWordMustBePartOfSomeField) {
  EXPECT_TRUE(Search("  ord  WORK ").Matches({"ORDERS", "worker-1"}));
  EXPECT_FALSE(Search("ord mail").Matches({"ORDERS", "worker-1"}));
  EXPECT_FALSE(Search("sworker").Matches({"ORDERS", "worker-1"}));
  EXPECT_TRUE(Search(" ").empty());
}

TEST(Search, AWordInQuotesIsAWholeField) {
  EXPECT_TRUE(Search(R"("Worker-1" ord)").Matches({"ORDERS", "worker-1"}));
  EXPECT_FALSE(Search(R"("worker-1")").Matches({"ORDERS", "worker-10"}));
  EXPECT_TRUE(Search(R"("my app" "b c")").Matches({"my app", "b c"}));
  EXPECT_FALSE(Search(R"("my app")").Matches({"my", "app"}));
}

TEST(Search, OtherQuotesAreText) {
  for (const char* const text : {"\"", "\"\"", "\"a", "a\"b", "\"a b"}) {
    EXPECT_TRUE(Search(text).Matches({"x\"\"a\"b"})) << text;
    EXPECT_FALSE(Search(text).Matches({"ab"})) << text;
  }
}

TEST(Search, AnInnerRowNeedsOnlyTheWordsThatAreLeft) {
  const Search rest = Search("orders work").Without({"APP", "ORDERS"});
  EXPECT_TRUE(rest.Matches({"worker"}));
  EXPECT_FALSE(rest.Matches({"orders"}));
  EXPECT_TRUE(rest.Without({"work"}).empty());
}

}  // namespace
}  // namespace martlet::metrics
