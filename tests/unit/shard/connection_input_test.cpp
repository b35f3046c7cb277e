// From a socket to its session: pauses, and buffers that are kept.
#include <algorithm>
#include <cerrno>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "fake_server.h"

namespace martlet::shard {
namespace {

using io::FakePeer;

// A subscriber that has most of its pending bytes waiting, so that its publishers are held up.
class HighWater : public testing::Test {
 protected:
  static Options Small() {
    Options options;
    options.max_pending_bytes = 1'000'000;
    return options;
  }
  void SetUp() override {
    reader.SetRoom(0);
    writer.Send(Pub("a", std::string(800'000, 'x')));
    server.kernel.Advance(40);  // the pause for that one is over
  }
  static std::string ManyPubs() {
    std::string text;
    for (int i = 0; i < 100; ++i) text += Pub("a", Numbers(static_cast<size_t>(i)));
    return text;
  }
  /// Milliseconds until the writer has its PONG.
  int UntilPong() {
    for (int ms = 0; ms <= 100; ++ms) {
      if (writer.Take() == "PONG\r\n") return ms;
      server.kernel.Advance(1);
    }
    return -1;
  }

  Shards server{1, Small()};
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  FakePeer& writer = server.Connect();
};

TEST_F(HighWater, HoldsUpAPublisherForTwoMilliseconds) {
  writer.Send(Pub("a", "x"));
  server.kernel.Settle();
  EXPECT_FALSE(server.loop().receives(writer));
  writer.Send("PING\r\n");
  EXPECT_EQ(UntilPong(), 2);
  EXPECT_TRUE(server.loop().receives(writer));
}

TEST_F(HighWater, HoldsUpOnePieceOfInputForTenMillisecondsAtMost) {
  writer.Send(ManyPubs() + "PING\r\n");
  server.kernel.Settle();
  EXPECT_EQ(UntilPong(), 10);
  EXPECT_EQ(server.stats().stalls.Get(), 1u + 5u);
}

TEST_F(HighWater, HoldsUpNobodyOnceTheReaderIsStuck) {
  server.kernel.Advance(session::ClientSession::kStuckMs);
  writer.Send(ManyPubs() + "PING\r\n");
  server.kernel.Settle();
  EXPECT_EQ(UntilPong(), 0);
}

TEST_F(HighWater, WhatThePublisherSendsMeanwhileStaysInItsSocketAndFollows) {
  writer.Send(Pub("a", "1"));
  writer.Send(Pub("a", "2"));  // has come in before the pause could take hold
  server.kernel.Settle();
  EXPECT_EQ(writer.unread(), 0u);
  EXPECT_FALSE(server.loop().receives(writer));
  writer.Send(Pub("a", "3"));
  writer.Send(Pub("a", "4"));
  server.kernel.Settle();
  EXPECT_EQ(writer.unread(), 2u);
  server.kernel.Advance(50);
  EXPECT_EQ(writer.unread(), 0u);
  reader.SetRoom(SIZE_MAX);
  server.kernel.Settle();
  const std::string got = reader.Take();
  const std::string tail = MsgOf("a", "1") + MsgOf("a", "2") + MsgOf("a", "3") + MsgOf("a", "4");
  EXPECT_EQ(got.substr(got.size() - tail.size()), tail);
}

TEST_F(HighWater, TheEndOfAPausedPublisherComesBehindItsMessages) {
  writer.Send(ManyPubs());
  writer.Send(Pub("a", "last"));
  writer.SendEnd();
  server.kernel.Settle();
  EXPECT_FALSE(writer.sees_end());
  server.kernel.Advance(50);
  EXPECT_TRUE(writer.sees_close());
  reader.SetRoom(SIZE_MAX);
  server.kernel.Settle();
  EXPECT_TRUE(reader.Take().ends_with(MsgOf("a", "last")));
}

// What it sends meanwhile lies unread in the socket, and would make a reset of the close.
TEST_F(HighWater, APausedPublisherIsGivenTheTimeToReadItsLastWordsToo) {
  writer.Send("SUB b 1\r\n" + Pub("a", "1"));
  server.kernel.Turn(0);
  server.kernel.Turn(0);
  writer.Send(Pub("a", "2"));
  EXPECT_FALSE(server.loop().receives(writer));
  server.Tell(0, NoticeRecord{delivery::RecordKind::kStop, 0});
  server.kernel.Settle();
  EXPECT_TRUE(writer.sees_end());
  EXPECT_FALSE(writer.sees_close());
  EXPECT_EQ(writer.unread(), 0u);
  server.kernel.Advance(50);
  EXPECT_TRUE(writer.sees_close());
}

TEST_F(HighWater, SoIsOneWhosePauseHasJustBegun) {
  writer.Send(Pub("a", "1"));
  server.Tell(0, NoticeRecord{delivery::RecordKind::kStop, 0});
  server.kernel.Turn(0);
  server.kernel.Turn(0);
  writer.Send(Pub("a", "2"));
  server.kernel.Settle();
  EXPECT_TRUE(writer.sees_end());
  EXPECT_FALSE(writer.sees_close());
  EXPECT_EQ(writer.unread(), 0u);
}

TEST_F(HighWater, ReceiveBuffersOfAPausedPublisherComeBack) {
  const size_t kept = server.loop().kept();  // the reader's output shows some
  writer.Send(ManyPubs());
  writer.Send(ManyPubs());
  server.kernel.Settle();
  EXPECT_GT(server.loop().kept(), kept);
  server.kernel.Advance(50);
  reader.SetRoom(SIZE_MAX);
  server.kernel.Settle();
  EXPECT_EQ(server.loop().kept(), 0u);
}

TEST_F(HighWater, WhereNoBufferCanBeKeptTheInputIsCopied) {
  server.loop().SetKeepable(0);
  std::string expected;
  for (size_t i = 0; i < 10; ++i) {
    writer.Send(Pub("a", Numbers(1000 + i)));
    expected += MsgOf("a", Numbers(1000 + i));
  }
  server.kernel.Settle();
  server.kernel.Advance(200);
  reader.SetRoom(SIZE_MAX);
  server.kernel.Settle();
  const std::string got = reader.Take();
  EXPECT_TRUE(got.ends_with(expected));
}

TEST(ConnectionInput, CutAnywhereMeansTheSame) {
  Shards server(1);
  FakePeer& reader = server.Connect("SUB a 1\r\n");
  const std::string text = Pub("a", "hello") + Pub("a", "") + "PING\r\n";
  for (size_t first = 0; first <= text.size(); ++first) {
    FakePeer& writer = server.Connect();
    for (const std::string& piece : {text.substr(0, first), text.substr(first)}) {
      if (!piece.empty()) writer.Send(piece);
    }
    server.kernel.Settle();
    EXPECT_EQ(writer.Take(), "PONG\r\n") << first;
    EXPECT_EQ(reader.Take(), MsgOf("a", "hello") + MsgOf("a", "")) << first;
    writer.SendEnd();
  }
}

TEST(ConnectionInput, ASlowSenderOfOnePingIsAnsweredHoweverLongItTakes) {
  Shards server(1);
  FakePeer& client = server.Accept();
  for (const char byte : std::string("PING\r\n")) {
    EXPECT_EQ(client.Take(), "");
    client.Send(std::string(1, byte));
    server.kernel.Advance(15'000);
  }
  EXPECT_EQ(client.Take(), "PONG\r\n");
}

// What a turn takes on, and what waits for the next one: output goes first.
TEST(ConnectionInput, OfATurnIsBoundAndTheRestWaits) {
  Shards server(1);
  FakePeer& client = server.Connect();
  for (int i = 0; i < 100; ++i) client.Send("PING\r\n");
  server.kernel.Turn(0);
  EXPECT_EQ(client.Take().size(), 64 * std::string("PONG\r\n").size());
  server.kernel.Turn(0);
  EXPECT_EQ(client.Take().size(), 36 * std::string("PONG\r\n").size());
}

// Each has more to say than its share of a turn allows, and goes at once.
class GreedyClients : public testing::Test {
 protected:
  void Begin() {
    std::string lines;
    for (int i = 0; i < 3000; ++i) {
      const std::string number = std::to_string(i);
      lines += "SUB a." + number + " " + number + "\r\n";
    }
    for (int i = 0; i < 20; ++i) clients.push_back(&server.Connect());
    for (FakePeer* client : clients) client->Send(lines + Pub("last", "x"));
  }
  Shards server{1};
  FakePeer& reader = server.Connect("SUB last 1\r\n");
  std::vector<FakePeer*> clients;
};

TEST_F(GreedyClients, AreReadToTheirEnds) {
  Begin();
  for (FakePeer* client : clients) client->SendEnd();
  server.kernel.Settle();
  EXPECT_EQ(Count(reader.Take(), "MSG last"), 20);
  EXPECT_EQ(server.stats().connections.Get(), 1u);
  EXPECT_EQ(server.stats().subscriptions.Get(), 1u);
}

// Otherwise their input would gather in memory.
TEST_F(GreedyClients, AreNotReadFromWhileTheyWait) {
  Begin();
  for (int turn = 0; turn < 8; ++turn) server.kernel.Turn(0);
  const auto receives = [&](const FakePeer* client) { return server.loop().receives(*client); };
  EXPECT_LE(std::count_if(clients.begin(), clients.end(), receives), 10);
  server.kernel.Settle();
  EXPECT_EQ(Count(reader.Take(), "MSG last"), 20);
  EXPECT_TRUE(std::all_of(clients.begin(), clients.end(), receives));
}

// More publishers have input than one pass over the completions takes.
class ManySockets : public testing::Test {
 protected:
  static constexpr size_t kPublishers = 100;

  void Publish(int subscriber_count) {
    for (int i = 0; i < subscriber_count; ++i)
      subscribers.push_back(&server.Connect("SUB a 1\r\n"));
    std::vector<FakePeer*> publishers(kPublishers);
    for (FakePeer*& publisher : publishers) publisher = &server.Connect();
    for (FakePeer* publisher : publishers) publisher->Send(Pub("a", "x"));
  }
  /// The messages in the first output to a subscriber.
  size_t FirstSend() {
    std::string output;
    for (int turns = 0; turns < 10 && output.empty(); ++turns) {
      server.kernel.Turn(0);
      output = subscribers.front()->Take();
    }
    return static_cast<size_t>(std::count(output.begin(), output.end(), 'x'));
  }

  Shards server{1};
  std::vector<FakePeer*> subscribers;
};

TEST_F(ManySockets, AreAllReadBeforeManySmallSends) {
  Publish(20);
  EXPECT_EQ(FirstSend(), kPublishers);
}

TEST_F(ManySockets, DoNotDelayAFewSends) {
  Publish(2);
  EXPECT_EQ(FirstSend(), 64u);
}

TEST_F(ManySockets, AreReadOnOnlyForLimitedBytes) {
  Publish(20);
  for (int i = 0; i < 20; ++i) subscribers.back()->Send(Pub("none", std::string(200'000, 'y')));
  subscribers.back()->Send(Pub("a", "x"));
  EXPECT_LE(FirstSend(), kPublishers);
}

TEST_F(ManySockets, AreReadOnOnlyForALimitedTime) {
  Publish(20);
  for (size_t i = 0; i < 2 * kPublishers; ++i) subscribers.back()->Send(Pub("a", "x"));
  server.kernel.Turn(0);
  server.kernel.Jump(3);
  EXPECT_EQ(FirstSend(), 128u);
}

}  // namespace
}  // namespace martlet::shard
