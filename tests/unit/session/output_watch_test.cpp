// Memory for slow readers, over all shards: what is counted, who is held, who is closed.
#include "session/output_watch.h"

#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::session {
namespace {

constexpr uint64_t kMib = 1 << 20;
// Messages that a client is shown where they were received, which counts as input.
constexpr int kShownMax = 4;

/// A world whose shards look at the budget each millisecond.
class OutputWatchTest : public testing::Test {
 protected:
  explicit OutputWatchTest(uint64_t bytes_max = 8 * kMib) : world_(2, Limits()) {
    for (unsigned shard = 0; shard < 2; ++shard) {
      world_.context(shard).output_budget = OutputBudget(bytes_max);
      watches_.push_back(std::make_unique<OutputWatch>(world_.context(shard)));
    }
  }
  static Options Limits() {
    Options options;
    options.max_payload_bytes = 2 * kMib;
    options.max_pending_bytes = 64 * kMib;
    return options;
  }

  /// A subscriber of `a` whose socket takes nothing.
  Client& Stuck(unsigned shard) {
    Client& client = world_.Connect(shard);
    client.Feed("SUB a 1\r\nPING\r\n");
    client.session.SendBegins(client.session.outbound());
    stuck_.push_back(&client);
    return client;
  }
  void Advance(int milliseconds) {
    for (int i = 0; i < milliseconds; ++i) {
      world_.Advance(1);
      for (auto& watch : watches_) watch->Look();
      world_.Settle();
      // Their sockets are shut, which ends the send.
      std::erase_if(stuck_, [](Client* client) {
        if (!client->session.closing()) return false;
        client->session.SendEnds(0, client->session.outbound());
        client->session.DropOutput();
        return true;
      });
    }
  }
  void Publish(Client& publisher, int mib) {
    for (int i = 0; i < mib; ++i) {
      publisher.Feed(Pub("a", std::to_string(sent_++) + std::string(kMib, 'x')));
      Advance(1);
    }
  }
  uint64_t used() { return world_.context(0).outbox.interconnect().waiting_bytes(); }

  World world_;
  std::vector<std::unique_ptr<OutputWatch>> watches_;
  std::vector<Client*> stuck_;
  int sent_ = 0;
};

TEST_F(OutputWatchTest, WhatSeveralShareCountsOnceAndGoesWithTheLast) {
  Client& publisher = world_.Connect(0);
  for (int i = 0; i < 5; ++i) {
    Stuck(0);
    Stuck(1);
  }
  Publish(publisher, 5);
  EXPECT_GT(used(), 5 * kMib);
  EXPECT_LT(used(), 12 * kMib);  // once for each shard at most, and a little for each connection
  for (Client* client : stuck_) client->Take();
  Advance(2);
  EXPECT_LT(used(),
            5 * kMib / 2);  // each shard keeps the last copy: the next subscriber may want the same
}

TEST_F(OutputWatchTest, ClosesWhoIsFurthestBehindAndNobodyElse) {
  Client& publisher = world_.Connect(0);
  Client& first = Stuck(1);
  Publish(publisher, 5);
  Client& second = Stuck(0);
  Client& healthy = world_.Connect(0);
  healthy.Feed("SUB a 1\r\n");
  int got = 0;
  for (int i = 0; i < 6 && !first.session.closing(); ++i) {
    Publish(publisher, 1);
    Advance(200);
    got += Count(healthy.Take(), "MSG ");
  }
  EXPECT_TRUE(first.closed(CloseReason::kSlowConsumerPendingBytes));
  EXPECT_FALSE(second.session.closing());
  EXPECT_FALSE(healthy.session.closing());
  EXPECT_EQ(got, sent_ - 5);
  EXPECT_EQ(world_.stats(1).slow_consumers.Get(), 1u);
  EXPECT_NE(world_.LogText().find("Slow Consumer Detected: MaxPendingTotal of 8388608 Exceeded"),
            std::string::npos);
  Advance(2);
  EXPECT_LT(used(), 8 * kMib);
}

TEST_F(OutputWatchTest, PublishersToReadersThatAreBehindKeepToAPace) {
  Client& publisher = world_.Connect(0);
  Client& slow = Stuck(1);
  Publish(publisher, kShownMax + 6);
  Advance(30);  // it is behind now, and has not been stuck for long
  ASSERT_TRUE(world_.context(0).output_budget.tight());
  Publish(publisher, 1);
  EXPECT_TRUE(publisher.session.paused());
  slow.Take();
  Advance(200);
  EXPECT_FALSE(publisher.session.paused());
  EXPECT_FALSE(slow.session.closing());
}

}  // namespace
}  // namespace martlet::session
