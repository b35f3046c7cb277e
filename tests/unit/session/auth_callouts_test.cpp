#include "session/login/auth_callouts.h"

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::session {
namespace {

/// A server whose callout service never answers.
class AuthCalloutsTest : public testing::Test {
 protected:
  AuthCalloutsTest() {
    ShardContext& context = world_.context(0);
    context.callouts = &callouts_;
    context.identity = &identity_;
    auto global = std::make_shared<accounts::Version>();
    global->definition = std::make_shared<accounts::Definition>(
        accounts::Definition{.options = {.name = std::string(kGlobalAccountName)}});
    context.versions.Apply({subject::kGlobalAccount, global});
  }

  static Options CalloutOptions() {
    Options options;
    options.access.auth_callout = {.auth_users = {"service"}};
    return options;
  }
  Client& Waiting() {
    Client& client = world_.Accept(0);
    client.Feed("CONNECT {}\r\nPING\r\n");
    DoServiceWork(world_.context(0));
    return client;
  }

  const auth::ServerIdentity identity_ = auth::NewServerIdentity();
  World world_{1, CalloutOptions()};
  AuthCallouts callouts_{world_.context(0)};
};

TEST_F(AuthCalloutsTest, PendingRequestsAreBoundedAndEndWithTheirClients) {
  for (uint64_t id = 1; id < AuthCallouts::kWaitingMax; ++id) {
    callouts_.Ask(subject::kGlobalAccount, 1'000'000 + id, {}, {});
  }
  Client& last = Waiting();
  EXPECT_EQ(last.Take(), "");
  EXPECT_EQ(Waiting().Take(), "-ERR 'Authorization Violation'\r\n");
  EXPECT_NE(world_.LogText().find("Too many pending auth callout requests"), std::string::npos);
  last.session.Close(CloseReason::kClientClosed);
  world_.Settle();
  EXPECT_FALSE(callouts_.IsFull(subject::kGlobalAccount));
}

TEST_F(AuthCalloutsTest, AClientWaitsForTheWholeTimeoutAndNothingElseIsAnswered) {
  Client& client = Waiting();
  world_.Advance(1900);
  EXPECT_EQ(client.Take(), "");
  world_.Advance(200);
  EXPECT_EQ(client.Take(), "-ERR 'Authorization Violation'\r\n");
}

TEST_F(AuthCalloutsTest, AClientCannotSkipTheConnect) {
  Client& client = world_.Accept(0);
  client.Feed("SUB > 1\r\n");
  EXPECT_TRUE(client.closed(CloseReason::kAuthenticationFailure));
}

}  // namespace
}  // namespace martlet::session
