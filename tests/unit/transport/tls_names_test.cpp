#include "transport/tls_names.h"

#include <cstdint>

#include <gtest/gtest.h>

namespace martlet::transport {
namespace {

constexpr uint64_t kOpenssl34 = 0x3040'0010;
constexpr uint64_t kOpenssl35 = 0x3050'0000;

TEST(GroupList, IsFlatAndClassicalForAnOlderLibrary) {
  EXPECT_EQ(GroupList({}, kOpenssl34), "X25519:P-256:P-384:P-521");
  EXPECT_EQ(GroupList({"X25519MLKEM768"}, kOpenssl34), "");
}

TEST(GroupList, PrefersMlKemAndSendsAKeyShareOfEachKind) {
  EXPECT_EQ(GroupList({}, kOpenssl35),
            "*X25519MLKEM768:SecP256r1MLKEM768:SecP384r1MLKEM1024/*X25519:P-256:P-384:P-521");
  EXPECT_EQ(GroupList({"CurveP384", "X25519MLKEM768"}, kOpenssl35), "*X25519MLKEM768/*P-384");
  EXPECT_EQ(GroupList({"X25519MLKEM768"}, kOpenssl35), "*X25519MLKEM768");
  EXPECT_EQ(GroupList({"CurveP384"}, kOpenssl35), "P-384");
}

}  // namespace
}  // namespace martlet::transport
