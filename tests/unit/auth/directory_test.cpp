#include "auth/directory.h"

#include <string>

#include <gtest/gtest.h>

#include "auth/nkey.h"

namespace martlet::auth {
namespace {

using Kind = Verdict::Kind;

UserOptions Named(std::string name, std::string password) {
  UserOptions user;
  user.name = std::move(name);
  user.password = std::move(password);
  return user;
}
Credentials As(std::string user, std::string password) {
  Credentials credentials;
  credentials.user = std::move(user);
  credentials.password = std::move(password);
  return credentials;
}

TEST(Directory, WithoutUsersEverybodyIsLetIn) {
  AccessOptions options;
  options.password = "ignored without a user, as in the reference";
  const Directory open(options);
  EXPECT_FALSE(open.required() || open.wants_nonce() || open.refuses_strangers());
  const Verdict verdict = open.Judge(As("a", "b"), {});
  EXPECT_EQ(verdict.kind, Kind::kAccepted);
  EXPECT_EQ(verdict.user, nullptr);
}

TEST(Directory, AnEmptyPasswordIsOne) {
  AccessOptions options;
  options.user = "a";
  const Directory directory(options);
  EXPECT_TRUE(directory.required());
  EXPECT_EQ(directory.Judge(As("a", ""), {}).kind, Kind::kAccepted);
  EXPECT_EQ(directory.Judge(As("a", "x"), {}).kind, Kind::kRefused);
  EXPECT_EQ(directory.Judge({}, {}).kind, Kind::kRefused);
}

TEST(Directory, TypesOfConnectionsMayBeLimited) {
  AccessOptions options;
  options.users = {Named("web", "p"), Named("all", "p")};
  options.users[0].connection_types = {"WEBSOCKET"};
  options.users[1].connection_types = {"MQTT", "STANDARD"};
  EXPECT_EQ(Directory(options).Judge(As("web", "p"), {}).kind, Kind::kRefused);
  EXPECT_EQ(Directory(options).Judge(As("all", "p"), {}).kind, Kind::kAccepted);
  options.no_auth_user = "web";
  EXPECT_EQ(Directory(options).Judge({}, {}).kind, Kind::kRefused);
}

TEST(Directory, AnNkeyMustSignTheNonce) {
  const Nkey seed = NewSeed(NkeyKind::kUser);
  AccessOptions options;
  options.users = {Named("a", "b"), {}};
  options.users[1].nkey = EncodePublicKey(PublicKeyOf(seed));
  const Directory directory(options);
  EXPECT_TRUE(directory.wants_nonce());
  Credentials credentials;
  credentials.nkey = options.users[1].nkey;
  EXPECT_EQ(directory.Judge(credentials, "nonce").kind, Kind::kRefused);
  EXPECT_EQ(directory.Judge(As(credentials.nkey, ""), "nonce").kind, Kind::kRefused)
      << "it is no name";
  options.no_auth_user = credentials.nkey;
  const Verdict verdict = Directory(options).Judge({}, "nonce");
  EXPECT_EQ(verdict.kind, Kind::kAccepted);
  EXPECT_EQ(verdict.user->options.nkey, credentials.nkey);
}

TEST(Directory, ACertificateNamesTheUserWhereThatIsOn) {
  AccessOptions options;
  options.users = {Named("CN=a", ""), Named("CN=b", "p"), Named("c", "p")};
  options.certificate_types = {"WEBSOCKET"};
  proto::TlsFacts::Certificate certificate;
  certificate.short_subject = "CN=a";
  Credentials credentials = As("c", "");
  credentials.certificate = &certificate;

  const Directory web(options, "WEBSOCKET");
  const Verdict verdict = web.Judge(credentials, {});
  ASSERT_EQ(verdict.kind, Kind::kAccepted);
  EXPECT_EQ(verdict.user->options.name, "CN=a");
  EXPECT_TRUE(verdict.by_certificate);
  credentials.password = "p";
  EXPECT_EQ(web.Judge(credentials, {}).kind, Kind::kRefused) << "it has none";
  certificate.short_subject = "CN=b";
  EXPECT_EQ(web.Judge(credentials, {}).kind, Kind::kAccepted);
  EXPECT_EQ(web.Judge(As("c", "p"), {}).kind, Kind::kRefused) << "no certificate";

  const Directory ordinary(options);
  EXPECT_EQ(ordinary.Judge(As("c", "p"), {}).kind, Kind::kAccepted);
  EXPECT_EQ(ordinary.Judge(As("CN=a", ""), {}).kind, Kind::kRefused) << "a certificate is wanted";
  options.no_auth_user = "CN=a";
  EXPECT_EQ(Directory(options).Judge({}, {}).kind, Kind::kAccepted);
}

}  // namespace
}  // namespace martlet::auth
