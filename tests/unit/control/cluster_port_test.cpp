// The cluster's port: who may come, who is tried, and for how long.
#include <cerrno>
#include <chrono>
#include <csignal>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "controlled_server.h"

namespace martlet::control {
namespace {

using io::FakePeer;
using shard::Count;
using std::chrono::seconds;

Options WithCluster() {
  Options options;
  options.debug = true;
  options.cluster.port = -1;
  return options;
}

TEST(ClusterPort, AcceptsAgainAfterTenMillisecondsAndTwiceAsLongEachTime) {
  ControlledServer server(1, WithCluster());
  FakePeer& other = server.kernel.Connect(server.cluster_fd);
  server.kernel.FailAccepts(EMFILE, 4);
  server.kernel.Advance(10 + 20 + 40 + 79);
  EXPECT_EQ(other.Take(), "");
  server.kernel.Advance(1);
  EXPECT_TRUE(other.Take().starts_with("INFO "));
  EXPECT_EQ(Count(server.LogText(), "Temporary Route Accept Error"), 4);
}

TEST(ClusterPort, StrangersHaveTwoSecondsToSayWhoTheyAre) {
  Options options = WithCluster();
  options.cluster.user = "route";
  options.cluster.password = "secret";
  ControlledServer server(2, options);
  std::vector<FakePeer*> strangers;
  for (int i = 0; i < 20; ++i) strangers.push_back(&server.kernel.Connect(server.cluster_fd));
  server.kernel.Advance(1999);
  for (FakePeer* stranger : strangers) {
    EXPECT_TRUE(stranger->Take().starts_with("INFO "));
    stranger->Send("C");
  }
  server.kernel.Advance(1);
  for (FakePeer* stranger : strangers) {
    EXPECT_EQ(stranger->Take(), "-ERR 'Authentication Timeout'\r\n");
    EXPECT_TRUE(stranger->sees_end());
  }
}

TEST(ClusterPort, GivesUpAnAttemptToConnectAfterASecond) {
  Options options = WithCluster();
  options.cluster.routes = {"nats-route://192.0.2.1:6222"};
  ControlledServer server(1, options);
  EXPECT_EQ(server.kernel.loop(server.control).connects(), 1u);
  server.kernel.Advance(999);
  EXPECT_EQ(Count(server.LogText(), "i/o timeout"), 0);
  server.kernel.Advance(1);
  EXPECT_EQ(Count(server.LogText(), "dial tcp 192.0.2.1:6222: i/o timeout"), 1);
}

TEST(ClusterPort, LetsClientsInWhenTheMeshHasHadItsTime) {
  Options options = WithCluster();
  options.cluster.routes = {"nats-route://192.0.2.1:6222"};
  options.cluster.accept_after_mesh = seconds(5);
  ControlledServer server(1, options);
  FakePeer& client = server.kernel.Connect(server.listen_fd);
  server.kernel.Advance(4999);
  EXPECT_EQ(client.Take(), "");
  EXPECT_EQ(Count(server.LogText(), "Server is ready"), 0);
  server.kernel.Advance(1);
  EXPECT_TRUE(client.Take().starts_with("INFO "));
  EXPECT_EQ(Count(server.LogText(), "Server is ready"), 1);
}

TEST(ClusterPort, StillRefusesRoutesAfterAPauseOfTheMachine) {
  Options options = WithCluster();
  options.cluster.routes = {"nats-route://192.0.2.1:6222"};
  ControlledServer server(1, options);
  FakePeer& member = server.kernel.Connect(server.cluster_fd);
  server.kernel.Settle();
  server.Configure("debug: true\ncluster { port: -1 }");
  server.Signal(SIGHUP);
  server.kernel.Settle();
  ASSERT_TRUE(member.Take().starts_with("INFO ") && member.sees_end()) << server.LogText();
  server.kernel.FailAccepts(EINVAL, 1);  // as shutdown() does it
  FakePeer& again = server.kernel.Connect(server.cluster_fd);
  server.kernel.Settle();

  server.kernel.Hold(server.control, true);
  server.kernel.Advance(600);
  server.kernel.Hold(server.control, false);
  server.kernel.Advance(300);
  EXPECT_EQ(again.Take(), "");
  server.kernel.Advance(100);
  EXPECT_TRUE(again.Take().starts_with("INFO "));
}

TEST(ClusterPort, EndsWhileItStillDials) {
  Options options = WithCluster();
  options.cluster.routes = {"nats-route://192.0.2.1:6222"};
  ControlledServer server(1, options);
  server.Signal(SIGTERM);
  server.kernel.Settle();
  EXPECT_TRUE(server.ended());
}

}  // namespace
}  // namespace martlet::control
