// The tables of keys as one list.
#include "config/config.h"
#include "config/keys.h"

namespace martlet::config {

std::vector<KeyInfo> AllKeys() {
  std::vector<KeyInfo> out;
  AppendKeys("", ServerKeys(), out);
  AppendKeys("authorization", AuthorizationKeys(), out);
  AppendKeys("users", UserKeys(), out);
  AppendKeys("permissions", PermissionKeys(), out);
  AppendKeys("tls", TlsKeys(), out);
  AppendKeys("cluster", ClusterKeys(), out);
  AppendGatewayKeys(out);
  AppendLeafKeys(out);
  AppendKeys("websocket", WebsocketKeys(), out);
  AppendKeys("mqtt", MqttKeys(), out);
  AppendKeys("unix_socket", UnixSocketKeys(), out);
  AppendJetStreamKeys(out);
  AppendAccountKeys(out);
  return out;
}

}  // namespace martlet::config
