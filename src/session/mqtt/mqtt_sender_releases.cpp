// The members of MqttSender that store, find and delete the releases of QoS 2.
#include <algorithm>
#include <utility>

#include "mqtt/headers.h"
#include "session/mqtt/consumer_feed.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/mqtt_session.h"

namespace martlet::session {
namespace {

constexpr std::string_view kReleasedMessageHeader = "Nmqtt-Seq";  // {consumer}.{sequence}

// Both sides of a leaf link store a release, and each may have a session with this client id.
constexpr std::string_view kSessionHeader = "Nmqtt-Session";

}  // namespace

using mqtt::PacketType;

void MqttSender::StoreRelease(uint16_t packet_id, uint64_t delay_ms) {
  const InFlight& message = in_flight_.find(packet_id)->second;
  std::string headers = std::string(mqtt::kHeadersBegin) + "\r\n";
  mqtt::AddHeader("Nmqtt-PubRel", std::to_string(packet_id), headers);
  mqtt::AddHeader(kSessionHeader, mqtt_.session().account().SessionSubject(mqtt_.hash()), headers);
  if (message.feed != nullptr) {
    mqtt::AddHeader(kReleasedMessageHeader,
                    message.feed->name() + "." + std::to_string(message.sequence), headers);
  }
  const auto on_reply = [this, packet_id](const mqtt::ApiReply& reply) {
    if (reply.is_temporary) return StoreRelease(packet_id, mqtt_limits::kRetryMs);
    InFlight& stored = in_flight_.find(packet_id)->second;
    // Only acks can empty a full store, so the exchange goes on without a release.
    if (!reply.ok()) {
      mqtt_.session().account().LogRarely(
          "Unable to store a PUBREL, so a reconnect may repeat a "
          "message with QoS 2: " +
          reply.description);
    }
    stored.has_release = reply.ok();
    SendRelease(packet_id, stored);
  };
  mqtt_.session().account().api().Send(release_calls_[packet_id],
                                       {.subject = std::string(mqtt::kReleasePrefix) + mqtt_.hash(),
                                        .headers = std::move(headers),
                                        .delay_ms = delay_ms},
                                       on_reply);
}

void MqttSender::SendRelease(uint16_t packet_id, InFlight& message) {
  release_calls_.erase(packet_id);
  message.stage = Stage::kReleased;
  mqtt_.SendAck({PacketType::kPubrel, packet_id});
  if (message.feed != nullptr) message.feed->Ack(message.sequence, message.delivery);
}

void MqttSender::OnRelease(ConsumerFeed& releases, const mqtt::DeliveryInfo& at,
                           std::string_view headers, bool is_new,
                           absl::FunctionRef<ConsumerFeed*(std::string_view)> find) {
  const std::string_view session = mqtt::LastHeader(headers, kSessionHeader);
  if (!session.empty() && session != mqtt_.session().account().SessionSubject(mqtt_.hash()))
    return releases.Ack(at.sequence, at.delivery);
  const auto packet_id = static_cast<uint16_t>(
      mqtt::ParseCount(mqtt::LastHeader(headers, "Nmqtt-PubRel")).value_or(0));
  const std::string_view named = mqtt::LastHeader(headers, kReleasedMessageHeader);
  const size_t dot = std::min(named.find('.'), named.size());
  ConsumerFeed* const feed = find(named.substr(0, dot));
  const uint64_t sequence =
      mqtt::ParseCount(named.substr(std::min(dot + 1, named.size()))).value_or(0);

  auto found = in_flight_.find(packet_id);
  if (found == in_flight_.end() && is_new && packet_id != 0) {
    // Of an earlier connection.
    found = in_flight_
                .emplace(packet_id,
                         InFlight{.feed = feed, .sequence = sequence, .stage = Stage::kReleased})
                .first;
    ++unfinished_;
    if (feed != nullptr) {
      for (auto one = waiting_.begin(); one != waiting_.end();) {
        const bool is_it = one->offer.feed == feed && one->offer.sequence == sequence;
        if (is_it) feed->Ack(sequence, one->offer.delivery);
        one = is_it ? Dequeue(one) : std::next(one);
      }
      packet_ids_[{feed, sequence}] = packet_id;
    }
    mqtt_.SendAck({PacketType::kPubrel, packet_id});
  }
  InFlight* const message = found == in_flight_.end() ? nullptr : &found->second;
  if (message != nullptr && message->release_sequence == at.sequence) {
    if (message->stage == Stage::kReleased && at.count > 1 && mqtt_.version() != mqtt::Version::k5)
      mqtt_.SendAck({PacketType::kPubrel, packet_id});
    return;
  }
  // Stored twice, or its deletion is repeated.
  if (message == nullptr || message->qos != 2 || message->releases != nullptr ||
      (sequence != 0 && message->sequence != sequence)) {
    return releases.Ack(at.sequence, at.delivery);
  }
  message->has_release = true;
  message->releases = &releases;
  message->release_sequence = at.sequence;
  message->release_delivery = at.delivery;
  if (message->stage < Stage::kReleased) SendRelease(packet_id, *message);
  OnSettled();
}

void MqttSender::OnSettled() {
  std::erase_if(completed_, [this](uint16_t packet_id) {
    const InFlight& message = in_flight_.find(packet_id)->second;
    if (message.releases == nullptr ||
        (message.feed != nullptr && !message.feed->IsSettled(message.sequence))) {
      return false;
    }
    const auto on_reply = [this, packet_id](const mqtt::ApiReply& reply) {
      if (reply.ok()) {
        Erase(packet_id);
        return Flush();
      }
      completed_.push_back(packet_id);
      OnSettled();
    };
    mqtt_.session().account().api().Send(release_calls_[packet_id],
                                         {.subject = message.releases->AckSubject(
                                              message.release_sequence, message.release_delivery),
                                          .repairs = false},
                                         on_reply);
    return true;
  });
}

}  // namespace martlet::session
