#include "proto/leaf_info.h"

#include <gtest/gtest.h>

namespace martlet::proto {
namespace {

TEST(LeafInfo, ReadsPermissions) {
  const auto info =
      ReadLeafInfo(R"({"connect_info":true,"import":{"allow":["a.>"]},"export":null,"new":[1]} )");
  ASSERT_TRUE(info.ok());
  EXPECT_EQ(*info, (LeafInfo{.connect_info = true, .import = {true, {"a.>"}, {}}}));
}

// Otherwise the link would come up with fewer restrictions than its peer has asked for.
TEST(LeafInfo, RefusesListsOfTheWrongType) {
  EXPECT_FALSE(ReadLeafInfo(R"({"export":["a"]})").ok());
  EXPECT_FALSE(ReadLeafInfo(R"({"export":{"deny":"a"}})").ok());
  EXPECT_FALSE(ReadLeafInfo(R"({"export":{"deny":["a",1]}})").ok());
  EXPECT_FALSE(ReadLeafConnect(R"({"deny_pub":{}})").ok());
}

TEST(LeafInfo, RefusesWhatIsNoObject) {
  for (const char* const text : {"", "null", "[]", "{", "{} x"}) {
    EXPECT_FALSE(ReadLeafInfo(text).ok()) << text;
    EXPECT_FALSE(ReadLeafConnect(text).ok()) << text;
  }
}

TEST(LeafInfo, AListenerWithoutAddressesSendsAnEmptyList) {
  EXPECT_TRUE(LineOf(LeafInfo{.info_on_connect = true}).ends_with("\"leafnode_urls\":[]} \r\n"));
  EXPECT_EQ(LineOf(LeafInfo{}).find("leafnode_urls"), std::string::npos);
}

TEST(LeafInfo, ConnectOmitsWhatIsEmpty) {
  EXPECT_EQ(LineOf(LeafConnect{}), "CONNECT {}\r\n");
  EXPECT_EQ(LineOf(LeafConnect{.name = "a\r\n", .deny_pub = {"x"}, .protocol = 3}),
            "CONNECT {\"name\":\"a\\r\\n\",\"deny_pub\":[\"x\"],\"protocol\":3}\r\n");
}

}  // namespace
}  // namespace martlet::proto
