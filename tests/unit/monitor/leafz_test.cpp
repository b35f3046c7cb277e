#include "monitor/leafz.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "monitor/remotes.h"
#include "sample_server.h"

namespace martlet::monitor {
namespace {

ConnectionInfo LinkWithKey(uint32_t key) {
  return {.cid = key,
          .ip = "10.0.0.1",
          .port = 7422,
          .subscriptions = 1,
          .link = LinkInfo{.peer_name = "edge", .compression = "off", .key = key}};
}

std::string LeafzBody(LeafzQuery query, std::vector<SampleShard> shards) {
  LeafzInquiry inquiry(std::move(query), static_cast<unsigned>(shards.size()));
  return Drive(inquiry, shards, {}).body;
}

TEST(Leafz, ListsTheLinksOfAllShardsOldestFirst) {
  const std::string body = LeafzBody(
      {}, {{.open = {LinkWithKey(2), LinkWithKey(3), LinkWithKey(4)}}, {.open = {LinkWithKey(1)}}});
  EXPECT_TRUE(Has(body, R"("leafnodes": 4)"));
  EXPECT_LT(body.find(R"("id": 1)"), body.find(R"("id": 2)"));
}

TEST(Leafz, ShowsNoSubjectOfAnotherAccountsLinkThatHasTakenOverTheKey) {
  const SampleShard shard = {
      .open = {LinkWithKey(1)},
      .interest = {{1, "other", "secret", {}}, {9, "$G", "routed", {}}, {1, "$G", "own", {}}}};
  const std::string body = LeafzBody({.subs = true}, {shard});
  EXPECT_TRUE(Has(body, R"("own")"));
  EXPECT_FALSE(Has(body, "secret") || Has(body, "routed"));
}

TEST(Remotes, ErrorsAreSortedAndHaveNoPasswordOrToken) {
  const std::vector<std::string> errors =
      RemoteErrors({{.account = "B", .urls = {"nats://token@h:1", "tls://user:secret@h:2"}},
                    {.account = "C", .urls = {"nats://h:3"}, .is_connected = true},
                    {.account = "A", .urls = {"nats://h:4"}}});
  ASSERT_EQ(errors.size(), 2U);
  EXPECT_TRUE(Has(errors[0], R"(account "A")"));
  EXPECT_TRUE(Has(errors[1], R"((urls=["nats://xxxxx@h:1" "tls://user:xxxxx@h:2"]))"));
}

}  // namespace
}  // namespace martlet::monitor
