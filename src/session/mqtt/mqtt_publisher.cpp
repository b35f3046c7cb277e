#include "session/mqtt/mqtt_publisher.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "mqtt/headers.h"
#include "mqtt/sparkplug.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/mqtt_session.h"
#include "session/mqtt/publication.h"

namespace martlet::session {

using mqtt::PacketType;
using mqtt::Reason;

mqtt::Fault MqttPublisher::ResolveTopic(const mqtt::Publish& publish, std::string& subject) {
  const size_t alias = publish.topic_alias;
  if (alias > mqtt_limits::kTopicAliases)
    return {Reason::kInvalidTopicAlias, "topic alias too high"};
  if (publish.topic.empty()) {
    if (alias > aliases_.size() || aliases_[alias - 1].empty())
      return {Reason::kProtocolError, "unknown topic alias"};
    subject = aliases_[alias - 1];
    return {};
  }
  if (!mqtt::TopicToSubject(publish.topic, subject))
    return {Reason::kInvalidTopic, "a topic must be text without wildcards"};
  if (!mqtt_limits::FitsAsSubject(subject.size(), *mqtt_.client().context().options))
    return {Reason::kInvalidTopic, "the topic is too long for max_control_line"};
  if (alias == 0) return {};
  if (alias > aliases_.size()) aliases_.resize(alias);
  aliases_[alias - 1] = subject;
  return {};
}

// `own` is the subject before any mapping.
bool MqttPublisher::MayPublish(std::string_view own, std::string_view subject) const {
  ClientSession& client = mqtt_.client();
  if (!mqtt::IsServerSubject(own) && client.MayPublish(subject)) return true;
  client.context().stats.refused.Add();
  client.Log(base::LogLevel::kError, "Publish Violation - Subject " + base::GoQuote(subject));
  return false;
}

void MqttPublisher::Count(uint8_t qos, uint64_t messages, uint64_t bytes) const {
  delivery::ShardStats& stats = mqtt_.client().context().stats;
  (qos == 0   ? stats.mqtt_published_qos0
   : qos == 1 ? stats.mqtt_published_qos1
              : stats.mqtt_published_qos2)
      .Add(messages);
  stats.in_messages.Add(messages);
  stats.in_bytes.Add(bytes);
  mqtt_.client().CountIn(messages, bytes);
}

void MqttPublisher::Acknowledge(const mqtt::Publish& publish, Reason reason) {
  if (publish.qos == 0) return;
  has_qos_writes_ = true;
  mqtt_.session().writes().AckAfterWrites(
      {publish.qos == 1 ? PacketType::kPuback : PacketType::kPubrec, publish.packet_id, reason});
}

mqtt::Fault MqttPublisher::OnPublish(const mqtt::Packet& packet, mqtt::PacketReader& reader) {
  ClientSession& client = mqtt_.client();
  ShardContext& context = client.context();
  MqttService::Scratch& scratch = context.mqtt->scratch();
  mqtt::Publish publish;
  if (const mqtt::Fault fault = Decode(packet, mqtt_.version(), publish)) return fault;
  if (const mqtt::Fault fault = ResolveTopic(publish, scratch.subject)) return fault;
  if (publish.qos == 2 && context.options->mqtt.reject_qos2_publish)
    return {Reason::kQosNotSupported, "QoS 2 messages are not supported"};
  if (publish.qos == 2 && held_.contains(publish.packet_id)) {
    Acknowledge(publish, Reason::kSuccess);
    return {};
  }
  if (publish.qos == 2 && held_.size() >= mqtt_limits::kReceiveMaximum &&
      mqtt_.version() == mqtt::Version::k5) {
    return {Reason::kReceiveMaximumExceeded, "too many messages wait for their PUBREL"};
  }

  std::string_view headers = mqtt::kPlainHeaders;
  const bool is_stored = publish.qos > 0 || publish.retain;
  if (is_stored || marks_origin_ || !publish.properties.empty()) {
    mqtt::MakeHeaders({.qos = publish.qos,
                       .retain = publish.retain,
                       .from = marks_origin_ ? mqtt_.hash() : std::string_view()},
                      publish.properties, publish.properties.empty() ? 0 : mqtt_limits::UnixMs(),
                      scratch.headers);
    headers = scratch.headers;
  }
  const int64_t payload_max = client.parser_limits().payload_bytes_max;
  if (payload_max >= 0 &&
      headers.size() + publish.payload.size() > static_cast<size_t>(payload_max))
    return {Reason::kPacketTooLarge, "maximum payload exceeded"};

  Count(publish.qos, 1, publish.payload.size());
  const MappedSubject mapped =
      MapSubject(context, client.account(), scratch.subject, scratch.mapped);
  if (mapped.subject.empty() || !MayPublish(scratch.subject, mapped.subject)) [[unlikely]] {
    Acknowledge(publish, mapped.subject.empty() ? Reason::kSuccess : Reason::kNotAuthorized);
    mqtt_.UpdatePause();
    return {};
  }
  std::string reply;
  if (!publish.properties.empty()) {
    const mqtt::Marks marks = mqtt::ReadMarks(headers);
    if (!marks.response.empty()) reply = mqtt_.session().account().responses().Await(marks, client);
  }
  // Permitted replies are counted one by one.
  const auth::Permissions* const allowed = client.permissions();
  constexpr size_t kRunPayloadMax = size_t{16} << 10;
  if (!is_stored && reply.empty() && !mapped.is_random && publish.payload.size() < kRunPayloadMax &&
      (allowed == nullptr || !allowed->replies()) &&
      mqtt::SparkplugKindOf(mapped.subject) == mqtt::Sparkplug::kOther) {
    PublishRuns(
        packet,
        context.mqtt->bus().Compose(client.account(), mapped.subject, headers, publish.payload),
        reader);
    return {};
  }
  if (headers.data() != scratch.headers.data()) scratch.headers = headers;
  PublishStored(publish, mapped.subject, reply);
  mqtt_.UpdatePause();
  return {};
}

// In pieces, so that a pause that a delivery makes due is not long in coming. Each piece tells how
// many steps a message of the next one will take.
void MqttPublisher::PublishRuns(const mqtt::Packet& packet, Message first,
                                mqtt::PacketReader& reader) {
  constexpr int64_t kRunBytesMax = 65536;
  ClientSession& client = mqtt_.client();
  ShardContext& context = client.context();
  const size_t body_bytes = first.payload.size() - first.header_bytes;
  const size_t prefix = packet.bytes.size() - body_bytes;
  const bool has_plain_headers = first.payload.starts_with(mqtt::kPlainHeaders);
  subject::MatchCache::Memo memo;
  const bool may_run = reader.IsRunAhead(packet, prefix) && !client.Logs(base::LogLevel::kTrace);
  uint64_t steps_before = may_run ? context.Steps() : 0;
  for (Message run = first;;) {
    if (!context.delivery->Publish(run, &client,
                                   context.cache.Match(run.account, run.subject, memo)))
      context.stats.unwanted.Add(run.count);
    if (!may_run || client.paused() || client.closing() || context.outbox.deferred() != 0 ||
        client.had_share()) {
      return;
    }
    const uint64_t steps = context.Steps();
    const uint64_t steps_each = (steps - std::exchange(steps_before, steps)) / run.count;
    const auto piece = static_cast<size_t>(
        std::clamp<int64_t>(context.options->max_pending_bytes / 16, 1, kRunBytesMax));
    const std::string_view packets = reader.TakeRun(
        packet, prefix,
        std::min<size_t>(ShardContext::kShareSteps / std::max<uint64_t>(steps_each, 1),
                         piece / (packet.bytes.size() + first.header_bytes)));
    if (packets.empty()) return;
    const auto count = static_cast<uint32_t>(packets.size() / packet.bytes.size());
    Count(0, count, count * body_bytes);
    run = context.mqtt->bus().Compose(
        first.account, first.subject,
        has_plain_headers ? mqtt::kPlainHeaders : context.mqtt->scratch().headers,
        packets.substr(prefix, body_bytes), count, packet.bytes.size());
  }
}

// The headers are in the scratch buffer.
void MqttPublisher::PublishStored(const mqtt::Publish& publish, std::string_view subject,
                                  std::string_view reply) {
  ClientSession& client = mqtt_.client();
  MqttService& service = *client.context().mqtt;
  MqttSession& session = mqtt_.session();
  const std::string& headers = service.scratch().headers;
  if (publish.qos == 2) held_[publish.packet_id].is_repeated = publish.is_duplicate;
  if (publish.qos == 2 && session.is_durable()) {
    std::string held = mqtt::HeldHeaders(headers, subject, publish.retain);
    mqtt::AddHeader(mqtt::kHeldIdHeader,
                    service.NewMessageId() + session.record().repeated.IdSuffix(), held);
    session.writes().Add({.kind = StoreQueue::Kind::kHold,
                          .account = client.account(),
                          .subject = HeldSubject(publish.packet_id),
                          .headers = std::move(held),
                          .body = std::string(publish.payload)});
  } else {
    const std::string id = publish.qos == 2 ? service.NewMessageId() : std::string();
    PublishWithCopies({.subject = subject,
                       .headers = headers,
                       .body = publish.payload,
                       .qos = publish.qos,
                       .retain = publish.retain,
                       .reply = reply,
                       .message_id = id,
                       .user = RetainingUser(client)},
                      &client, session.writes());
  }
  Acknowledge(publish, Reason::kSuccess);
}

std::string MqttPublisher::HeldSubject(uint16_t packet_id) const {
  return mqtt::HeldSubjectPrefix(mqtt_.session().record().client_id, mqtt_.hash()) +
         std::to_string(packet_id);
}

void MqttPublisher::OnAckDue(StoreQueue::Write& write) {
  // Beyond that a PUBREL reads its message from the stream.
  constexpr size_t kHeldBytesMax = size_t{1} << 20;
  const mqtt::Ack& ack = write.ack;
  const auto held = ack.type == PacketType::kPubrec ? held_.find(ack.packet_id) : held_.end();
  const bool is_repeated = write.kind == StoreQueue::Kind::kHold && write.sequence != 0 &&
                           held != held_.end() && std::exchange(held->second.is_repeated, false);
  if (write.failure != Reason::kSuccess) {
    if (held != held_.end() && held->second.sequence == 0) held_.erase(held);
    // Only a close tells these that they have to send it again.
    if (mqtt_.version() != mqtt::Version::k5 || ack.type == PacketType::kPubcomp ||
        write.failure == Reason::kServerUnavailable) {
      return mqtt_.Refuse({write.failure, "unable to store a message in JetStream"});
    }
  } else if (write.kind == StoreQueue::Kind::kHold && write.sequence != 0 && held != held_.end() &&
             held->second.sequence == 0 &&
             held_bytes_ + write.headers.size() + write.body.size() <= kHeldBytesMax) {
    held_bytes_ += write.headers.size() + write.body.size();
    held->second = {write.sequence, std::move(write.headers), std::move(write.body)};
  }
  if (!mqtt_.client().closing()) mqtt_.SendAck(ack);
  if (is_repeated && !mqtt_.client().closing()) SaveRepeated(ack.packet_id);
}

void MqttPublisher::SaveRepeated(uint16_t packet_id) {
  mqtt::RepeatedPublishes& repeated = mqtt_.session().record().repeated;
  if (repeated.connection == 0) return;
  repeated.Add({packet_id, repeated.connection});
  awaits_save_ = true;
  mqtt_.session().Save();
}

void MqttPublisher::OnSaved() {
  if (std::exchange(awaits_save_, false) && !mqtt_.client().closing()) OnStoreProgress();
}

void MqttPublisher::OnRelease(uint16_t packet_id) {
  MqttSession& session = mqtt_.session();
  const auto held = held_.find(packet_id);
  has_qos_writes_ = true;
  if (!session.is_durable()) {
    session.writes().AckAfterWrites(
        {PacketType::kPubcomp, packet_id,
         held_.erase(packet_id) > 0 ? Reason::kSuccess : Reason::kPacketIdNotFound});
  } else if (held != held_.end() && held->second.sequence != 0 && !awaits_save_) {
    const Held message = std::move(held_.extract(held).mapped());
    held_bytes_ -= message.headers.size() + message.body.size();
    FinishRelease(packet_id, message);
  } else {
    releasing_ = packet_id;
    return OnStoreProgress();
  }
  mqtt_.UpdatePause();
}

// The stream is asked when it has all earlier writes, which may hold or delete this very message.
void MqttPublisher::OnStoreProgress() {
  MqttSession& session = mqtt_.session();
  if (session.writes().empty()) has_qos_writes_ = false;
  if (releasing_ != 0 && load_ == nullptr && !awaits_save_ && session.writes().empty()) {
    MqttAccount& account = session.account();
    account.api().Send(load_,
                       {.subject = account.ApiSubject("STREAM.MSG.GET", mqtt::kHeldStream),
                        .body = mqtt::LastMessageBody(HeldSubject(releasing_))},
                       [this](const mqtt::ApiReply& reply) { OnHeldLoaded(reply); });
  }
  mqtt_.UpdatePause();
}

void MqttPublisher::OnHeldLoaded(const mqtt::ApiReply& reply) {
  const uint16_t packet_id = std::exchange(releasing_, 0);
  if (const auto held = held_.extract(packet_id))
    held_bytes_ -= held.mapped().headers.size() + held.mapped().body.size();
  std::optional<mqtt::StoredMessage> stored;
  if (reply.ok()) stored = mqtt::ReadStoredMessage(reply.body);
  if (stored) {
    FinishRelease(packet_id,
                  {stored->sequence, std::move(stored->headers), std::move(stored->body)});
  } else if (reply.error == mqtt::ApiError::kNoMessageFound) {
    mqtt_.SendAck({PacketType::kPubcomp, packet_id, Reason::kPacketIdNotFound});
  } else {
    mqtt_.Refuse(
        {Reason::kServerUnavailable, "unable to load a message with QoS 2 from JetStream"});
  }
  mqtt_.UpdatePause();
}

void MqttPublisher::FinishRelease(uint16_t packet_id, const Held& held) {
  ClientSession& client = mqtt_.client();
  MqttSession& session = mqtt_.session();
  MqttAccount& account = session.account();
  std::string headers;
  const std::string_view subject = mqtt::ReleasedHeaders(held.headers, headers);
  std::string id(mqtt::LastHeader(held.headers, mqtt::kHeldIdHeader));
  // Another user may have held it, and anybody who may write to the stream.
  const auth::Permissions* const allowed = client.permissions();
  if (!session.record().repeated.IsSuperseded(packet_id, id) && handover::IsWord(subject) &&
      subject::IsValidLiteral(subject) &&
      mqtt_limits::FitsAsSubject(subject.size(), *account.context().options) &&
      !mqtt::IsServerSubject(subject) &&
      (client.HasPublishPermission(subject) ||
       (allowed->replies() && !allowed->DeniesPublish(subject)))) {
    // It was held by 0.2.0 or nats-server. 0.2.0 may have published it already, with this id.
    if (!id.starts_with(mqtt::kQos2IdPrefix))
      id = std::string(mqtt::kQos2IdPrefix) + std::to_string(held.sequence) + "-" + mqtt_.hash();
    // So that a user's stream, too, takes it only once.
    if (mqtt::LastHeader(headers, "Nats-Msg-Id").empty())
      mqtt::AddHeader("Nats-Msg-Id", id, headers);
    const mqtt::Marks marks = mqtt::ReadMarks(headers);
    const std::string reply =
        marks.response.empty() ? std::string() : account.responses().Await(marks, client);
    PublishWithCopies({.subject = subject,
                       .headers = headers,
                       .body = held.body,
                       .qos = 2,
                       .retain = marks.retain,
                       .reply = reply,
                       .message_id = id,
                       .user = RetainingUser(client)},
                      &client, session.writes());
  }
  has_qos_writes_ = true;
  session.writes().Add({.kind = StoreQueue::Kind::kDelete,
                        .account = account.id(),
                        .subject = account.ApiSubject("STREAM.MSG.DELETE", mqtt::kHeldStream),
                        .body = mqtt::DeleteMessageBody(held.sequence)});
  session.writes().AckAfterWrites({PacketType::kPubcomp, packet_id});
}

// Retained messages with QoS 0 are dropped while the stream stalls, so that they hold up no others.
bool MqttPublisher::is_busy() const {
  const StoreQueue& writes = mqtt_.session().writes();
  return releasing_ != 0 || (writes.is_full() && (has_qos_writes_ || !writes.is_stalled()));
}

void MqttPublisher::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Texts(aliases_);
  out.Number(releasing_);
  out.Flag(has_qos_writes_);
  {
    const handover::Writer::Group held(out);
    for (const auto& [packet_id, message] : held_) out.Number(packet_id);
  }
  out.Flag(awaits_save_);
  const handover::Writer::Group repeated(out);
  for (const auto& [packet_id, message] : held_) {
    if (message.is_repeated) out.Number(packet_id);
  }
}

void MqttPublisher::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  aliases_ = fields.Texts();
  releasing_ = fields.As<uint16_t>();
  has_qos_writes_ = fields.Flag();
  for (handover::Reader held = fields.Group(); held.more();) held_.try_emplace(held.As<uint16_t>());
  awaits_save_ = fields.Flag();
  for (handover::Reader repeated = fields.Group(); repeated.more();)
    held_[repeated.As<uint16_t>()].is_repeated = true;
  if (!std::ranges::all_of(aliases_, handover::IsWord)) fields.Fail("a topic alias is invalid");
}

}  // namespace martlet::session
