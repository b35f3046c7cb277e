#include "companion/compare/shown_command.h"

#include <gtest/gtest.h>

namespace martlet::compare {
namespace {

TEST(ShownCommand, HidesTheValuesOfFlagsInEachSpelling) {
  EXPECT_EQ(ShownCommand("s --user u --pass a -pass 'b c' --pass=d -auth=e --token f -p 1"),
            "s --user u --pass '***' -pass '***' '--pass=***' '-auth=***' --token '***' -p 1");
  EXPECT_EQ(ShownCommand("martlet --user token"), "martlet --user '***'");
}

TEST(ShownCommand, HidesCredentialsInUrlsWithOrWithoutAScheme) {
  EXPECT_EQ(ShownCommand("m -s u:p@w@h --routes=nats://u:p@a,nats://u:q@b 'tls://u:p w@h' -st=@h"),
            "m -s '***@h' '--routes=nats://***@b' 'tls://***@h' '-st=***@h'");
}

TEST(ShownCommand, ShowsOnlyTheVariablesThatTuneAProgram) {
  EXPECT_EQ(ShownCommand("GOMAXPROCS=2 PW='a b' env X=y s"), "GOMAXPROCS=2 'PW=***' env 'X=***' s");
}

TEST(ShownCommand, KeepsALineWithoutSecretsAsItWasTyped) {
  const char* const line = "/opt/nats@2/server  -p {port} -c \"a b\"";
  EXPECT_EQ(ShownCommand(line), line);
  EXPECT_EQ(ShownCommand("s --pass 'open"), "***");
}

TEST(ShownWords, LooksIntoTheCommandOfAServer) {
  const std::vector<std::string> shown =
      ShownWords({"-a", "s --auth t", "--b=GOGC=off s --auth t", "--run", "latency --rate 1k"});
  EXPECT_EQ(shown, (std::vector<std::string>{"-a", "s --auth '***'", "--b=GOGC=off s --auth '***'",
                                             "--run", "latency --rate 1k"}));
}

TEST(ShownText, ReplacesWholeWordsOnly) {
  EXPECT_EQ(ShownText("not expected: e --pass", {"m", "--pass", "e"}), "not expected: *** --pass");
}

}  // namespace
}  // namespace martlet::compare
