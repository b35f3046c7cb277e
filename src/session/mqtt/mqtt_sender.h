// Sends stored and retained messages to an MQTT client, and follows their acks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include "handover/fields.h"
#include "mqtt/decode.h"
#include "mqtt/stream_api.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/id_reservations.h"

namespace martlet::session {

class ConsumerFeed;
class MqttClient;

/// Messages wait in order until the client's window and its socket have room. Those that were sent
/// keep no payload: their consumer repeats them.
///
/// For QoS 2 to a durable session, a PUBREC is stored as a *release* before the PUBREL is sent. Any
/// server that finds the release sends the PUBREL in place of the message. It is deleted, and its
/// packet identifier is free again, when the client has completed and no reset of the consumer can
/// bring the message back.
///
///   kSent ──PUBREC──> kStoring ──stored──> kReleased ──PUBCOMP──> kCompleted ──> gone
///
/// Thread: its shard's.
/// Bound:  WaitingBytesMax(); a feed whose message is refused has it repeated later.
class MqttSender {
 public:
  /// A message of a consumer, or a retained one.
  struct Offer {
    ConsumerFeed* feed = nullptr;  // null: it is retained
    uint64_t sequence = 0;
    uint64_t delivery = 0;
    mqtt::FilterOptions options = {};  // of the filter
    bool dup = false;
    std::string_view subject;
    std::string_view headers;
    std::string_view body;
  };

  explicit MqttSender(MqttClient& client) : mqtt_(client) {}

  /// Returns false if there is no room. What the client must not get is acknowledged unsent.
  bool Take(const Offer& offer);
  /// For a message that its consumer has delivered again. Returns false if it is not here.
  bool Repeat(const Offer& offer, bool is_overdue);
  mqtt::Fault OnAck(const mqtt::Ack& ack);
  /// A delivery of the session's consumer of releases. `find` gives the feed of a consumer's name.
  void OnRelease(ConsumerFeed& releases, const mqtt::DeliveryInfo& at, std::string_view headers,
                 bool is_new, absl::FunctionRef<ConsumerFeed*(std::string_view)> find);
  /// A feed has got further with its acks.
  void OnSettled(const ConsumerFeed& feed);
  /// Those that are no longer needed.
  void DeleteReleases();
  /// With QoS 0, past the queue.
  void SendLiveCopy(const Offer& offer);
  /// Nothing is sent until OnRepeated(), and then first what earlier connections have sent.
  void AwaitRepeats();
  void OnRepeated();

  /// Sends what has room now.
  void Flush();
  /// Nothing is sent while it holds.
  void Hold(bool holds);
  /// Messages that it could send at once.
  size_t room() const;
  bool is_backed_up() const { return waiting_bytes_ >= kBackedUpBytes; }
  bool has_retained() const { return waiting_retained_ > 0; }
  size_t WaitingBytesMax() const;
  /// Is called after messages have left the queue or the window, if somebody has asked since.
  void set_on_room(std::function<void()> on_room) { on_room_ = std::move(on_room); }
  void AwaitRoom() { awaits_room_ = true; }
  /// The feed ends. Members of a shared subscription give back what they have not finished.
  void Forget(ConsumerFeed& feed);
  /// The sequences of its messages that wait, or that the client has not acknowledged.
  std::vector<uint64_t> Unreceived(const ConsumerFeed& feed) const;
  /// Acknowledges its waiting messages behind this one, unsent.
  void DropAfter(ConsumerFeed& feed, uint64_t sequence);

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, absl::FunctionRef<ConsumerFeed*(std::string_view)> find);
  void OnTakenOver();

 private:
  static constexpr size_t kBackedUpBytes = size_t{256} << 10;

  enum class Stage : uint8_t { kSent, kStoring, kReleased, kCompleted };
  struct InFlight {
    ConsumerFeed* feed = nullptr;
    uint64_t sequence = 0;
    uint64_t delivery = 0;
    uint8_t qos = 2;
    Stage stage = Stage::kSent;
    bool has_release = false;
    uint8_t ticks = 0;                 // of the timer, since its PUBREL
    ConsumerFeed* releases = nullptr;  // once that has delivered its release
    uint64_t release_sequence = 0;
    uint64_t release_delivery = 0;
  };
  struct Waiting {
    Offer offer;  // its views are of `bytes`
    std::string bytes;
  };
  using Key = std::pair<const ConsumerFeed*, uint64_t>;

  bool IsForClient(const Offer& offer) const;
  bool TrySend(const Offer& offer);
  uint16_t ChoosePacketId(const Offer& offer, uint8_t qos);
  uint16_t ChooseStableId(const Offer& offer);
  IdReservations& reservations();
  void Reserve(const Offer& offer);
  void OnStalled();
  void ForgetReleases();
  bool Write(const Offer& offer, uint8_t qos, uint16_t packet_id, bool is_stored = true);
  void Enqueue(const Offer& offer);
  std::list<Waiting>::iterator Dequeue(std::list<Waiting>::iterator waiting);
  void StoreRelease(uint16_t packet_id);
  void PostponeReleases();
  void RetryReleases();
  void SendStoredReleases();
  void SendRelease(uint16_t packet_id, InFlight& message);
  void Erase(uint16_t packet_id);
  void ArmTimer();
  void OnTimer();

  MqttClient& mqtt_;
  absl::flat_hash_map<uint16_t, InFlight> in_flight_;
  absl::flat_hash_map<Key, uint16_t> packet_ids_;  // 0: it waits
  std::list<Waiting> waiting_;
  ApiOrder release_order_;  // in which the next connection sends their PUBRELs
  std::map<uint16_t, ApiClient::Pending> release_calls_;
  std::vector<uint16_t> storing_;    // in the order of their PUBRECs
  std::vector<uint16_t> completed_;  // whose releases cannot be deleted yet
  size_t waiting_bytes_ = 0;
  size_t waiting_retained_ = 0;
  size_t unfinished_ = 0;  // of those in flight, as the client counts them
  uint16_t last_packet_id_ = 0;
  bool is_held_ = false;
  bool is_stalled_ = false;  // a message waits for an identifier, and none becomes free
  bool awaits_room_ = false;
  std::function<void()> on_room_;
  std::unique_ptr<IdReservations> reservations_;  // few sessions need them
  base::Timer repeats_timer_ = base::Timer::Bind<&MqttSender::OnRepeated>(this);
  base::Timer retry_timer_ = base::Timer::Bind<&MqttSender::RetryReleases>(this);
  base::Timer stall_timer_ = base::Timer::Bind<&MqttSender::OnStalled>(this);
  base::Timer timer_ = base::Timer::Bind<&MqttSender::OnTimer>(this);
};

void ExportOptions(const mqtt::FilterOptions& options, handover::Writer& out);
mqtt::FilterOptions ImportOptions(handover::Reader& in);

}  // namespace martlet::session
