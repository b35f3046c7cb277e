// Files and flags are in tests/integration/settings/test_empty_values.py.
#include "config/empty_values.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "config/config.h"
#include "config/given.h"

namespace martlet::config {
namespace {

TEST(EmptyValues, AProgramCannotGiveBlanksAsASecret) {
  Config config;
  Options& options = config.options;
  UserOptions& user = options.access.users.emplace_back();
  UserOptions& link = options.leafnodes.users.emplace_back();
  EXPECT_EQ(CheckEmptyOptions(options), "");
  for (std::string* secret :
       {&options.access.user, &options.access.password, &options.access.token, &user.name,
        &user.password, &link.password, &options.websocket.token, &options.mqtt.password,
        &options.cluster.password, &options.gateway.alternate_password, &options.jetstream.key}) {
    *secret = " \n";
    EXPECT_NE(FinishGiven(config).find("only blanks"), std::string::npos);
    *secret = " x ";
    EXPECT_EQ(CheckEmptyOptions(options), "");
  }
}

TEST(EmptyValues, ALoginInAUrlHasNoEmptyPart) {
  Options options;
  for (const char* url : {"nats://u:@h:1", "nats://:p@h", "nats://@h", "nats://:@h", "u:@h:1",
                          "nats://u:%20@h", " nats://u:@[::1]:1"}) {
    options.cluster.routes = {"nats://h", url};
    EXPECT_NE(CheckEmptyOptions(options), "") << url;
  }
  for (const char* url : {"nats://h:1", "nats://u:p@h", "nats://token@h", "ws://h/u:@x", "u:p@h:1",
                          "nats://u:p:@h", "nats://u:@@h"}) {
    options.cluster.routes = {url};
    EXPECT_EQ(CheckEmptyOptions(options), "") << url;
  }
}

}  // namespace
}  // namespace martlet::config
