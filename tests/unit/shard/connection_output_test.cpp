// From a session to its socket: in parts, late, or not at all.
#include <cerrno>
#include <string>

#include <gtest/gtest.h>

#include "fake_server.h"

namespace martlet::shard {
namespace {

using io::FakePeer;

TEST(ConnectionOutput, GoesOnAtTheRightByteWhereverTheSocketWasFull) {
  Shards server(1);
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
  const std::string text = Numbers(3000);
  const std::string expected = MsgOf("a", text);
  for (const size_t room : {size_t{0}, size_t{1}, size_t{13}, size_t{500}, expected.size() - 1}) {
    reader.SetRoom(room);
    writer.Send(Pub("a", text));
    server.kernel.Settle();
    std::string got = reader.Take();
    EXPECT_EQ(got.size(), room);
    EXPECT_TRUE(server.loop().sends(reader));
    // What the loop sends for it finds the socket full again, or is cut short.
    for (size_t more = 1; got.size() < expected.size(); more *= 2) {
      reader.SetRoom(more);
      if (more % 8 == 1) reader.CutSendShort();
      server.kernel.Settle();
      got += reader.Take();
    }
    EXPECT_EQ(got, expected);
    EXPECT_FALSE(server.loop().sends(reader));
  }
}

TEST(ConnectionOutput, WhatComesWhileASendIsInFlightFollowsIt) {
  Shards server(1);
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
  reader.SetRoom(5);
  std::string expected;
  for (size_t i = 0; i < 10; ++i) {
    const std::string text = Numbers(100 + i * 700);
    writer.Send(Pub("a", text));
    expected += MsgOf("a", text);
    server.kernel.Settle();
  }
  reader.SetRoom(SIZE_MAX);
  server.kernel.Settle();
  EXPECT_EQ(reader.Take(), expected);
}

TEST(WriteDeadline, ClosesWhoTakesNothingWhenItIsOverAndNotBefore) {
  Options options;
  options.write_deadline = std::chrono::seconds(5);
  Shards server(1, options);
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
  server.kernel.Advance(7777);
  reader.Take();
  reader.SetRoom(10);
  writer.Send(Pub("a", Numbers(1000)));
  server.kernel.Advance(4999);
  EXPECT_FALSE(reader.sees_end());
  EXPECT_EQ(server.stats().slow_consumers.Get(), 0u);
  server.kernel.Advance(1);
  EXPECT_TRUE(reader.sees_close());
  EXPECT_EQ(server.stats().slow_consumers.Get(), 1u);
  EXPECT_EQ(reader.Take(), MsgOf("a", Numbers(1000)).substr(0, 10));
  const std::string log = server.LogText();
  EXPECT_EQ(Count(log,
                  "Slow Consumer Detected: WriteDeadline of 5s exceeded with 1 chunks of "
                  "1006 total bytes."),
            1)
      << log;
}

TEST(WriteDeadline, IsForAllThatWaitedWhenTheSendBegan) {
  Options options;
  options.write_deadline = std::chrono::seconds(5);
  Shards server(1, options);
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
  reader.SetRoom(0);
  writer.Send(Pub("a", Numbers(5000)));
  for (int second = 0; second < 4; ++second) {  // a little is not enough
    server.kernel.Advance(1000);
    reader.SetRoom(100);
  }
  server.kernel.Advance(999);
  EXPECT_FALSE(reader.sees_end());
  server.kernel.Advance(1);
  EXPECT_TRUE(reader.sees_close());
}

TEST(WriteDeadline, BeginsAnewWithWhatComesLater) {
  Options options;
  options.write_deadline = std::chrono::seconds(5);
  Shards server(1, options);
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
  for (int i = 0; i < 5; ++i) {
    reader.SetRoom(0);
    writer.Send(Pub("a", "x"));
    server.kernel.Advance(4000);
    reader.SetRoom(SIZE_MAX);
    server.kernel.Settle();
    EXPECT_TRUE(reader.Take().starts_with(MsgOf("a", "x")));
  }
  EXPECT_FALSE(reader.sees_end());
}

TEST(ConnectionOutput, ABrokenSocketEndsItAtOnce) {
  for (const bool in_flight : {false, true}) {
    Shards server(1);
    FakePeer& reader = server.Connect("SUB a 1\r\n");
    FakePeer& writer = server.Connect();
    if (in_flight) {
      reader.SetRoom(10);
      writer.Send(Pub("a", "first"));
      server.kernel.Settle();
    }
    reader.RefuseBytes(ECONNRESET);
    writer.Send(Pub("a", "second") + "PING\r\n");
    server.kernel.Settle();
    EXPECT_TRUE(reader.sees_close());
    EXPECT_EQ(server.stats().connections.Get(), 1u);
    EXPECT_EQ(server.stats().subscriptions.Get(), 0u);
    EXPECT_EQ(writer.Take(), "PONG\r\n");
  }
}

TEST(ConnectionOutput, OfOneConnectionTakesATurnAQuarterOfAMebibyte) {
  Shards server(1);
  std::string lines;
  for (int sid = 10; sid < 20; ++sid) lines += "SUB a " + std::to_string(sid) + "\r\n";
  FakePeer& reader = server.Connect(lines);
  FakePeer& other = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
  constexpr size_t kPayloadBytes = 100'000;
  writer.Send(Pub("a", Numbers(kPayloadBytes)));
  for (const size_t messages : {3, 3, 3, 1}) {
    server.kernel.Turn(0);
    EXPECT_EQ(reader.Take().size() / kPayloadBytes, messages);
  }
  EXPECT_EQ(other.Take(), MsgOf("a", Numbers(kPayloadBytes)));
}

}  // namespace
}  // namespace martlet::shard
