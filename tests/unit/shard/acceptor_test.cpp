#include "shard/client/acceptor.h"

#include <cerrno>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "fake_kernel.h"

namespace martlet::shard {
namespace {

struct Accepting : testing::Test {
  Accepting() {
    kernel.Start([this](std::unique_ptr<io::Loop> loop) {
      for (; !ended; loop->RunCompletions()) loop->SubmitAndWait(-1);
    });
    kernel.Settle();
    acceptor.Start(kernel.loop(0), timers, socket.get());
    kernel.Connect(socket.get());
  }
  ~Accepting() override {
    acceptor.Stop();
    kernel.Settle();
    ended = true;
    kernel.Turn(0);
  }
  const std::string& CallsAt(uint64_t ms) {
    timers.Advance(ms);
    kernel.Settle();
    return calls;
  }

  io::FakeKernel kernel;
  base::TimerWheel timers{0};
  const base::UniqueFd socket = io::FakeKernel::Listen();
  bool ended = false;
  std::string calls;
  Acceptor acceptor{
      600,
      {.accepted = [this](base::UniqueFd) { calls += "accepted "; },
       .failed = [this](int, uint64_t pause_ms) { calls += std::to_string(pause_ms) + " "; },
       .stopped = [this] { calls += "stopped "; }}};
};

TEST_F(Accepting, PausesLongerEachTimeUpToASecond) {
  kernel.FailAccepts(EMFILE, 2);
  EXPECT_EQ(CallsAt(0), "600 ");
  EXPECT_EQ(CallsAt(599), "600 ");
  EXPECT_EQ(CallsAt(600), "600 1000 ");
  EXPECT_EQ(CallsAt(1600), "600 1000 accepted ");
}

TEST_F(Accepting, IgnoresTheErrorWhileSuspended) {
  kernel.FailAccepts(EINVAL, 1);
  acceptor.Suspend();
  EXPECT_EQ(CallsAt(0), "stopped ");
  EXPECT_EQ(CallsAt(5000), "stopped ");
  acceptor.Start(kernel.loop(0), timers, socket.get());
  EXPECT_EQ(CallsAt(5000), "stopped accepted ");
}

}  // namespace
}  // namespace martlet::shard
