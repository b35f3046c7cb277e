// From an MQTT client's PUBLISH and PUBREL to subscribers and streams.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "handover/fields.h"
#include "mqtt/decode.h"
#include "mqtt/packet_reader.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/store_queue.h"

namespace martlet::session {

class MqttClient;

/// A message with QoS 2 must be published once, also if the client repeats it to another server.
/// So that of a durable session is held in a stream until its PUBREL, and is then stored under an
/// id that the stream takes only once. Without such a session there is no other connection: the
/// message goes on at once, and only its packet identifier is kept.
///
/// Thread: its shard's.
class MqttPublisher {
 public:
  explicit MqttPublisher(MqttClient& client) : mqtt_(client) {}

  /// With the packets that follow it in `reader`, as far as they differ only in their payloads.
  mqtt::Fault OnPublish(const mqtt::Packet& packet, mqtt::PacketReader& reader);
  void OnRelease(uint16_t packet_id);
  void OnAckDue(StoreQueue::Write& write);
  void OnStoreProgress();
  /// The session's record is saved, or cannot be now.
  void OnSaved();

  /// Whether it can take no packet now.
  bool is_busy() const;
  /// Whether messages name the session, for its filters with "no local".
  void set_marks_origin(bool marks) { marks_origin_ = marks; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  /// A message whose PUBREL is awaited.
  struct Held {
    uint64_t sequence = 0;  // 0: the stream has to be asked for it
    std::string headers = {};
    std::string body = {};
    bool is_repeated = false;  // and not yet in the session's record
  };

  mqtt::Fault ResolveTopic(const mqtt::Publish& publish, std::string& subject);
  bool MayPublish(std::string_view own, std::string_view subject) const;
  void Acknowledge(const mqtt::Publish& publish, mqtt::Reason reason);
  void PublishRuns(const mqtt::Packet& packet, Message first, mqtt::PacketReader& reader);
  void PublishStored(const mqtt::Publish& publish, std::string_view subject,
                     std::string_view reply);
  void Count(uint8_t qos, uint64_t messages, uint64_t bytes) const;
  std::string HeldSubject(uint16_t packet_id) const;
  void SaveRepeated(uint16_t packet_id);
  void FinishRelease(uint16_t packet_id, const Held& held);
  void OnHeldLoaded(const mqtt::ApiReply& reply);

  MqttClient& mqtt_;
  std::vector<std::string> aliases_;  // subjects
  absl::flat_hash_map<uint16_t, Held> held_;
  size_t held_bytes_ = 0;
  uint16_t releasing_ = 0;    // a PUBREL that waits for the stream
  bool awaits_save_ = false;  // of RepeatedPublishes, before the next release
  bool marks_origin_ = false;
  bool has_qos_writes_ = false;  // among those that are under way
  ApiClient::Pending load_;
};

}  // namespace martlet::session
