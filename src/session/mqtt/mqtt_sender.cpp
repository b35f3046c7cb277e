#include "session/mqtt/mqtt_sender.h"

#include <algorithm>

#include "mqtt/headers.h"
#include "mqtt/packet_ids.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/consumer_feed.h"
#include "session/mqtt/copy_scope.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_session.h"

namespace martlet::session {
namespace {

// For a retained message the options have the lower QoS already.
uint8_t QosOf(const MqttSender::Offer& offer) {
  if (offer.feed == nullptr || offer.options.qos < 2) return offer.options.qos;
  return mqtt::ReadMarks(offer.headers).qos == 2 ? 2 : 1;
}

}  // namespace

using mqtt::PacketType;
using mqtt::Reason;

size_t MqttSender::room() const {
  const size_t window = std::min(mqtt_.receive_maximum(),
                                 mqtt_limits::MaxAckPending(*mqtt_.client().context().options));
  return window - std::min(window, unfinished_ + waiting_.size());
}

size_t MqttSender::WaitingBytesMax() const {
  return std::max(2 * kBackedUpBytes,
                  static_cast<size_t>(mqtt_.client().context().options->max_pending_bytes / 4));
}

bool MqttSender::IsForClient(const Offer& offer) const {
  const auth::Permissions* const allowed = mqtt_.client().permissions();
  const std::string_view group = offer.feed == nullptr ? std::string_view() : offer.feed->group();
  if (allowed != nullptr && allowed->limits_subscribe() &&
      !allowed->MayReceive(offer.subject, group))
    return false;
  return !offer.options.no_local || mqtt::ReadMarks(offer.headers).from != mqtt_.hash();
}

bool MqttSender::Take(const Offer& offer) {
  if (waiting_.empty() && TrySend(offer)) return true;
  // New messages leave room for the repeated ones that must pass them.
  const size_t bytes_max = WaitingBytesMax() / (repeats_timer_.armed() && !offer.dup ? 2 : 1);
  if (offer.feed != nullptr && waiting_bytes_ >= bytes_max) return false;
  Enqueue(offer);
  // Ahead of its turn, or each would wait for the disk.
  constexpr size_t kReservedAhead = 128;
  if (offer.feed != nullptr && offer.feed->reserves_ids() && !is_held_ && QosOf(offer) == 2 &&
      reservations().size() < kReservedAhead)
    Reserve(offer);
  return true;
}

void MqttSender::SendLiveCopy(const Offer& offer) {
  if (!mqtt_.client().closing() && IsForClient(offer)) Write(offer, 0, 0, /*is_stored=*/false);
}

void MqttSender::AwaitRepeats() {
  ShardContext& context = mqtt_.client().context();
  context.timers.Arm(repeats_timer_, mqtt_limits::ApiDeadlineMs(*context.options));
}

void MqttSender::OnRepeated() {
  repeats_timer_.Disarm();
  waiting_.sort([](const Waiting& a, const Waiting& b) {
    return a.offer.dup != b.offer.dup ? a.offer.dup : a.offer.sequence < b.offer.sequence;
  });
  Flush();
}

void MqttSender::Enqueue(const Offer& offer) {
  Waiting& waiting = waiting_.emplace_back(Waiting{offer, std::string(offer.subject)});
  waiting.bytes.append(offer.headers).append(offer.body);
  const std::string_view bytes = waiting.bytes;
  waiting.offer.subject = bytes.substr(0, offer.subject.size());
  waiting.offer.headers = bytes.substr(offer.subject.size(), offer.headers.size());
  waiting.offer.body = bytes.substr(offer.subject.size() + offer.headers.size());
  waiting_bytes_ += sizeof(Waiting) + bytes.size();
  if (offer.feed == nullptr) ++waiting_retained_;
  if (offer.feed != nullptr) packet_ids_[{offer.feed, offer.sequence}] = 0;
  ArmTimer();
}

std::list<MqttSender::Waiting>::iterator MqttSender::Dequeue(std::list<Waiting>::iterator waiting) {
  waiting_bytes_ -= sizeof(Waiting) + waiting->bytes.size();
  if (waiting->offer.feed == nullptr) --waiting_retained_;
  const auto known = packet_ids_.find(Key(waiting->offer.feed, waiting->offer.sequence));
  if (known != packet_ids_.end() && known->second == 0) packet_ids_.erase(known);
  return waiting_.erase(waiting);
}

// Returns 0 if the message has to wait for its identifier.
uint16_t MqttSender::ChoosePacketId(const Offer& offer, uint8_t qos) {
  if (!mqtt_.session().is_durable()) {
    // The window is smaller than the range, and nothing stays beyond it.
    while (++last_packet_id_ == 0 || in_flight_.contains(last_packet_id_)) {
    }
    return last_packet_id_;
  }
  if (qos == 2 && offer.feed != nullptr) return ChooseStableId(offer);
  const unsigned range = offer.feed == nullptr ? 0 : offer.feed->id_range();
  const uint64_t sequence = offer.feed == nullptr ? last_packet_id_++ : offer.sequence;
  // Nothing depends on the identifier of a message with QoS 1, so it may take the next free one.
  constexpr uint64_t kTries = 64;
  for (uint64_t i = 0; i < kTries; ++i) {
    const uint16_t id = mqtt::PacketIdOf(qos, range, sequence + i);
    if (!in_flight_.contains(id)) return id;
  }
  return 0;
}

// Returns false if it has to wait.
bool MqttSender::TrySend(const Offer& offer) {
  constexpr int64_t kOutputBytesMax = 1 << 20;
  ClientSession& client = mqtt_.client();
  const Options& options = *client.context().options;
  if (is_held_ || repeats_timer_.armed() || client.closing()) return false;
  // What the socket does not take stays in the stream, so a slow client is not closed for it.
  if (static_cast<int64_t>(client.outbound().pending_bytes()) >
      std::min(kOutputBytesMax, options.max_pending_bytes / 4)) {
    mqtt_.AwaitRoom(true);
    return false;
  }
  const uint8_t qos = QosOf(offer);
  if (qos > 0 &&
      unfinished_ >= std::min(mqtt_.receive_maximum(), mqtt_limits::MaxAckPending(options)))
    return false;
  const bool is_retained = offer.feed == nullptr;
  if (!IsForClient(offer) || (is_retained && mqtt_.HasNewerMessage(offer.subject)) ||
      !IsCopyInScope(mqtt_.session().account(), offer.subject, offer.headers, is_retained)) {
    if (offer.feed != nullptr) offer.feed->Skip(offer.sequence, offer.delivery);
    return true;
  }
  const uint16_t packet_id = qos == 0 ? 0 : ChoosePacketId(offer, qos);
  if (qos > 0 && packet_id == 0) return false;
  if (!Write(offer, qos, packet_id)) {
    if (offer.feed != nullptr) offer.feed->Ack(offer.sequence, offer.delivery);
    return true;
  }
  if (offer.feed != nullptr) offer.feed->OnSent(offer.sequence);
  if (offer.feed != nullptr && qos == 0) offer.feed->Ack(offer.sequence, offer.delivery);
  if (qos == 0) return true;
  in_flight_[packet_id] = {
      .feed = offer.feed, .sequence = offer.sequence, .delivery = offer.delivery, .qos = qos};
  if (offer.feed != nullptr) packet_ids_[{offer.feed, offer.sequence}] = packet_id;
  ++unfinished_;
  ArmTimer();
  return true;
}

// Returns false if it has expired, or the client cannot take it.
bool MqttSender::Write(const Offer& offer, uint8_t qos, uint16_t packet_id, bool is_stored) {
  ClientSession& client = mqtt_.client();
  delivery::ShardStats& stats = client.context().stats;
  const mqtt::Marks marks = mqtt::ReadMarks(offer.headers);
  auto left = marks.expires_ms == 0 ? 0 : marks.SecondsLeft(mqtt_limits::UnixMs());
  // The client may hold its identifier, and only the whole exchange frees that.
  if (!left && qos == 2 && offer.dup) left = 1;
  if (!left) {
    stats.mqtt_dropped.Add();
    return false;
  }
  const bool is_retained = offer.feed == nullptr;
  if (!mqtt_.Write({.subject = offer.subject,
                    .headers = offer.headers,
                    .payload = offer.body,
                    .is_stored = is_stored,
                    .retain = is_retained || (marks.retain && offer.options.retain_as_published),
                    .dup = offer.dup,
                    .qos = qos,
                    .packet_id = packet_id,
                    .subscription_id = offer.options.subscription_id,
                    .expiry_s = *left})) {
    return false;
  }
  if (is_retained) stats.mqtt_retained_sent.Add();
  if (offer.dup) stats.mqtt_redelivered.Add();
  return true;
}

void MqttSender::Flush() {
  mqtt_.AwaitRoom(false);
  while (!waiting_.empty() && TrySend(waiting_.front().offer)) Dequeue(waiting_.begin());
  if (awaits_room_ && on_room_ != nullptr && !is_backed_up()) {
    awaits_room_ = false;
    on_room_();
  }
}

void MqttSender::Hold(bool holds) {
  is_held_ = holds;
  if (!holds) Flush();
}

bool MqttSender::Repeat(const Offer& offer, bool is_overdue) {
  const auto known = packet_ids_.find(Key(offer.feed, offer.sequence));
  if (known == packet_ids_.end()) return false;
  const uint16_t packet_id = known->second;
  if (packet_id == 0) return true;
  const InFlight& message = in_flight_.find(packet_id)->second;
  if (message.stage >= Stage::kReleased) {
    offer.feed->Ack(offer.sequence, offer.delivery);
  } else if (message.stage == Stage::kSent && is_overdue && mqtt_.version() != mqtt::Version::k5 &&
             mqtt_.client().outbound().pending_bytes() < kBackedUpBytes) {
    // Version 5 forbids it on a live connection.
    Write(offer, message.qos, packet_id);
  }
  return true;
}

mqtt::Fault MqttSender::OnAck(const mqtt::Ack& ack) {
  const auto found = in_flight_.find(ack.packet_id);
  const bool is_received = ack.type == PacketType::kPubrec && !IsFailure(ack.reason);
  if (found == in_flight_.end()) {
    // The answer to an earlier connection. The message may be about to come again, and a PUBREL now
    // would make the client take it twice.
    if (is_received && !mqtt_.session().is_durable())
      mqtt_.SendAck({PacketType::kPubrel, ack.packet_id, Reason::kPacketIdNotFound});
    return {};
  }
  InFlight& message = found->second;
  // As with nats-server, the client can end its exchange, and the message still needs its PUBACK.
  if (message.qos == 1 && ack.type != PacketType::kPuback && mqtt_.version() != mqtt::Version::k5) {
    if (is_received) mqtt_.SendAck({PacketType::kPubrel, ack.packet_id});
    return {};
  }
  const bool fits = ack.type == PacketType::kPuback   ? message.qos == 1
                    : ack.type == PacketType::kPubrec ? message.qos == 2
                                                      : message.stage >= Stage::kReleased;
  if (!fits) return {Reason::kProtocolError, "the acknowledgement does not fit the message"};

  if (is_received) {
    if (message.stage == Stage::kSent && mqtt_.session().is_durable()) {
      message.stage = Stage::kStoring;
      storing_.push_back(ack.packet_id);
      StoreRelease(ack.packet_id);
    } else if (message.stage == Stage::kSent) {
      SendRelease(ack.packet_id, message);
    } else if (message.stage == Stage::kReleased) {
      mqtt_.SendAck({PacketType::kPubrel, ack.packet_id});
    }
    return {};
  }
  if (message.stage == Stage::kSent) {
    if (message.feed != nullptr) message.feed->Ack(message.sequence, message.delivery);
  } else if (ack.type != PacketType::kPubcomp || message.stage == Stage::kCompleted) {
    return {};
  }
  --unfinished_;
  if (message.has_release) {
    message.stage = Stage::kCompleted;
    completed_.push_back(ack.packet_id);
    DeleteReleases();
  } else {
    Erase(ack.packet_id);
  }
  Flush();
  return {};
}

void MqttSender::Erase(uint16_t packet_id) {
  const InFlight message = in_flight_.extract(packet_id).mapped();
  if (message.feed != nullptr) packet_ids_.erase(Key(message.feed, message.sequence));
  if (!release_calls_.empty()) release_calls_.erase(packet_id);
  if (message.qos < 2 || packet_id >= mqtt::kFirstSpareId) return;
  is_stalled_ = false;
  stall_timer_.Disarm();
}

std::vector<uint64_t> MqttSender::Unreceived(const ConsumerFeed& feed) const {
  std::vector<uint64_t> sequences;
  for (const auto& [key, packet_id] : packet_ids_) {
    if (key.first == &feed &&
        (packet_id == 0 || in_flight_.find(packet_id)->second.stage < Stage::kReleased))
      sequences.push_back(key.second);
  }
  return sequences;
}

void MqttSender::DropAfter(ConsumerFeed& feed, uint64_t sequence) {
  for (auto one = waiting_.begin(); one != waiting_.end();) {
    const bool drops = one->offer.feed == &feed && one->offer.sequence > sequence;
    if (drops) feed.Ack(one->offer.sequence, one->offer.delivery);
    one = drops ? Dequeue(one) : std::next(one);
  }
}

void MqttSender::Forget(ConsumerFeed& feed) {
  if (feed.has_releases()) ForgetReleases();
  if (reservations_ != nullptr) reservations_->DeleteUpTo(feed, UINT64_MAX);
  for (auto one = waiting_.begin(); one != waiting_.end();) {
    if (one->offer.feed == &feed) feed.GiveBack(one->offer.sequence, one->offer.delivery);
    one = one->offer.feed == &feed ? Dequeue(one) : std::next(one);
  }
  for (auto& [packet_id, message] : in_flight_) {
    if (message.feed != &feed) continue;
    feed.GiveBack(message.sequence, message.delivery);
    packet_ids_.erase(Key(std::exchange(message.feed, nullptr), message.sequence));
  }
}

void MqttSender::ArmTimer() {
  ShardContext& context = mqtt_.client().context();
  if (!timer_.armed()) context.timers.Arm(timer_, mqtt_limits::AckWaitMs(*context.options) / 2);
}

// What this server holds back, or must not repeat, does not use up its consumer's ack wait.
void MqttSender::OnTimer() {
  for (const Waiting& one : waiting_) {
    if (one.offer.feed != nullptr)
      one.offer.feed->KeepAlive(one.offer.sequence, one.offer.delivery);
  }
  for (auto& [packet_id, message] : in_flight_) {
    if (mqtt_.version() == mqtt::Version::k5) {
      if (message.feed != nullptr && message.stage == Stage::kSent)
        message.feed->KeepAlive(message.sequence, message.delivery);
    } else if (message.stage == Stage::kReleased && !message.has_release && ++message.ticks > 2) {
      // No consumer repeats this one.
      message.ticks = 1;
      mqtt_.SendAck({PacketType::kPubrel, packet_id});
    }
  }
  if (!waiting_.empty() || !in_flight_.empty()) return ArmTimer();
  in_flight_.rehash(0);
  packet_ids_.rehash(0);
}

void MqttSender::Export(handover::Writer& out) const {
  const auto write_feed = [&](const ConsumerFeed* feed) {
    out.Text(feed == nullptr ? std::string_view() : feed->name());
  };
  const handover::Writer::Group group(out);
  out.Number(last_packet_id_);
  {
    const handover::Writer::Group all(out);
    for (const auto& [packet_id, message] : in_flight_) {
      const handover::Writer::Group one(out);
      out.Number(packet_id);
      write_feed(message.feed);
      out.Number(message.sequence);
      out.Number(message.delivery);
      out.Number(message.qos);
      out.Enum(message.stage);
      out.Flag(message.has_release);
      write_feed(message.releases);
      out.Number(message.release_sequence);
      out.Number(message.release_delivery);
    }
  }
  {
    const handover::Writer::Group all(out);
    for (const Waiting& waiting : waiting_) {
      const Offer& offer = waiting.offer;
      const handover::Writer::Group one(out);
      write_feed(offer.feed);
      out.Number(offer.sequence);
      out.Number(offer.delivery);
      ExportOptions(offer.options, out);
      out.Flag(offer.dup);
      for (const std::string_view text : {offer.subject, offer.headers, offer.body}) out.Text(text);
    }
  }
  const handover::Writer::Group reserved(out);
  if (reservations_ != nullptr) reservations_->Export(out);
}

void MqttSender::Import(handover::Reader& in,
                        absl::FunctionRef<ConsumerFeed*(std::string_view)> find) {
  handover::Reader fields = in.Group();
  last_packet_id_ = fields.As<uint16_t>();
  for (handover::Reader all = fields.Group(); all.more();) {
    handover::Reader one = all.Group();
    const auto packet_id = one.As<uint16_t>();
    const InFlight message = {.feed = find(one.Text()),
                              .sequence = one.Number(),
                              .delivery = one.Number(),
                              .qos = static_cast<uint8_t>(one.Number(2)),
                              .stage = one.Enum(Stage::kCompleted),
                              .has_release = one.Flag(),
                              .releases = find(one.Text()),
                              .release_sequence = one.Number(),
                              .release_delivery = one.Number()};
    if (packet_id == 0 || (message.releases != nullptr && !message.releases->has_releases()) ||
        (message.feed != nullptr && packet_ids_.contains(Key(message.feed, message.sequence))) ||
        !in_flight_.emplace(packet_id, message).second) {
      return one.Fail("an MQTT message in flight is invalid");
    }
    if (message.feed != nullptr) packet_ids_[{message.feed, message.sequence}] = packet_id;
    message.stage == Stage::kCompleted ? completed_.push_back(packet_id) : void(++unfinished_);
  }
  for (handover::Reader all = fields.Group(); all.more();) {
    handover::Reader one = all.Group();
    const Offer offer = {.feed = find(one.Text()),
                         .sequence = one.Number(),
                         .delivery = one.Number(),
                         .options = ImportOptions(one),
                         .dup = one.Flag(),
                         .subject = one.Text(),
                         .headers = one.Text(),
                         .body = one.Text()};
    if (!packet_ids_.contains(Key(offer.feed, offer.sequence))) Enqueue(offer);
  }
  if (handover::Reader all = fields.Group(); all.more()) reservations().Import(all, find);
}

void MqttSender::OnTakenOver() {
  storing_.clear();
  for (const auto& [packet_id, message] : in_flight_) {
    if (message.stage == Stage::kStoring) storing_.push_back(packet_id);
  }
  std::ranges::sort(storing_, {},
                    [this](uint16_t id) { return in_flight_.find(id)->second.sequence; });
  for (const uint16_t packet_id : storing_) StoreRelease(packet_id);
  if (reservations_ != nullptr) reservations_->OnTakenOver();
  if (!in_flight_.empty()) ArmTimer();
  DeleteReleases();
  Flush();
}

void ExportOptions(const mqtt::FilterOptions& options, handover::Writer& out) {
  out.Number(options.qos);
  out.Flag(options.no_local);
  out.Flag(options.retain_as_published);
  out.Number(options.subscription_id);
}

mqtt::FilterOptions ImportOptions(handover::Reader& in) {
  return {static_cast<uint8_t>(in.Number(2)), in.Flag(), in.Flag(),
          static_cast<uint32_t>(in.Number(mqtt::kVarintMax))};
}

}  // namespace martlet::session
