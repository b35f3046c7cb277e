// The members of MqttSender for QoS 2 to a durable session: packet identifiers and releases.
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

using mqtt::PacketType;

IdReservations& MqttSender::reservations() {
  if (reservations_ == nullptr)
    reservations_ = std::make_unique<IdReservations>(mqtt_, [this] { Flush(); });
  return *reservations_;
}

void MqttSender::Reserve(const Offer& offer) {
  reservations().Reserve(*offer.feed, offer.sequence,
                         [this](uint16_t packet_id) { return in_flight_.contains(packet_id); });
}

// Returns 0 if the message has to wait. While the client frees identifiers, that is cheaper than a
// reservation.
uint16_t MqttSender::ChooseStableId(const Offer& offer) {
  constexpr uint64_t kStallMs = 100;
  const ConsumerFeed& feed = *offer.feed;
  if (reservations_ != nullptr) {
    if (const std::optional<uint16_t> reserved = reservations_->Find(feed, offer.sequence))
      return in_flight_.contains(*reserved) ? uint16_t{0} : *reserved;
  }
  const uint16_t computed = mqtt::PacketIdOf(2, feed.id_range(), offer.sequence);
  if (!feed.reserves_ids() && !in_flight_.contains(computed)) return computed;
  if (feed.reserves_ids() || is_stalled_) {
    Reserve(offer);
  } else if (!stall_timer_.armed()) {
    mqtt_.session().account().context().timers.Arm(stall_timer_, kStallMs);
  }
  return 0;
}

void MqttSender::OnStalled() {
  // Otherwise it may be the store that is slow.
  is_stalled_ = release_calls_.empty();
  Flush();
}

void MqttSender::StoreRelease(uint16_t packet_id) {
  ApiClient::Pending& call = release_calls_[packet_id];
  if (retry_timer_.armed()) return;
  const InFlight& message = in_flight_.find(packet_id)->second;
  std::string headers = std::string(mqtt::kHeadersBegin) + "\r\n";
  mqtt::AddHeader("Nmqtt-PubRel", std::to_string(packet_id), headers);
  mqtt::AddHeader(kSessionHeader, mqtt_.session().account().SessionSubject(mqtt_.hash()), headers);
  if (message.feed != nullptr) {
    mqtt::AddHeader(kSequenceHeader, message.feed->name() + "." + std::to_string(message.sequence),
                    headers);
  }
  const auto on_reply = [this, packet_id](const mqtt::ApiReply& reply) {
    // A disk that fails cannot store the ack either.
    if (reply.is_temporary || reply.is_disk_error()) return PostponeReleases();
    InFlight& stored = in_flight_.find(packet_id)->second;
    // Only acks can empty a full store, so the exchange goes on without a release.
    if (!reply.ok()) {
      mqtt_.session().account().LogRarely(
          "Unable to store a PUBREL, so a reconnect may repeat a "
          "message with QoS 2: " +
          reply.description);
    }
    stored.has_release |= reply.ok();
    release_calls_.erase(packet_id);
    SendStoredReleases();
  };
  mqtt_.session().account().api().Send(call,
                                       {.subject = std::string(mqtt::kReleasePrefix) + mqtt_.hash(),
                                        .headers = std::move(headers),
                                        .order = &release_order_},
                                       on_reply);
}

// All begin again together, or later ones would pass the one that has failed.
void MqttSender::PostponeReleases() {
  for (const uint16_t packet_id : storing_) {
    if (release_calls_.contains(packet_id)) release_calls_[packet_id].reset();
  }
  mqtt_.session().account().context().timers.Arm(retry_timer_, mqtt_limits::kRetryMs);
}

void MqttSender::RetryReleases() {
  for (const uint16_t packet_id : storing_) {
    if (release_calls_.contains(packet_id)) StoreRelease(packet_id);
  }
}

// Many clients pass a message on at its PUBREL, so none may pass one whose release is sent again.
void MqttSender::SendStoredReleases() {
  auto next = storing_.begin();
  for (; next != storing_.end() && !release_calls_.contains(*next); ++next)
    SendRelease(*next, in_flight_.find(*next)->second);
  storing_.erase(storing_.begin(), next);
}

void MqttSender::SendRelease(uint16_t packet_id, InFlight& message) {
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
  const std::string_view named = mqtt::LastHeader(headers, kSequenceHeader);
  const size_t dot = std::min(named.find('.'), named.size());
  ConsumerFeed* const feed = find(named.substr(0, dot));
  const uint64_t sequence =
      mqtt::ParseCount(named.substr(std::min(dot + 1, named.size()))).value_or(0);
  if (const auto reserved = mqtt::ParseCount(mqtt::LastHeader(headers, kReservedHeader))) {
    if (feed == nullptr) return releases.Ack(at.sequence, at.delivery);
    return reservations().OnDelivery(releases, at, *feed, sequence,
                                     static_cast<uint16_t>(*reserved));
  }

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
  if (message->stage == Stage::kSent) SendRelease(packet_id, *message);
  if (message->stage == Stage::kStoring) {
    release_calls_.erase(packet_id);
    SendStoredReleases();
  }
  DeleteReleases();
}

// They went with their consumer.
void MqttSender::ForgetReleases() {
  completed_.clear();
  std::vector<uint16_t> completed;
  for (auto& [packet_id, message] : in_flight_) {
    message.has_release = false;
    message.releases = nullptr;
    message.release_sequence = 0;
    if (message.stage == Stage::kCompleted) completed.push_back(packet_id);
  }
  for (const uint16_t packet_id : completed) Erase(packet_id);
}

void MqttSender::OnSettled(const ConsumerFeed& feed) {
  DeleteReleases();
  if (reservations_ != nullptr && reservations_->DeleteUpTo(feed, feed.settled_sequence())) Flush();
}

void MqttSender::DeleteReleases() {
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
      DeleteReleases();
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
