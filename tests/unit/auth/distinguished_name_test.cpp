#include "auth/distinguished_name.h"

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

std::string KeyOf(std::string_view text) {
  const auto name = DistinguishedName::Parse(text);
  return name ? name->Key() : "none";
}
std::string AnyKeyOf(std::string_view text) {
  const auto name = DistinguishedName::Parse(text);
  return name ? name->KeyOfAnyOrder() : "none";
}

TEST(DistinguishedName, TypesIgnoreCaseAndBlanksAroundPartsDoNotCount) {
  EXPECT_EQ(KeyOf("cn=alice, ou = eng ,O=Acme"), KeyOf("CN=alice,OU=eng,O=Acme"));
  EXPECT_NE(KeyOf("CN=Alice"), KeyOf("CN=alice"));
  EXPECT_NE(KeyOf("CN=a b"), KeyOf("CN=ab"));
}

TEST(DistinguishedName, TheOrderCountsOnlyForOneOfTheKeys) {
  EXPECT_NE(KeyOf("CN=a,O=b"), KeyOf("O=b,CN=a"));
  EXPECT_EQ(AnyKeyOf("CN=a,O=b"), AnyKeyOf("O=b,CN=a"));
  EXPECT_EQ(KeyOf("CN=a+OU=x,O=b"), KeyOf("OU=x+CN=a,O=b")) << "within a part it never does";
  EXPECT_NE(AnyKeyOf("CN=a+OU=x"), AnyKeyOf("CN=a,OU=x"));
}

// A name with the same part twice is not that with two different ones.
TEST(DistinguishedName, EachPartCountsOnce) {
  EXPECT_NE(AnyKeyOf("OU=a,OU=a"), AnyKeyOf("OU=a,OU=b"));
  EXPECT_NE(AnyKeyOf("OU=a,OU=a"), AnyKeyOf("OU=a"));
}

TEST(DistinguishedName, Escapes) {
  const auto name = DistinguishedName::Parse(R"(CN=a\,b\+\ ,O=Caf\c3\A9\20 )");
  ASSERT_TRUE(name);
  EXPECT_EQ(name->parts()[0][0].value, "a,b+ ");
  EXPECT_EQ(name->parts()[1][0].value, "Caf\xc3\xa9 ");
  EXPECT_EQ(DistinguishedName::Parse("CN=a=b")->parts()[0][0].value, "a=b");
}

TEST(DistinguishedName, AFinalCommaIsIgnored) { EXPECT_EQ(KeyOf("CN=a,"), KeyOf("CN=a")); }

TEST(DistinguishedName, OtherTextsAreNone) {
  for (const char* text : {"", "alice", "=x", "CN", "CN=a,,", "CN=a,b", "CN=#0401", "CN=\\",
                           "CN=\\4", "CN=\\xy", "a,CN=b"}) {
    EXPECT_EQ(KeyOf(text), "none") << text;
  }
}

}  // namespace
}  // namespace martlet::auth
