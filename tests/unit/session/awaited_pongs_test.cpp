#include "session/route/awaited_pongs.h"

#include <vector>

#include <gtest/gtest.h>

namespace martlet::session {
namespace {

using Askers = std::vector<uint64_t>;

Askers NextPong(AwaitedPongs& pongs) {
  Askers answered;
  pongs.OnPong([&](uint64_t asker) { answered.push_back(asker); });
  return answered;
}

TEST(AwaitedPongs, EachAnswersItsOwnPing) {
  AwaitedPongs pongs;
  pongs.OnPingSent(7);
  pongs.OnPingSent();
  pongs.OnPingSent(0);
  EXPECT_EQ(NextPong(pongs), Askers{7});
  EXPECT_EQ(NextPong(pongs), Askers{});
  EXPECT_EQ(NextPong(pongs), Askers{0});
  EXPECT_EQ(NextPong(pongs), Askers{});
}

TEST(AwaitedPongs, ThoseWhoWaitInVainAreTold) {
  AwaitedPongs pongs;
  pongs.OnPingSent(1);
  pongs.OnPingSent(2);
  EXPECT_EQ(NextPong(pongs), Askers{1});
  Askers dropped;
  pongs.Clear([&](uint64_t asker) { dropped.push_back(asker); });
  EXPECT_EQ(dropped, Askers{2});
  EXPECT_EQ(NextPong(pongs), Askers{});
}

}  // namespace
}  // namespace martlet::session
