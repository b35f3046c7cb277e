#include "auth/xkey.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

TEST(XkeyTest, OnlyTheWholeMessageOfTheRightSenderOpens) {
  const ServerIdentity a = NewServerIdentity();
  const ServerIdentity b = NewServerIdentity();
  const std::string sealed = *Seal("text", a.curve_seed, b.xkey);
  EXPECT_EQ(Open(sealed, b.curve_seed, a.xkey), "text");
  EXPECT_FALSE(Open(sealed, b.curve_seed, b.xkey));
  for (size_t size = 0; size < sealed.size(); ++size) {
    EXPECT_FALSE(Open(sealed.substr(0, size), b.curve_seed, a.xkey)) << size;
  }
}

TEST(XkeyTest, UnusableKeysAreRefused) {
  const ServerIdentity a = NewServerIdentity();
  EXPECT_FALSE(Seal("text", a.curve_seed, a.id));
  EXPECT_FALSE(Seal("text", a.curve_seed, EncodePublicKey({NkeyKind::kCurve, {}})));
}

}  // namespace
}  // namespace martlet::auth
