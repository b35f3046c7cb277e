#include "base/guest.h"

#include <cstdio>
#include <cstdlib>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include <gtest/gtest.h>

#include "base/check.h"

namespace martlet::base {
namespace {

struct WaitingHost : HostProgram {
  void OnLog(const LogLine& /*line*/) override {}
  void OnFault(std::string_view reason) override { fault.set_value(std::string(reason)); }
  std::promise<std::string> fault;
};

TEST(GuestDeathTest, FailedCheckInAThreadOfAGuestReachesTheHost) {
  const auto run = [] {
    const auto host = std::make_shared<WaitingHost>();
    std::future<std::string> fault = host->fault.get_future();
    const auto fail = [] { CHECK(1 > 2); };
    std::thread(AsGuest([fail] { std::thread(AsGuest(fail)).join(); }, host)).detach();
    std::fputs(fault.get().c_str(), stderr);
    std::_Exit(0);
  };
  testing::GTEST_FLAG(death_test_style) = "threadsafe";
  EXPECT_EXIT(run(), testing::ExitedWithCode(0), "CHECK failed: 1 > 2");
}

}  // namespace
}  // namespace martlet::base
