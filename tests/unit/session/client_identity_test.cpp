#include "session/client/client_identity.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::session {
namespace {

ClientIdentity Device(ListenerId listener = ListenerId::kMqtt) {
  return {7, {"10.0.0.1", 1234}, listener};
}

TEST(ClientIdentity, TheMqttClientIdOutlivesTheLogin) {
  const std::string id(65535, 'x');
  ClientIdentity device = Device();
  device.SetMqttClient(id, 5);
  proto::ConnectInfo info;
  info.user = "alice";
  device.Learn(info, "A");
  EXPECT_EQ(device.mqtt_client(), id);
  EXPECT_EQ(device.words().user, "alice");
  device.SetMqttClient("assigned", 5);
  EXPECT_EQ(device.mqtt_client(), "assigned");
  EXPECT_EQ(device.words().label, "A/user:alice");
}

TEST(ClientIdentity, TheLogQuotesTheMqttClientId) {
  ClientIdentity device = Device(ListenerId::kWebsocket);
  device.LearnMqtt(ListenerId::kMqttWebsocket);
  device.Learn(proto::WebsocketClient());
  EXPECT_EQ(device.LogLine("hi"), "10.0.0.1:1234 - mid_ws:7 - hi");
  device.SetMqttClient("a\nb", 4);
  EXPECT_EQ(device.LogLine("hi"), R"(10.0.0.1:1234 - mid_ws:7 - "a\nb" - hi)");
  EXPECT_EQ(device.type(), "mqtt");
}

TEST(ClientIdentity, AnUpgradeKeepsTheMqttClientId) {
  ClientIdentity before = Device();
  before.SetMqttClient("sensor", 3);
  handover::Writer out;
  before.ExportTransport(out);

  ClientIdentity after = Device();
  after.Learn(ClientIdentity::Words{.label = "A/user:alice", .user = "alice"});
  handover::Failure failure;
  handover::Reader in(out.bytes(), failure);
  after.ImportTransport(in);
  EXPECT_EQ(failure.reason, "");
  EXPECT_EQ(after.mqtt_client(), "sensor");
  EXPECT_EQ(after.mqtt_version(), 3);
  EXPECT_EQ(after.words().user, "alice");
}

}  // namespace
}  // namespace martlet::session
