#include "session/listener_table.h"

#include <gtest/gtest.h>

namespace martlet::session {
namespace {

// As after a reload, where the INFO comes from a client port that had TLS.
ListenerTerms SocketTerms(const Options& options) {
  proto::ServerInfo info;
  info.tls_required = true;
  return TermsOf(ListenerId::kUnixSocket, options, info, {}, {});
}

TEST(ListenerTable, TheUnixSocketHasTlsOnlyWhereCertificatesDecideAccess) {
  Options encrypting;
  encrypting.tls.enabled = true;
  encrypting.tls.verify_optional = true;
  encrypting.access.certificate_types = {"WEBSOCKET"};
  EXPECT_FALSE(SocketTerms(encrypting).info.tls_required);

  Options verifying = encrypting;
  verifying.tls.verify = true;
  Options pinning = encrypting;
  pinning.tls.pinned_certs = {"00"};
  Options mapping = encrypting;
  mapping.access.certificate_types = {"STANDARD"};
  for (const Options& options : {verifying, pinning, mapping}) {
    EXPECT_TRUE(SocketTerms(options).info.tls_required);
  }
}

TEST(ListenerTable, OnlyTheClientPortTakesTheHeaderOfALoadBalancer) {
  Options options;
  options.proxy_protocol = true;
  options.tls.enabled = options.tls.verify = true;
  for (const ListenerRow& row : ListenerTable()) {
    EXPECT_EQ(TermsOf(row.id, options, {}, {}, {}).proxy_protocol, row.id == ListenerId::kClients);
  }
}

TEST(ListenerTable, MqttOverWebsocketNeedsBothPorts) {
  for (const int mqtt : {0, -1}) {
    for (const int websocket : {0, -1}) {
      Options options;
      options.mqtt.port = mqtt;
      options.websocket.port = websocket;
      EXPECT_EQ(IsServed(ListenerId::kMqtt, options), mqtt != 0);
      EXPECT_EQ(IsServed(ListenerId::kMqttWebsocket, options), mqtt != 0 && websocket != 0);
    }
  }
}

TEST(ListenerTable, MqttOverWebsocketHasTheLoginOfTheMqttPort) {
  Options options;
  options.websocket.token = "of browsers";
  options.mqtt.user = "device";
  options.access.certificate_types = {"MQTT"};
  const AccessOptions access = TermsOf(ListenerId::kMqttWebsocket, options, {}, {}, {}).access;
  EXPECT_EQ(access.user + access.token, "device");
  EXPECT_EQ(access.certificate_types.back(), "MQTT_WS");
}

}  // namespace
}  // namespace martlet::session
