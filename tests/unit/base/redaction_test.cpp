#include "base/redaction.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

TEST(WithoutSecrets, HidesAJwtAsAWholeEvenIfItIsCutOff) {
  EXPECT_EQ(WithoutSecrets(R"("\r\neyJ0eXAi.eyJwYXNz.c2-ln_" and eyJ0.eyJw...)"),
            R"("\r\n[REDACTED]" and [REDACTED])");
  EXPECT_EQ(WithoutSecrets("eyJ0eXAi eyJ"), "eyJ0eXAi eyJ");
}

TEST(WithoutSecrets, HidesSeedsButNoPublicKeys) {
  const std::string key = "U" + std::string(55, 'A');
  EXPECT_EQ(WithoutSecrets("Nkey \"S" + key + "A\" " + key), "Nkey \"[REDACTED]\" " + key);
  for (const std::string& other : {"S" + key, "S" + key + "AA", std::string(58, 'S')})
    EXPECT_EQ(WithoutSecrets(other), other);
}

TEST(WithoutSecrets, HidesPasswordsAndTokensInUrls) {
  EXPECT_EQ(WithoutSecrets("[nats://a:1,tls://u:p@w@b:2 \"ws://token@c/x\"]"),
            "[nats://a:1,tls://u:xxxxx@b:2 \"ws://xxxxx@c/x\"]");
  for (const char* const same :
       {"", "://", "nats://u:xxxxx@h", "nats://[REDACTED]@h", "https://h/@ann", "nats://h to a@b"})
    EXPECT_EQ(WithoutSecrets(same), same);
}

TEST(WithoutUserInfo, NeedsNoValidUrl) {
  EXPECT_EQ(WithoutUserInfo("nats://u:p/w@x@h:1"), "nats://[REDACTED]@h:1");
  EXPECT_EQ(WithoutUserInfo("token@h", "***"), "***@h");
  EXPECT_EQ(WithoutUserInfo("nats://h:1"), "nats://h:1");
}

TEST(QuotablePart, EndsBeforeALoginCanBegin) {
  EXPECT_EQ(QuotablePart("MSG foo 1 2\r"), "MSG foo 1 2\r");
  EXPECT_EQ(QuotablePart(R"(CT {"pass":"secret"})"), "CT ");
  EXPECT_EQ(QuotablePart("GET /?token=secret"), "GET /");
  EXPECT_EQ(QuotablePart("\x10\x20\x01\x04MQTT secret"), "\x10\x20\x01");
}

}  // namespace
}  // namespace martlet::base
