#include "leaf/remotes/credentials.h"

#include <string>

#include <gtest/gtest.h>

#include "auth/nkey.h"

namespace martlet::leaf {
namespace {

constexpr char kUserJwt[] = "eyJ0eXAiOiJKV1QifQ.eyJzdWIiOiJVIn0.c2ln-_";

std::string SeedText(auth::NkeyKind kind = auth::NkeyKind::kUser) {
  return auth::EncodeSeed({.kind = kind, .bytes = {1, 2, 3}});
}
std::string JwtBlock(const std::string& jwt = kUserJwt) {
  return "-----BEGIN NATS USER JWT-----\n" + jwt + "\n------END NATS USER JWT------\n";
}
std::string SeedBlock(const std::string& seed = SeedText()) {
  return "-----BEGIN USER NKEY SEED-----\n" + seed + "\n------END USER NKEY SEED------\n";
}
std::string WithLineEnds(const std::string& text, const std::string& end) {
  std::string out;
  for (const char c : text) out += c == '\n' ? end : std::string(1, c);
  return out;
}

TEST(ParseCredentials, ReadsFilesAsEditorsSaveThem) {
  const std::string usual =
      JwtBlock() + "\n***** IMPORTANT *****\nSecrets follow.\n\n" + SeedBlock() + "\n*****\n";
  const std::string bare = JwtBlock() + SeedBlock();
  for (const std::string& text :
       {usual, WithLineEnds(usual, "\r\n"), WithLineEnds(usual, "\r"), WithLineEnds(usual, " \n\t"),
        "\xEF\xBB\xBF" + usual, bare.substr(0, bare.size() - 1), SeedBlock() + JwtBlock(),
        JwtBlock(std::string(kUserJwt).insert(20, "\n")) + SeedBlock()}) {
    const CredentialsRead read = ParseCredentials(text);
    EXPECT_EQ(read.error, "") << text;
    EXPECT_EQ(read.jwt, kUserJwt);
    EXPECT_EQ(read.seed, SeedText());
  }
}

TEST(ParseCredentials, SaysWhatIsWrongAndKeepsNothing) {
  const std::string whole = JwtBlock() + SeedBlock();
  for (const auto& [text, fault] :
       {std::pair(std::string(), "no user JWT"), std::pair(SeedText(), "no user JWT"),
        std::pair(JwtBlock(), "no seed"), std::pair(whole.substr(0, whole.size() - 40), "no seed"),
        std::pair(JwtBlock("eyJ0") + SeedBlock(), "malformed user jwt"),
        std::pair(JwtBlock() + SeedBlock(SeedText().substr(0, 50)), "malformed seed"),
        std::pair(JwtBlock() + SeedBlock(SeedText(auth::NkeyKind::kAccount)), "not a user's")}) {
    const CredentialsRead read = ParseCredentials(text);
    EXPECT_NE(read.error.find(fault), std::string::npos) << read.error;
    EXPECT_EQ(read.jwt + read.seed, "");
  }
}

}  // namespace
}  // namespace martlet::leaf
