#include "companion/load/mix_layout.h"

#include <functional>
#include <set>

#include <absl/strings/str_split.h>
#include <gtest/gtest.h>

#include "mix_plan.h"

namespace martlet::load {
namespace {

bool FilterMatches(const std::string& filter, const std::string& subject) {
  const std::vector<std::string> wanted = absl::StrSplit(filter, '.');
  const std::vector<std::string> tokens = absl::StrSplit(subject, '.');
  for (size_t i = 0; i < std::min(wanted.size(), tokens.size()); ++i) {
    if (wanted[i] == ">") return true;
    if (wanted[i] != "*" && wanted[i] != tokens[i]) return false;
  }
  return wanted.size() == tokens.size();
}

TEST(MixLayout, AllSubjectsHaveDifferentNames) {
  const MixLayout layout(MixPlan(100'000));
  std::set<std::string> names;
  for (uint32_t i = 0; i < layout.subjects(); ++i) names.insert(layout.NameOf(i, false).Text());
  EXPECT_EQ(names.size(), 100'000U);
}

TEST(MixLayout, MatchesByNumberAsServersDoByText) {
  const MixLayout layout(MixPlan(1000));
  for (uint32_t subject = 0; subject < layout.subjects(); subject += 37) {
    for (const bool request : {false, true}) {
      const std::string name = layout.NameOf(subject, request).Text();
      const bool denied = FilterMatches("bench.*.debug.*", name);
      unsigned audience = request ? kMixReply : 0;
      for (uint32_t consumer = 0; consumer < layout.consumers(); ++consumer) {
        for (const MixSubscription& subscription : layout.subscriptions(consumer)) {
          const bool matches = !denied && FilterMatches(layout.FilterOf(subscription), name);
          ASSERT_EQ(layout.Receives(subscription, subject, request), matches) << name;
          if (!matches) continue;
          const bool shared = !MixLayout::QueueOf(subscription, consumer).empty();
          EXPECT_TRUE(shared || (audience & subscription.bit) == 0) << name;
          audience |= subscription.bit;
        }
      }
      EXPECT_EQ(layout.AudienceOf(subject, request), audience) << name;
    }
  }
}

TEST(MixLayout, MoreConnectionsDoNotChangeTheFanOut) {
  Plan plan = MixPlan(1000);
  const MixLayout few(plan);
  plan.publishers = plan.subscribers = 1000;
  const MixLayout many(plan);
  for (uint32_t subject = 0; subject < 1000; ++subject) {
    EXPECT_EQ(few.AudienceOf(subject, false), many.AudienceOf(subject, false));
    EXPECT_EQ(many.ProducerOf(subject, false) % kMixServices, MixLayout::ServiceOf(subject));
  }
}

TEST(MixOfThread, HasItsOwnSubjectsAndSeedAndAShareOfTheLoad) {
  Plan plan = MixPlan(1);
  plan.threads = 4;
  plan.rate = 1000;
  plan.messages = 6;
  const Plan first = MixOfThread(plan, 0);
  const Plan last = MixOfThread(plan, 3);
  EXPECT_EQ(first.subject, plan.subject);
  EXPECT_EQ(first.seed, plan.seed);
  EXPECT_EQ(last.subject, plan.subject + "-3");
  EXPECT_NE(last.seed, MixOfThread(plan, 2).seed);
  EXPECT_EQ(last.rate, 250);
  EXPECT_EQ(first.messages, 2U);
  EXPECT_EQ(last.messages, 1U);
}

TEST(CheckMix, RefusesWhatItCannotFollow) {
  EXPECT_TRUE(CheckMix(MixPlan(1)).ok());
  const std::function<void(Plan&)> changes[] = {
      [](Plan& plan) { plan.publishers = 0; },    [](Plan& plan) { plan.publishers = 75; },
      [](Plan& plan) { plan.subscribers = 150; }, [](Plan& plan) { plan.subjects = 0; },
      [](Plan& plan) { plan.size_bytes = 31; },   [](Plan& plan) { plan.depth = 0; },
      [](Plan& plan) { plan.subject = "a\"b"; },  [](Plan& plan) { plan.subject = "a..b"; },
      [](Plan& plan) { plan.threads = 65; },      [](Plan& plan) { plan.queue = "q"; }};
  for (const auto& change : changes) {
    Plan plan = MixPlan(1);
    change(plan);
    EXPECT_TRUE(absl::IsInvalidArgument(CheckMix(plan))) << &change - changes;
  }
}

}  // namespace
}  // namespace martlet::load
