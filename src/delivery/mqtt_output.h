// The receiving half of an MQTT client.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_set.h>

#include "delivery/message.h"
#include "delivery/subscription.h"
#include "mqtt/encode.h"
#include "mqtt/packet.h"

namespace martlet::delivery {

/// The sid of an MQTT subscription, `<options>:<name>`. A delivery reads the options from there, so
/// that subscriptions of other clients need no room for them.
std::string MqttSid(const mqtt::FilterOptions& options, std::string_view name);

/// Writes PUBLISH packets to a recipient's output. What matches its subscriptions goes out at once,
/// with QoS 0. Stored messages are its session's job.
///
/// Ownership: owned by the recipient.
/// Thread:    its shard's.
class MqttOutput {
 public:
  explicit MqttOutput(Recipient& client) : recipient_(client) {}
  virtual ~MqttOutput() = default;
  MqttOutput(const MqttOutput&) = delete;
  MqttOutput& operator=(const MqttOutput&) = delete;

  /// A message or a run for one of its subscriptions.
  void Deliver(const Subscription& subscription, const Message& message);
  /// Returns false, and counts it as dropped, if the client cannot take such a packet. `memory`
  /// holds the payload; null: it cannot be kept.
  bool Write(const mqtt::Outgoing& message, base::KeptMemory* memory = nullptr);
  /// Any other packet.
  void Send(std::string_view packet);
  /// Whether Session::PrepareOutput() is to be called when all has been sent, too.
  void AwaitRoom(bool awaits);

  /// While retained messages are read, it notes the subjects on which newer ones come.
  void WatchSubjects(bool watches);
  bool HasNewerMessage(std::string_view subject) const;

  mqtt::Version version() const { return version_; }
  /// Of its client id.
  const std::string& hash() const { return hash_; }

 protected:
  mqtt::Version version_ = mqtt::Version::k311;
  uint32_t packet_bytes_max_ = UINT32_MAX;
  std::string hash_;

 private:
  void DeliverPlain(const mqtt::Outgoing& first, const Message& run);
  void PermitResponse(const mqtt::Outgoing& request);
  void DeliverMarked(mqtt::Outgoing one, const mqtt::FilterOptions& options,
                     const Message& message);
  void Count(uint8_t qos, uint32_t messages, uint64_t bytes);

  Recipient& recipient_;
  std::unique_ptr<absl::flat_hash_set<uint64_t>> newer_;  // hashes of subjects
};

}  // namespace martlet::delivery
