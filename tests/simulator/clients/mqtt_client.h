// A device with MQTT 3.1.1 or 5, and a persistent session.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "clients/connection.h"

namespace martlet::simulator {

inline constexpr const char* kWillTopic = "wills";

/// After a failure it resumes on any server, and repeats what the standard asks for. While the
/// world is calm, the run fails if a packet gets no answer or the connection closes.
class MqttClient {
 public:
  using Handler = std::function<void(const std::string& payload)>;

  MqttClient(World& world, Chance& chance, const std::string& id, Handler handler = {},
             std::string will = {});

  const Connection& connection() const { return connection_; }
  std::string Label() const { return connection_.Label(); }
  /// Without a DISCONNECT.
  void Reconnect();
  void Disconnect();
  /// These two return when the server has confirmed.
  void Subscribe(const std::string& filter, unsigned qos);
  void Publish(const std::string& topic, const std::string& payload, unsigned qos,
               bool retains = false);
  void Idle(Time time);

 private:
  std::string NextPacketId();
  /// Empty ones, if its version has any.
  std::string Properties() const { return is_version_5_ ? std::string(1, '\0') : ""; }
  bool IsAccepted() const;
  void Send(unsigned header, const std::string& body);
  bool ReadPacket();
  void OnPublish(unsigned qos, const std::string& body);
  /// For a packet of that type whose body begins so.
  bool Await(unsigned type, const std::string& prefix, Time time);
  bool Ask(unsigned header, const std::string& body, unsigned answer, const std::string& prefix);

  World& world_;
  Chance chance_;
  const bool is_version_5_ = chance_.OneIn(2);
  const std::string id_;
  const Handler handler_;
  const std::string will_;  // its payload
  Connection connection_;
  std::set<std::string> unreleased_;  // packet identifiers
  unsigned last_type_ = 0;
  std::string last_body_;
  uint16_t packets_ = 0;
  Time asked_at_ = 0;
  Time connected_at_ = 0;
  bool has_subscribed_ = false;
};

}  // namespace martlet::simulator
