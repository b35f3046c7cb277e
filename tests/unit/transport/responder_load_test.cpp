#include "transport/responder_load.h"

#include <gtest/gtest.h>

namespace martlet::transport {
namespace {

TEST(ResponderLoad, FailuresAreAnOutageOnlyWithoutRecentAnswers) {
  const ResponderLoad::Time start(std::chrono::hours(1));
  ResponderLoad load;
  EXPECT_TRUE(load.OnFailure(start));
  load.OnAnswer(start);
  EXPECT_FALSE(load.IsOverloaded(start));
  EXPECT_FALSE(load.OnFailure(start + ResponderLoad::kRecovery / 2));
  EXPECT_TRUE(load.IsOverloaded(start + ResponderLoad::kRecovery / 2));
  EXPECT_TRUE(load.OnFailure(start + ResponderLoad::kRecovery));
  EXPECT_FALSE(load.IsOverloaded(start + ResponderLoad::kRecovery));
}

}  // namespace
}  // namespace martlet::transport
