#include "session/mqtt/id_reservations.h"

#include "mqtt/headers.h"
#include "session/mqtt/consumer_feed.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_session.h"

namespace martlet::session {

std::optional<uint16_t> IdReservations::Find(const ConsumerFeed& feed, uint64_t sequence) const {
  const auto found = reserved_.find({&feed, sequence});
  if (found == reserved_.end()) return std::nullopt;
  return found->second.is_stored ? found->second.packet_id : uint16_t{0};
}

void IdReservations::SetId(Reservation& reservation, uint16_t packet_id) {
  if (reservation.packet_id >= mqtt::kFirstSpareId)
    used_[reservation.packet_id - mqtt::kFirstSpareId] = false;
  if (packet_id >= mqtt::kFirstSpareId) used_[packet_id - mqtt::kFirstSpareId] = true;
  reservation.packet_id = packet_id;
}

void IdReservations::Reserve(const ConsumerFeed& feed, uint64_t sequence,
                             absl::FunctionRef<bool(uint16_t)> is_in_flight) {
  // The consumer of releases that nats-server makes delivers only 1,024 at once.
  constexpr unsigned kWithSmallWindow = 250;
  const std::optional<mqtt::StoredConsumer>& releases = mqtt_.session().record().releases;
  const Key key(&feed, sequence);
  if (!releases || reserved_.contains(key) ||
      size() >= (releases->name.ends_with(mqtt_.hash()) ? kWithSmallWindow : mqtt::kSpareIds))
    return;
  for (unsigned tries = 0; tries < mqtt::kSpareIds; ++tries) {
    next_ = (next_ + 1) % mqtt::kSpareIds;
    const auto packet_id = static_cast<uint16_t>(mqtt::kFirstSpareId + next_);
    if (used_[next_] || is_in_flight(packet_id)) continue;
    SetId(reserved_[key], packet_id);
    return Store(key);
  }
}

void IdReservations::Store(const Key& key, uint64_t delay_ms) {
  MqttAccount& account = mqtt_.session().account();
  Reservation& reservation = reserved_[key];
  std::string headers = std::string(mqtt::kHeadersBegin) + "\r\n";
  mqtt::AddHeader(kReservedHeader, std::to_string(reservation.packet_id), headers);
  mqtt::AddHeader(kSessionHeader, account.SessionSubject(mqtt_.hash()), headers);
  mqtt::AddHeader(kSequenceHeader, key.first->name() + "." + std::to_string(key.second), headers);
  const auto on_reply = [this, key, &reservation](const mqtt::ApiReply& reply) {
    if (reply.is_temporary || reply.is_disk_error()) return Store(key, mqtt_limits::kRetryMs);
    // Only acks can empty a full store, so the message waits for its computed identifier.
    if (!reply.ok()) SetId(reservation, mqtt::PacketIdOf(2, key.first->id_range(), key.second));
    reservation.is_stored = true;
    on_stored_();
  };
  account.api().Send(reservation.call,
                     {.subject = std::string(mqtt::kReleasePrefix) + mqtt_.hash(),
                      .headers = std::move(headers),
                      .delay_ms = delay_ms},
                     on_reply);
}

void IdReservations::OnDelivery(ConsumerFeed& releases, const mqtt::DeliveryInfo& at,
                                const ConsumerFeed& feed, uint64_t sequence, uint16_t packet_id) {
  auto found = reserved_.find({&feed, sequence});
  // An earlier connection has not used one that was stored only after this one began.
  if (found == reserved_.end() && !releases.is_caught_up() && packet_id != 0) {
    found = reserved_.try_emplace(Key(&feed, sequence)).first;
    found->second.is_stored = true;
    SetId(found->second, packet_id);
  }
  if (found == reserved_.end() || found->second.packet_id != packet_id ||
      (found->second.releases != nullptr && found->second.sequence != at.sequence))
    return releases.Ack(at.sequence, at.delivery);
  found->second.releases = &releases;
  found->second.sequence = at.sequence;
  found->second.delivery = at.delivery;
}

bool IdReservations::DeleteUpTo(const ConsumerFeed& feed, uint64_t sequence) {
  const size_t before = size();
  const auto end = reserved_.upper_bound({&feed, sequence});
  for (auto one = reserved_.lower_bound({&feed, 0}); one != end; one = reserved_.erase(one)) {
    Reservation& reservation = one->second;
    SetId(reservation, 0);
    if (reservation.releases != nullptr)
      reservation.releases->Ack(reservation.sequence, reservation.delivery);
  }
  return size() < before;
}

void IdReservations::Export(handover::Writer& out) const {
  for (const auto& [key, reservation] : reserved_) {
    const handover::Writer::Group one(out);
    out.Text(key.first->name());
    out.Number(key.second);
    out.Number(reservation.packet_id);
    out.Flag(reservation.is_stored);
    out.Text(reservation.releases == nullptr ? std::string_view() : reservation.releases->name());
    out.Number(reservation.sequence);
    out.Number(reservation.delivery);
  }
}

void IdReservations::Import(handover::Reader& in,
                            absl::FunctionRef<ConsumerFeed*(std::string_view)> find) {
  while (in.more()) {
    handover::Reader one = in.Group();
    const ConsumerFeed* const feed = find(one.Text());
    if (feed == nullptr) continue;
    Reservation& reservation = reserved_[{feed, one.Number()}];
    SetId(reservation, one.As<uint16_t>());
    reservation.is_stored = one.Flag();
    ConsumerFeed* const releases = find(one.Text());
    if (releases != nullptr && releases->has_releases()) reservation.releases = releases;
    reservation.sequence = one.Number();
    reservation.delivery = one.Number();
  }
}

void IdReservations::OnTakenOver() {
  for (const auto& [key, reservation] : reserved_) {
    if (!reservation.is_stored) Store(key);
  }
}

}  // namespace martlet::session
