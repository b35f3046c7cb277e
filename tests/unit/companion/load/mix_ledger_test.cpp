#include "companion/load/mix_ledger.h"

#include <gtest/gtest.h>

#include "mix_plan.h"

namespace martlet::load {
namespace {

class MixLedgerTest : public testing::Test {
 protected:
  // Of service 0, which has no subscription to all of its subjects.
  static constexpr uint32_t kCreated = 0;
  static constexpr uint32_t kJob = 4 * kMixServices;
  static constexpr uint32_t kDebug = 9 * kMixServices;
  static constexpr MixSubscription kLiteral = {0, 0, 0, kMixLiteral};
  static constexpr MixSubscription kWorker = {.service = 0, .kind = 4, .bit = kMixQueue};
  static constexpr MixSubscription kResponder = {.service = 0, .bit = kMixRequest};

  MixMessage Send(uint32_t subject, bool request = false) {
    ledger_.Sent(subject, request);
    return {.number = ledger_.sent() - 1, .subject = subject};
  }
  bool Watched(uint16_t position) {
    return ledger_.TakeWatched(1, watch_, {.subject = kCreated, .position = position}, false);
  }
  /// Lost, duplicated, reordered, corrupted.
  using Counts = std::array<uint64_t, 4>;
  Counts Close() {
    ledger_.Close();
    book_.MergeInto(faults_);
    return {faults_.lost, faults_.duplicated, faults_.reordered, faults_.corrupted};
  }

  MixLayout layout_{MixPlan(1000)};
  FaultBook book_;
  MixLedger ledger_{layout_, book_};
  MixWatch watch_ = {.subscription = {.entity = 0, .service = 0}};
  Faults faults_;
};

TEST_F(MixLedgerTest, AMessageIsInFlightUntilAllHaveIt) {
  Send(kDebug);
  const MixMessage event = Send(kCreated);
  const MixMessage request = Send(kCreated, true);
  EXPECT_EQ(ledger_.in_flight(), 2U);
  EXPECT_TRUE(ledger_.Take(1, kLiteral, event, false));
  EXPECT_TRUE(ledger_.Take(0, kResponder, request, true));
  EXPECT_EQ(ledger_.in_flight(), 1U);
  EXPECT_TRUE(ledger_.TakeReply(request));
  EXPECT_EQ(ledger_.in_flight(), 0U);
  EXPECT_EQ(Close(), Counts{});
}

TEST_F(MixLedgerTest, AQueueMessageForNoMemberIsLost) {
  Send(kJob);
  EXPECT_EQ(Close(), (Counts{1, 0, 0, 0}));
  EXPECT_TRUE(faults_.named.at(0).starts_with("the queue group of bench.svc00.job."));
}

TEST_F(MixLedgerTest, AQueueMessageForTwoMembersIsDuplicated) {
  const MixMessage job = Send(kJob);
  EXPECT_TRUE(ledger_.Take(3, kWorker, job, false));
  EXPECT_FALSE(ledger_.Take(53, kWorker, job, false));
  Send(kDebug);  // removes the entry
  EXPECT_FALSE(ledger_.Take(103, kWorker, job, false));
  EXPECT_EQ(Close(), (Counts{0, 2, 0, 0}));
}

TEST_F(MixLedgerTest, OrderCountsForEachConsumer) {
  const MixMessage first = Send(kJob);
  const MixMessage second = Send(kJob);
  const MixMessage third = Send(kJob);
  ledger_.Take(3, kWorker, third, false);
  ledger_.Take(53, kWorker, second, false);
  ledger_.Take(3, kWorker, first, false);
  EXPECT_EQ(Close(), (Counts{0, 0, 1, 0}));
}

TEST_F(MixLedgerTest, EachUnansweredRequestIsOneLoss) {
  Send(kCreated, true);
  ledger_.Take(0, kResponder, Send(kCreated, true), true);
  EXPECT_EQ(Close(), (Counts{2, 0, 0, 0}));
  EXPECT_TRUE(faults_.named.at(1).starts_with("the reply from bench.rpc.svc00.get"));
}

TEST_F(MixLedgerTest, ADeniedOrForeignSubjectIsAFault) {
  EXPECT_FALSE(ledger_.TakeWatched(1, watch_, Send(kDebug), false));
  EXPECT_FALSE(ledger_.Take(3, kWorker, Send(kCreated), false));
  EXPECT_EQ(Close(), (Counts{1, 0, 0, 2}));
}

TEST_F(MixLedgerTest, AShortLivedSubscriptionMayBeginAnywhere) {
  for (const uint16_t position : std::vector<uint16_t>{65534, 65535, 0, 1})
    EXPECT_TRUE(Watched(position));
  EXPECT_EQ(Close(), Counts{});
}

TEST_F(MixLedgerTest, AShortLivedSubscriptionMustBeConsecutive) {
  for (const uint16_t position : std::vector<uint16_t>{5, 7, 7, 4}) Watched(position);
  EXPECT_EQ(Close(), (Counts{1, 1, 1, 0}));
}

}  // namespace
}  // namespace martlet::load
