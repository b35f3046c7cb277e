// From an MQTT client's SUBSCRIBE and UNSUBSCRIBE to its filters.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"
#include "mqtt/decode.h"
#include "session/mqtt/retained_reader.h"
#include "session/mqtt/session_feeds.h"

namespace martlet::session {

/// Each filter is a subscription of the client, for messages with QoS 0 and those from NATS. With
/// QoS 1 or 2 it also has a consumer. A request goes through these steps, one request at a time:
///
///   save the record ──> create consumers ──> subscribe, and read retained messages ──> SUBACK
///
/// The last step has a short deadline, so that a clean session needs no JetStream for QoS 0.
///
/// The first two wait for the disk. So packets of one type that arrive in a row form one request,
/// as long as they name different filters.
///
/// Thread: its shard's.
/// Bound:  kQueuedBytesMax and one more packet wait.
class MqttSubscriber final : private SessionFeeds::Host {
 public:
  MqttSubscriber(MqttClient& client, MqttSender& sender);

  /// Subscribes to the filters of a resumed session that the user may have.
  void Restore();
  /// A SUBSCRIBE or UNSUBSCRIBE that has been decoded without a fault.
  void Queue(const mqtt::Packet& packet) { queued_.append(packet.bytes); }
  /// Whether a packet that begins with this byte may be read before the queued ones take effect.
  bool MayReadAhead(uint8_t first_byte) const;
  /// Takes packets from the queue. REQUIRES: !is_busy(), and there are some.
  void BeginRequest();
  /// The record is stored as it is, or else could not be.
  void OnSaved(mqtt::Reason reason);
  /// After the user's permissions have changed.
  void DropForbidden();

  bool is_busy() const { return request_ != nullptr; }
  std::string_view queued() const { return queued_; }
  /// The packets of the present request behind its first.
  std::string_view joined() const { return is_busy() ? request_->joined : std::string_view(); }
  /// Whether it has, or had, a filter with that option.
  bool has_no_local() const { return has_no_local_; }

  /// With the sender.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  void OnTakenOver();

 private:
  static constexpr size_t kQueuedBytesMax = size_t{16} << 10;

  struct Item {
    std::string key;
    mqtt::Reason reason = mqtt::Reason::kSuccess;  // the granted QoS
    std::optional<mqtt::FilterOptions> before = {};
    bool wants_retained = false;
  };
  struct Answer {
    uint16_t packet_id;
    size_t items;
  };
  struct Request {
    enum class Step : uint8_t { kSaving, kCreating, kReading };
    mqtt::PacketType answer;
    Step step = Step::kSaving;
    std::vector<Answer> answers = {};  // one for each packet
    std::string joined = {};
    std::vector<Item> items = {};
    size_t ready = 0;           // so many of the first items wait for no consumer
    bool has_measured = false;  // the size of the record
  };

  mqtt::SessionRecord& record() const;
  bool MaySubscribe(std::string_view key) const;
  mqtt::Reason Admit(const std::string& key, uint8_t qos);
  bool FitsInRecord(std::string_view key, uint8_t qos);
  bool TakeQueued();
  bool AddItems(const mqtt::Subscribe& packet);
  bool Subscribe(const mqtt::Subscribe::Entry& entry, Item& item);
  bool SetFilter(const std::string& key, std::optional<mqtt::FilterOptions> options);
  void Listen(const std::string& key, const mqtt::FilterOptions& options, bool listens);
  /// With the filter as it is now in `before`.
  Item ItemFor(const std::string& key) const;
  void ApplyToIndex(const Item& item);
  void Revert(Item& item, mqtt::Reason reason);
  void Continue();
  void Finish();
  void ExportItems(size_t first, size_t count, handover::Writer& out) const;
  void ImportItems(uint16_t packet_id, handover::Reader& in);

  void OnFeedsProgress() override { Continue(); }
  void OnFeedFailed(const std::string& key, const mqtt::ApiReply& reply) override;
  void OnFeedDrained(const std::string& key) override;

  MqttClient& mqtt_;
  MqttSender& sender_;
  SessionFeeds feeds_;
  RetainedReader retained_;
  std::string queued_;
  std::unique_ptr<Request> request_;
  bool has_no_local_ = false;
  size_t record_bytes_ = 0;  // an upper bound; 0: it is not known
  base::Timer timer_ = base::Timer::Bind<&MqttSubscriber::Finish>(this);
};

}  // namespace martlet::session
