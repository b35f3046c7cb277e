#include "ops/upgrade_request.h"

#include <chrono>
#include <csignal>
#include <unistd.h>

#include <gtest/gtest.h>

namespace martlet::ops {
namespace {

TEST(UpgradeCommand, GivesUpOnAServerWithoutAHeartbeat) {
  const auto before = std::signal(UpgradeSignal(), SIG_IGN);
  const PublishedState state;
  PublishedState::Values values;
  UpgradeResults().AddTo(values);
  state.Publish(values);
  EXPECT_EQ(RequestUpgrade(::getpid(), false, std::chrono::milliseconds(1)).status().message(),
            "the server has not answered for 1ms: see its log, and restart it if it hangs");
  std::signal(UpgradeSignal(), before);
}

}  // namespace
}  // namespace martlet::ops
