#include "auth/password_queue.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

class PasswordQueueTest : public testing::Test {
 protected:
  using Outcome = PasswordQueue::Outcome;
  using Outcomes = std::map<uint64_t, Outcome>;
  using Passwords = std::vector<std::string>;
  static constexpr size_t kCrowdMax = 3;

  /// Clients are numbered from 1.
  bool Ask(std::string password, std::string address, std::string hash = "hash",
           std::string alternate_hash = "") {
    const uint64_t client = ++clients_;
    return queue_.Ask({.password = std::move(password),
                       .hash = std::move(hash),
                       .alternate_hash = std::move(alternate_hash),
                       .address = std::move(address),
                       .ticket = tickets_[client] = PasswordQueue::NewTicket(),
                       .asker = {.client = client, .check = 1, .shard = 0}});
  }
  void Leave(uint64_t client) { tickets_.erase(client); }
  Outcomes Finish(const std::string& key, bool right) {
    Outcomes outcomes;
    for (const auto& [asker, outcome] : queue_.Finish(key, right)) outcomes[asker.client] = outcome;
    return outcomes;
  }
  Outcomes CompareNext(bool right) { return Finish(queue_.Next().value().key, right); }
  Passwords TakeAll() {
    Passwords passwords;
    while (auto next = queue_.Next()) passwords.push_back(next->password);
    return passwords;
  }

  PasswordQueue queue_{kCrowdMax};
  std::map<uint64_t, PasswordQueue::Ticket> tickets_;
  uint64_t clients_ = 0;
};

TEST_F(PasswordQueueTest, ComparesEqualOnesOnce) {
  EXPECT_FALSE(Ask("p", "a"));
  EXPECT_FALSE(Ask("p", "b"));
  const auto comparison = queue_.Next();
  ASSERT_TRUE(comparison);
  EXPECT_EQ(comparison->password + comparison->hash, "phash");
  EXPECT_FALSE(Ask("p", "c")) << "it is in work";
  EXPECT_FALSE(queue_.Next());
  EXPECT_EQ(Finish(comparison->key, true),
            (Outcomes{{1, Outcome::kRight}, {2, Outcome::kRight}, {3, Outcome::kRight}}));
  EXPECT_EQ(queue_.size(), 0U);
}

TEST_F(PasswordQueueTest, RemembersWhatWasRightAndNotWhatWasWrong) {
  for (const bool right : {false, true}) {
    EXPECT_FALSE(Ask("p", "a"));
    CompareNext(right);
  }
  EXPECT_TRUE(Ask("p", "b"));
  EXPECT_FALSE(Ask("q", "b"));
  EXPECT_FALSE(Ask("p", "b", "other"));
}

TEST_F(PasswordQueueTest, AnAlternatePasswordEndsWithItsHash) {
  Ask("old", "a", "new hash", "old hash");
  CompareNext(true);
  EXPECT_TRUE(Ask("old", "a", "new hash", "old hash"));
  EXPECT_FALSE(Ask("old", "a", "new hash"));
}

TEST_F(PasswordQueueTest, AddressesTakeTurns) {
  for (const char* password : {"1", "2", "3", "4"}) Ask(password, "bad");
  Ask("x", "good");
  Ask("y", "fine");
  EXPECT_EQ(TakeAll(), (Passwords{"1", "x", "y", "2", "3", "4"}));
}

TEST_F(PasswordQueueTest, ASharedPasswordTakesTheEarliestTurn) {
  for (const char* password : {"1", "2", "3", "shared"}) Ask(password, "busy");
  Ask("shared", "quiet");
  EXPECT_EQ(TakeAll(), (Passwords{"1", "shared", "2", "3"}));
}

TEST_F(PasswordQueueTest, DropsWhatNobodyWaitsFor) {
  Ask("old", "a");
  Ask("both", "a");
  Ask("both", "b");
  Leave(1);
  Leave(2);
  EXPECT_EQ(TakeAll(), Passwords{"both"});
  EXPECT_FALSE(Ask("old", "a"));
  EXPECT_EQ(TakeAll(), Passwords{"old"});
}

TEST_F(PasswordQueueTest, WhoLeavesDuringItsComparisonGetsInWhenItComesBack) {
  Ask("p", "a");
  const std::string key = queue_.Next().value().key;
  Leave(1);
  for (int i = 0; i < 10; ++i) Ask(std::to_string(i), "b");
  queue_.Finish(key, true);
  EXPECT_TRUE(Ask("p", "a"));
}

TEST_F(PasswordQueueTest, ClosedConnectionsDoNotPileUp) {
  Ask("stays", "a");
  for (int i = 0; i < 1000; ++i) {
    Ask(std::to_string(i), std::to_string(i % 100));
    Leave(clients_);
    ASSERT_LE(queue_.size(), 4U);
  }
  EXPECT_EQ(TakeAll(), Passwords{"stays"});
}

TEST_F(PasswordQueueTest, RightPasswordsWaitHoweverManyThereAre) {
  for (int i = 0; i < 20; ++i) Ask(std::to_string(i), "a");
  for (uint64_t client = 1; client <= 20; ++client)
    EXPECT_EQ(CompareNext(true), (Outcomes{{client, Outcome::kRight}}));
}

TEST_F(PasswordQueueTest, AWrongPasswordShortensOnlyTheLineOfItsAddress) {
  for (int i = 1; i <= 7; ++i) Ask(std::to_string(i), "bad");
  for (int i = 8; i <= 14; ++i) Ask(std::to_string(i), "good");
  Leave(2);
  EXPECT_EQ(CompareNext(false),
            (Outcomes{{1, Outcome::kWrong}, {6, Outcome::kCrowdedOut}, {7, Outcome::kCrowdedOut}}));
  EXPECT_EQ(TakeAll(), (Passwords{"8", "3", "9", "4", "10", "5", "11", "12", "13", "14"}));
}

}  // namespace
}  // namespace martlet::auth
