// Accepting clients, and what happens where that fails.
#include <cerrno>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "fake_server.h"

namespace martlet::shard {
namespace {

using io::FakePeer;

constexpr char kAcceptError[] = "Temporary Client Accept Error(accept tcp: too many open files)";

TEST(Listener, TriesAgainAfterTenMillisecondsAndTwiceAsLongEachTime) {
  Shards server(1);
  FakePeer& client = server.kernel.Connect(server.listen_fd);
  server.kernel.FailAccepts(EMFILE, 10);
  server.kernel.Settle();
  for (const uint64_t pause : {10, 20, 40, 80, 160, 320, 640, 1000, 1000, 1000}) {
    const unsigned left = server.kernel.accepts_to_fail();
    server.kernel.Advance(pause - 1);
    EXPECT_EQ(server.kernel.accepts_to_fail(), left) << pause;
    EXPECT_EQ(client.Take(), "");
    server.kernel.Advance(1);
  }
  EXPECT_TRUE(client.Take().starts_with("INFO "));
  const std::string log = server.LogText();
  for (const char* pause : {"10ms", "20ms", "40ms", "80ms", "160ms", "320ms", "640ms"}) {
    std::string line = kAcceptError;
    line.append(", sleeping ").append(pause);
    EXPECT_EQ(Count(log, line), 1) << log;
  }

  // The next time begins with ten again.
  server.kernel.Connect(server.listen_fd);
  server.kernel.FailAccepts(EMFILE, 1);
  server.kernel.Settle();
  EXPECT_EQ(server.kernel.SleepsFor(0), 10u);
}

TEST(Listener, ServesThoseWhoAreThereWhileItWaits) {
  Shards server(1);
  FakePeer& client = server.Connect();
  server.kernel.Connect(server.listen_fd);
  server.kernel.FailAccepts(EMFILE, 5);
  server.kernel.Advance(100);
  client.Send("PING\r\n");
  server.kernel.Settle();
  EXPECT_EQ(client.Take(), "PONG\r\n");
}

// All of them run out of descriptors together.
TEST(Listener, OfSeveralShardsOneSaysThatItFails) {
  Shards server(4);
  server.kernel.Connect(server.listen_fd);
  server.kernel.FailAccepts(EMFILE, 4);
  server.kernel.Settle();
  EXPECT_EQ(server.kernel.accepts_to_fail(), 0u);
  EXPECT_EQ(Count(server.LogText(), kAcceptError), 1) << server.LogText();
}

TEST(Listener, APeerThatGaveUpCostsNoTime) {
  Shards server(1);
  FakePeer& client = server.kernel.Connect(server.listen_fd);
  server.kernel.FailAccepts(ECONNABORTED, 3);
  server.kernel.Settle();
  EXPECT_TRUE(client.Take().starts_with("INFO "));
}

TEST(Listener, TellsWhenItsSocketIsFreeAlsoWhereItWaitsAfterAnError) {
  for (const bool waits : {false, true}) {
    Shards server(1);
    if (waits) {
      server.kernel.Connect(server.listen_fd);
      server.kernel.FailAccepts(EMFILE, 1);
      server.kernel.Settle();
    }
    server.Told();
    server.Tell(0, NoticeRecord{delivery::RecordKind::kStopListening, 0});
    server.kernel.Settle();
    EXPECT_EQ(server.Told(), std::vector{delivery::RecordKind::kListenerClosed});
    FakePeer& late = server.kernel.Connect(server.listen_fd);
    server.kernel.Advance(5000);
    EXPECT_EQ(late.Take(), "");
  }
}

TEST(Listener, TheClientThatIsOneTooManyIsToldSo) {
  Options options;
  options.max_connections = 2;
  Shards server(2, options);
  server.Connect();
  FakePeer& second = server.Connect();
  FakePeer& third = server.kernel.Connect(server.listen_fd);
  server.kernel.Settle();
  EXPECT_TRUE(third.Take().ends_with("-ERR 'maximum connections exceeded'\r\n"));
  EXPECT_TRUE(third.sees_end());
  second.SendEnd();
  server.kernel.Settle();
  server.Connect();
}

}  // namespace
}  // namespace martlet::shard
