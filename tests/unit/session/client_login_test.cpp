#include "session/login/client_login.h"

#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "auth/bcrypt.h"
#include "auth/nkey.h"
#include "delivery/shard_outbox.h"
#include "world.h"

namespace martlet::session {
namespace {

// Made by crypt(3) of "rpass".
constexpr const char* kHash = "$2a$04$abcdefghijklmnopqrstuuxE/CUt5xzpo0YVn9mhMK.tzO21e/Oqq";
constexpr const char* kViolation = "-ERR 'Authorization Violation'\r\n";

std::string Connect(std::string_view members) {
  return "CONNECT {\"verbose\":false,\"pedantic\":false," + std::string(members) + "}\r\n";
}
std::string ConnectAs(std::string_view user, std::string_view password) {
  return Connect("\"user\":\"" + std::string(user) + "\",\"pass\":\"" + std::string(password) +
                 "\"");
}

Options WithUsers(std::vector<UserOptions> users) {
  Options options;
  options.access.users = std::move(users);
  return options;
}
UserOptions Named(std::string name, std::string password, PermissionRules permissions = {}) {
  return {.name = std::move(name),
          .password = std::move(password),
          .nkey = {},
          .connection_types = {},
          .permissions = std::move(permissions)};
}

/// A server with users, and the control shard's part in checking passwords.
class ClientLoginTest : public testing::Test {
 protected:
  using Outcome = auth::PasswordQueue::Outcome;

  void Begin(const Options& options, unsigned shards = 1) {
    world_ = std::make_unique<World>(shards, options);
    control_ = std::make_unique<ShardOutbox>(interconnect(), interconnect().control());
  }
  /// A client that has sent this first.
  Client& With(std::string_view bytes, unsigned shard = 0) {
    Client& client = world_->Accept(shard);
    client.Feed(bytes);
    return client;
  }
  /// The answers to all questions that have come; returns how many there were.
  size_t CheckPasswords(std::initializer_list<Client*> clients,
                        std::optional<Outcome> outcome = {}) {
    for (unsigned shard = 0; shard < world_->shards(); ++shard) world_->Publish(shard);
    return control_->Drain(SIZE_MAX, [&](std::span<const char> record) {
      const std::unique_ptr<auth::PasswordQueue::Question> question(
          DecodePlain<CheckPasswordRecord>(record).question);
      for (Client* client : clients) {
        if (client->session.id() != question->asker.client) continue;
        const bool right = auth::MatchesBcrypt(question->password, question->hash);
        client->session.OnPasswordChecked(
            {.outcome = outcome.value_or(right ? Outcome::kRight : Outcome::kWrong),
             .client = question->asker.client,
             .check = question->asker.check});
      }
    });
  }
  void Reload(const Options& options) {
    const proto::ServerInfo info = world_->context(0).settings->info;
    settings_ = std::make_unique<const ServerSettings>(options, info);
    world_->context(0).ExchangeSettings(*settings_);
  }
  Interconnect& interconnect() { return world_->context(0).outbox.interconnect(); }

  std::unique_ptr<const ServerSettings> settings_;
  std::unique_ptr<World> world_;
  std::unique_ptr<ShardOutbox> control_;
};

TEST_F(ClientLoginTest, ASingleUserIsLetInWithItsPassword) {
  Options options;
  options.access = {.user = "a", .password = "b"};
  Begin(options);
  EXPECT_EQ(With(ConnectAs("a", "b") + "PING\r\n").Take(), "PONG\r\n");
  for (const std::string& wrong :
       {ConnectAs("a", "c"), ConnectAs("c", "b"), ConnectAs("a", ""), Connect("\"user\":\"a\""),
        Connect("\"auth_token\":\"b\""), std::string("CONNECT {}\r\n")}) {
    Client& client = With(wrong + "SUB a 1\r\n");
    EXPECT_EQ(client.Take(), kViolation) << wrong;
    EXPECT_TRUE(client.closed(CloseReason::kAuthenticationFailure)) << wrong;
  }
}

TEST_F(ClientLoginTest, ATokenIsEnough) {
  Options options;
  options.access.token = "t";
  Begin(options);
  EXPECT_EQ(With(Connect("\"auth_token\":\"t\"") + "PING\r\n").Take(), "PONG\r\n");
  EXPECT_EQ(With(Connect("\"auth_token\":\"u\"")).Take(), kViolation);
  EXPECT_EQ(With(ConnectAs("", "t")).Take(), kViolation);
  EXPECT_EQ(world_->LogText().find("\"u\""), std::string::npos);
}

TEST_F(ClientLoginTest, NothingButConnectMayComeFirst) {
  Begin(WithUsers({Named("a", "b")}));
  for (const char* first : {"P", "PING\r\n", "\r\n", "SUB a 1\r\n", "{", "\x16\x03"}) {
    Client& client = With(first);
    EXPECT_EQ(client.Take(), kViolation) << first;
    EXPECT_TRUE(client.session.closing()) << first;
  }
  Client& slow = With("c");
  for (const char c : ConnectAs("a", "b").substr(1) + "PING\r\n") slow.Feed({&c, 1});
  EXPECT_EQ(slow.Take(), "PONG\r\n");
}

TEST_F(ClientLoginTest, ConnectMustComeInTime) {
  Options options = WithUsers({Named("a", "b")});
  options.auth_timeout = std::chrono::milliseconds(500);
  Begin(options);
  Client& silent = With("CONN");
  Client& quick = With(ConnectAs("a", "b"));
  world_->Advance(499);
  EXPECT_FALSE(silent.session.closing());
  world_->Advance(2);
  EXPECT_EQ(silent.Take(), "-ERR 'Authentication Timeout'\r\n");
  EXPECT_TRUE(silent.closed(CloseReason::kAuthenticationTimeout));
  EXPECT_FALSE(quick.session.closing());
}

TEST_F(ClientLoginTest, AHashedPasswordIsCheckedElsewhere) {
  Begin(WithUsers({Named("a", kHash)}));
  Client& right = With(ConnectAs("a", "rpass") + "PING\r\n");
  Client& wrong = With(ConnectAs("a", "rpas") + "PING\r\n");
  Client& gone = With(ConnectAs("a", "rpass"));
  EXPECT_EQ(right.Take() + wrong.Take(), "");
  right.Feed("PING\r\n");
  gone.session.Close(CloseReason::kClientClosed);
  EXPECT_EQ(CheckPasswords({&right, &wrong, &gone}), 3u);
  world_->Settle();
  EXPECT_EQ(right.Take(), "PONG\r\nPONG\r\n");
  EXPECT_EQ(wrong.Take(), kViolation);
}

TEST_F(ClientLoginTest, NothingIsSaidDuringACheck) {
  Options options = WithUsers({Named("a", kHash)});
  options.auth_timeout = std::chrono::minutes(1);
  options.ping_interval = std::chrono::milliseconds(100);
  Begin(options);
  Client& client = With(ConnectAs("a", "rpass"));
  world_->Advance(10'000);
  EXPECT_EQ(client.Take(), "");
  CheckPasswords({&client});
  world_->Advance(200);
  EXPECT_EQ(client.Take(), "PING\r\n");
}

TEST_F(ClientLoginTest, TheWaitForACheckIsNotTheClientsTime) {
  Begin(WithUsers({Named("a", kHash)}));
  Client& client = With(ConnectAs("a", "rpass") + "PING\r\n");
  for (int second = 0; second < 600; ++second) world_->Advance(1000);
  CheckPasswords({&client});
  world_->Settle();
  EXPECT_EQ(client.Take(), "PONG\r\n");
}

TEST_F(ClientLoginTest, ACheckAfterAReloadMakesNobodyStale) {
  Options options = WithUsers({Named("a", "rpass")});
  options.ping_interval = std::chrono::milliseconds(100);
  Begin(options);
  Client& client = With(ConnectAs("a", "rpass"));
  options.access.users = {Named("a", kHash)};
  Reload(options);
  client.session.OnAccessChanged();
  for (int step = 0; step < 100; ++step) world_->Advance(100);
  EXPECT_EQ(client.Take(), "");
  EXPECT_EQ(CheckPasswords({&client}), 1U);
  world_->Advance(150);
  EXPECT_TRUE(client.Take().starts_with("PING\r\n"));
  EXPECT_FALSE(client.session.closing());
}

TEST_F(ClientLoginTest, WhoIsCrowdedOutIsNotToldOfAViolation) {
  Begin(WithUsers({Named("a", kHash)}));
  Client& client = With(ConnectAs("a", "rpass"));
  CheckPasswords({&client}, Outcome::kCrowdedOut);
  EXPECT_EQ(client.Take(), "-ERR 'Authentication Timeout'\r\n");
  EXPECT_TRUE(client.closed(CloseReason::kAuthenticationTimeout));
}

TEST_F(ClientLoginTest, ANonceIsToBeSigned) {
  const auth::Nkey seed = auth::NewSeed(auth::NkeyKind::kUser);
  const std::string key = auth::EncodePublicKey(auth::PublicKeyOf(seed));
  Options options;
  options.access.users = {
      {.name = {}, .password = {}, .nkey = key, .connection_types = {}, .permissions = {}}};
  Begin(options);
  Client client(world_->context(0), 99);
  client.session.Start(false);
  const std::string info = client.Take();
  const size_t at = info.find("\"nonce\":\"");
  ASSERT_NE(at, info.npos) << info;
  EXPECT_NE(info.find("\"auth_required\":true"), info.npos) << info;
  client.Feed(Connect("\"nkey\":\"" + key + "\",\"sig\":\"AAAA\""));
  EXPECT_EQ(client.Take(), kViolation);
  EXPECT_NE(world_->LogText().find("authentication error - Nkey \"" + key + "\""),
            std::string::npos);
}

TEST_F(ClientLoginTest, StrangersAreTheUserThatIsMeantForThem) {
  Options options =
      WithUsers({Named("anybody", kHash, {.publish = {true, {"open"}, {}}}), Named("a", "b")});
  options.access.no_auth_user = "anybody";
  Begin(options);
  const std::string denied = "-ERR 'Permissions Violation for Publish to \"x\"'\r\n";
  EXPECT_EQ(With(Connect("\"name\":\"n\"") + Pub("x", "") + "PING\r\n").Take(),
            denied + "PONG\r\n");
  Client& mute = With(Pub("x", "") + "PING\r\n");
  EXPECT_TRUE(mute.Take().starts_with(denied));
  EXPECT_EQ(With(ConnectAs("a", "b") + Pub("x", "") + "PING\r\n").Take(), "PONG\r\n");
  EXPECT_EQ(With(ConnectAs("a", "c")).Take(), kViolation);
}

TEST_F(ClientLoginTest, ASecondConnectMayBeAnotherUser) {
  Begin(WithUsers({Named("a", kHash), Named("b", "b")}));
  Client& client = With(ConnectAs("b", "b") + "SUB x 1\r\n");
  client.Feed(ConnectAs("a", "nope") + "PING\r\n");
  CheckPasswords({&client});
  world_->Settle();
  EXPECT_EQ(client.Take(), kViolation);
  // The right password of before does not count for another one of the same user.
  Client& other = With(ConnectAs("a", "rpass"));
  CheckPasswords({&other});
  other.Feed(ConnectAs("a", "nope") + "PING\r\n");
  CheckPasswords({&other});
  world_->Settle();
  EXPECT_EQ(other.Take(), kViolation);
}

TEST_F(ClientLoginTest, PermissionsHoldForEverySubject) {
  const PermissionRules rules = {.publish = {true, {"ok.>"}, {"ok.secret"}},
                                 .subscribe = {true, {"ok.*", "jobs workers"}, {"ok.no"}}};
  Begin(WithUsers({Named("u", "p", rules), Named("free", "p")}));
  Client& client = With(ConnectAs("u", "p"));
  client.Feed(Pub("ok.x", "") + Pub("bad", "") + Pub("bad", "") + Pub("ok.secret", ""));
  EXPECT_EQ(client.Take(),
            "-ERR 'Permissions Violation for Publish to \"bad\"'\r\n"
            "-ERR 'Permissions Violation for Publish to \"bad\"'\r\n"
            "-ERR 'Permissions Violation for Publish to \"ok.secret\"'\r\n");
  client.Feed(
      "SUB bad 1\r\nSUB jobs 2\r\nSUB jobs others 3\r\nSUB jobs workers 4\r\nSUB ok.> 5\r\n");
  EXPECT_EQ(client.Take(),
            "-ERR 'Permissions Violation for Subscription to \"bad\"'\r\n"
            "-ERR 'Permissions Violation for Subscription to \"jobs\"'\r\n"
            "-ERR 'Permissions Violation for Subscription to \"jobs\" using queue \"others\"'\r\n");
  // The last is wider than what is allowed: it gets what is, and no more.
  With(ConnectAs("free", "p") + Pub("ok.a", "1") + Pub("ok.no", "2") + Pub("ok.a.b", "3") +
       Pub("jobs", "4"));
  EXPECT_EQ(client.Take(), Msg("ok.a", "5", "1") + Msg("jobs", "4", "4"));
}

TEST_F(ClientLoginTest, AMemberThatMayNotHaveAMessageIsPassedOver) {
  const PermissionRules rules = {.publish = {}, .subscribe = {true, {}, {"job.secret"}}};
  Begin(WithUsers({Named("u", "p", rules), Named("free", "p")}), 2);
  Client& limited = With(ConnectAs("u", "p") + "SUB job.* q 1\r\n", 0);
  Client& free = With(ConnectAs("free", "p") + "SUB job.* q 1\r\n", 1);
  Client& publisher = With(ConnectAs("free", "p"), 0);
  for (int i = 0; i < 20; ++i) publisher.Feed(Pub("job.secret", "x"));
  world_->Settle();
  EXPECT_EQ(Count(limited.Take(), "MSG"), 0);
  EXPECT_EQ(Count(free.Take(), "MSG"), 20);
}

TEST_F(ClientLoginTest, RepliesAreAllowedAsOftenAsTheRulesSay) {
  const PermissionRules rules = {
      .publish = {}, .subscribe = {}, .replies = ReplyRules{2, std::chrono::seconds(1)}};
  Begin(WithUsers({Named("service", "p", rules), Named("free", "p")}));
  Client& service = With(ConnectAs("service", "p") + "SUB req 1\r\n");
  Client& client = With(ConnectAs("free", "p") + "SUB in 1\r\n" + Pub("req", "q", "in"));
  service.Take();
  service.Feed(Pub("in", "1") + Pub("in", "2") + Pub("in", "3"));
  EXPECT_EQ(service.Take(), "-ERR 'Permissions Violation for Publish to \"in\"'\r\n");
  EXPECT_EQ(client.Take(), Msg("in", "1", "1") + Msg("in", "1", "2"));
  client.Feed(Pub("req", "q", "in"));
  world_->Advance(1001);
  service.Take();
  service.Feed(Pub("in", "4"));
  EXPECT_EQ(service.Take(), "-ERR 'Permissions Violation for Publish to \"in\"'\r\n");
}

TEST_F(ClientLoginTest, AReloadEndsWhatIsNotAllowedAnyMore) {
  Begin(WithUsers({Named("a", "b"), Named("gone", "p"), Named("changed", "p"), Named("h", kHash)}));
  Client& a = With(ConnectAs("a", "b") + "SUB foo 1\r\nSUB bar q 2\r\nSUB ok 3\r\n");
  Client& gone = With(ConnectAs("gone", "p"));
  Client& changed = With(ConnectAs("changed", "p"));
  Client& hashed = With(ConnectAs("h", "rpass"));
  CheckPasswords({&hashed});
  Client& newcomer = world_->Accept(0);

  Reload(WithUsers({Named("a", "b", {.publish = {}, .subscribe = {true, {"ok"}, {}}}),
                    Named("changed", "q"), Named("h", kHash)}));
  for (Client* client : {&a, &gone, &changed, &hashed, &newcomer})
    client->session.OnAccessChanged();
  EXPECT_EQ(Count(a.Take(), "-ERR 'Permissions Violation for Subscription to \""), 2);
  EXPECT_EQ(a.session.subscriptions().size(), 1u);
  EXPECT_EQ(gone.Take(), "");
  EXPECT_TRUE(gone.closed(CloseReason::kClientClosed));
  EXPECT_EQ(changed.Take(), kViolation);
  EXPECT_EQ(CheckPasswords({&hashed}), 0u) << "it was right before";
  EXPECT_FALSE(hashed.session.closing() || newcomer.session.closing());
}

TEST_F(ClientLoginTest, AReloadMayAskForWhatNobodyWantedBefore) {
  Begin({});
  Client& without = With(Connect("\"name\":\"n\""));
  Client& with = With(ConnectAs("a", "b"));
  Reload(WithUsers({Named("a", "b")}));
  without.session.OnAccessChanged();
  with.session.OnAccessChanged();
  EXPECT_EQ(without.Take(), kViolation);
  EXPECT_FALSE(with.session.closing());

  Reload({});
  with.session.OnAccessChanged();
  with.Feed("PING\r\n");
  EXPECT_EQ(with.Take(), "PONG\r\n");
}

TEST_F(ClientLoginTest, ACheckUnderWayIsBegunAnewByAReload) {
  Begin(WithUsers({Named("a", kHash)}));
  Client& client = With(ConnectAs("a", "new") + "PING\r\n");
  Reload(WithUsers({Named("a", "new")}));
  client.session.OnAccessChanged();
  CheckPasswords({&client});  // with the old hash: wrong, and of no interest
  world_->Settle();
  EXPECT_EQ(client.Take(), "PONG\r\n");
}

TEST_F(ClientLoginTest, ALowerLimitClosesTheNewestOfAnAccount) {
  UserOptions user = Named("a", "b");
  user.account = "A";
  Options options = WithUsers({user});
  options.access.accounts = {{.name = "A", .max_connections = 3, .jetstream = {}}};
  Begin(options);
  const std::vector<Client*> clients = {&With(ConnectAs("a", "b")), &With(ConnectAs("a", "b")),
                                        &With(ConnectAs("a", "b"))};
  CloseSurplusClients(clients[0]->session.context(), clients[0]->session.account(),
                      SeatKind::kClient, 1);
  for (Client* client : {clients[1], clients[2]}) {
    EXPECT_EQ(client->Take(), "-ERR 'maximum account active connections exceeded'\r\n");
    EXPECT_TRUE(client->closed(CloseReason::kMaximumAccountConnectionsExceeded));
  }
  EXPECT_FALSE(clients[0]->session.closing());
}

}  // namespace
}  // namespace martlet::session
