#include "auth/permissions.h"

#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "auth/publish_cache.h"
#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "subject/subject.h"

namespace martlet::auth {
namespace {

using Subjects = std::vector<std::string>;

Permissions Publish(Subjects allow, Subjects deny = {}) {
  return Permissions({.publish = {true, std::move(allow), std::move(deny)}, .subscribe = {}});
}
Permissions Subscribe(Subjects allow, Subjects deny = {}) {
  return Permissions({.publish = {}, .subscribe = {true, std::move(allow), std::move(deny)}});
}

TEST(Permissions, WithoutRulesEverythingIsAllowed) {
  const Permissions all{PermissionRules()};
  EXPECT_FALSE(all.limits_publish() || all.limits_subscribe());
  EXPECT_TRUE(all.MayPublish("a") && all.MaySubscribe(">", "q") && !all.NeedsFilter(">", ""));
  const Permissions empty = Publish({});
  EXPECT_TRUE(empty.MayPublish("a"));
}

TEST(Permissions, ADenyCoversTheDeadLettersOfItsSubject) {
  const Permissions rules = Subscribe({}, {"a.no", "b q"});
  for (const char* subject : {"$DLQ.S.C.a.no", "$DLQ.DEAD.C.$DLQ.S.C.a.no"})
    EXPECT_TRUE(rules.DeniesReceive(subject, "")) << subject;
  for (const char* subject : {"$DLQ.S.C.a.yes", "$DLQ.a.no", "$DLQ.S.a.no"})
    EXPECT_FALSE(rules.DeniesReceive(subject, "")) << subject;
  EXPECT_TRUE(rules.NeedsFilter("$DLQ.S.C.a.no", ""));
  EXPECT_EQ(rules.withheld_filters(), "a.no $DLQ.*.*.a.no");
}

TEST(Permissions, DenyWinsOverAllow) {
  const Permissions rules = Publish({"a.>", "b"}, {"a.*.no"});
  for (const char* subject : {"a.b", "a.b.c", "b", "a.no"}) EXPECT_TRUE(rules.MayPublish(subject));
  for (const char* subject : {"a", "b.c", "a.x.no", "", "a..b"}) {
    EXPECT_FALSE(rules.MayPublish(subject)) << subject;
  }
  EXPECT_TRUE(Publish({}, {"a.*"}).MayPublish("a..b")) << "an empty token matches no pattern";
}

// As the reference has it: docs/internals/spec/subjects-and-routing.md section 7.
TEST(Permissions, WildcardsInARequestAreTakenLiterally) {
  const Permissions rules = Subscribe({"ok.*"}, {"ok.no.*"});
  EXPECT_TRUE(rules.MaySubscribe("ok.>", ""));
  EXPECT_TRUE(rules.MaySubscribe("ok.*", ""));
  EXPECT_FALSE(rules.MaySubscribe("*", "") || rules.MaySubscribe(">", ""));
  EXPECT_TRUE(rules.NeedsFilter("ok.>", "")) << "it matches ok.a.b, too";
  EXPECT_FALSE(rules.NeedsFilter("ok.*", ""));
}

TEST(Permissions, EntriesWithAQueueDecideAboutQueues) {
  const Permissions rules = Subscribe({"foo", "foo v1", "bar v2.*", "any"}, {"any q.dev"});
  EXPECT_TRUE(rules.MaySubscribe("foo", "") && rules.MaySubscribe("foo", "v1"));
  EXPECT_FALSE(rules.MaySubscribe("foo", "v2") || rules.MaySubscribe("bar", ""));
  EXPECT_TRUE(rules.MaySubscribe("bar", "v2.prod") && rules.MaySubscribe("any", "q"));
  EXPECT_FALSE(rules.MaySubscribe("bar", "v2") || rules.MaySubscribe("any", "q.dev"));
}

TEST(Permissions, WithRepliesNothingElseIsAllowedUnlessItIsNamed) {
  const PermissionRules rules = {.publish = {}, .subscribe = {}, .replies = ReplyRules()};
  EXPECT_FALSE(Permissions(rules).MayPublish("a"));
  PermissionRules named = rules;
  named.publish = {true, {"a"}, {}};
  EXPECT_TRUE(Permissions(named).MayPublish("a"));
  EXPECT_FALSE(Permissions(named).MayPublish("b"));
}

TEST(PublishCache, AnswersAsThePermissionsDo) {
  const Permissions one = Publish({"a.*"});
  const Permissions other = Publish({"b.*"});
  PublishCache cache;
  const std::string long_subject = "a." + std::string(100, 'x');
  for (int round = 0; round < 2; ++round) {
    for (const std::string& subject : {std::string("a.1"), std::string("b.1"), long_subject}) {
      EXPECT_EQ(cache.MayPublish(one, subject), one.MayPublish(subject));
      EXPECT_EQ(cache.MayPublish(other, subject), other.MayPublish(subject));
    }
    if (round == 0) cache.Clear();
  }
}

/// The rules once more, as plainly as they can be written.
struct Model {
  struct Entry {
    std::string subject;
    std::string queue;
  };
  std::vector<Entry> allow;
  std::vector<Entry> deny;

  static bool QueueFits(const Entry& entry, const std::string& queue) {
    return entry.queue == queue ||
           (subject::HasWildcard(entry.queue) && subject::Covers(entry.queue, queue));
  }
  bool MaySubscribe(const std::string& subject, const std::string& queue) const {
    bool plain = false;
    bool queued = false;
    bool fits = false;
    for (const Entry& entry : allow) {
      if (!subject::Matches(entry.subject, subject)) continue;
      plain |= entry.queue.empty();
      queued |= !entry.queue.empty();
      fits |= !entry.queue.empty() && !queue.empty() && QueueFits(entry, queue);
    }
    bool allowed = allow.empty() || plain;
    if (!queue.empty() && queued) allowed = fits;
    for (const Entry& entry : deny) {
      if (!subject::Covers(entry.subject, subject)) continue;
      if (entry.queue.empty() || (!queue.empty() && QueueFits(entry, queue))) return false;
    }
    return allowed;
  }
};

// Whoever subscribes gets a message exactly if that is allowed, however the rules, the wildcards
// and the groups meet.
TEST(Permissions, NothingPassesThatIsNotAllowed) {
  base::Random random(FreshSeed(7));
  const auto subject = [&](bool wild) {
    std::string text;
    for (uint32_t token = 0, count = 1 + random.Below(3); token < count; ++token) {
      const char* const tokens[] = {"a", "b", "*", ">"};
      const uint32_t kinds = !wild ? 2 : token + 1 == count ? 4 : 3;
      text.append(token == 0 ? "" : ".").append(tokens[random.Below(kinds)]);
    }
    return text;
  };
  const auto queue = [&] {
    const char* const queues[] = {"", "", "q", "q.a", "q.*", ">"};
    return std::string(queues[random.Below(6)]);
  };
  constexpr int kRounds = Rounds(200'000);
  int delivered = 0;
  for (int round = 0; round < kRounds; ++round) {
    Model model;
    PermissionRules rules;
    rules.subscribe.given = true;
    for (uint32_t i = random.Below(4); i > 0; --i) {
      const bool allows = random.Below(2) == 0;
      const Model::Entry entry = {subject(true), queue()};
      (allows ? model.allow : model.deny).push_back(entry);
      (allows ? rules.subscribe.allow : rules.subscribe.deny)
          .push_back(entry.queue.empty() ? entry.subject : entry.subject + " " + entry.queue);
    }
    const Permissions permissions(rules);
    const std::string filter = subject(true);
    const std::string group = queue() == "" ? "" : "q.a";
    const bool accepted = permissions.MaySubscribe(filter, group);
    ASSERT_EQ(accepted, model.MaySubscribe(filter, group)) << filter << " " << group;
    const std::string message = subject(false);
    if (!accepted || !subject::Matches(filter, message)) continue;
    const bool passes =
        !permissions.NeedsFilter(filter, group) || permissions.MayReceive(message, group);
    ASSERT_EQ(passes, model.MaySubscribe(message, group))
        << filter << " " << group << " gets " << message;
    delivered += passes ? 1 : 0;
  }
  EXPECT_GT(delivered, kRounds / 100);
}

}  // namespace
}  // namespace martlet::auth
