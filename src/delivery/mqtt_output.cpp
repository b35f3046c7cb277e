#include "delivery/mqtt_output.h"

#include <algorithm>
#include <cstring>

#include "base/clock.h"
#include "base/go_text.h"
#include "delivery/protocol_trace.h"
#include "delivery/recipient.h"
#include "mqtt/headers.h"
#include "mqtt/sparkplug.h"
#include "mqtt/topic.h"

namespace martlet::delivery {
namespace {

// From this size on a payload is not copied, if its memory can be kept.
constexpr size_t kLargeMqttPayload = 4096;

mqtt::FilterOptions OptionsInSid(std::string_view sid) {
  const auto bits = static_cast<unsigned>(sid.front() - 'A');
  uint32_t id = 0;
  for (size_t i = 1; i < sid.size() && sid[i] != ':'; ++i)
    id = id * 10 + static_cast<uint32_t>(sid[i] - '0');
  return {.qos = static_cast<uint8_t>(bits & 3U),
          .no_local = (bits & 4U) != 0,
          .retain_as_published = (bits & 8U) != 0,
          .subscription_id = id};
}

bool HasOnlyPlainHeaders(const Message& run) {
  if (run.header_bytes == 0) return true;
  if (run.header_bytes != mqtt::kPlainHeaders.size()) return false;
  for (uint32_t i = 0; i < run.count; ++i) {
    if (!run.payload_line(i).starts_with(mqtt::kPlainHeaders)) return false;
  }
  return true;
}

}  // namespace

std::string MqttSid(const mqtt::FilterOptions& options, std::string_view name) {
  std::string sid(1, static_cast<char>('A' + options.qos + (options.no_local ? 4 : 0) +
                                       (options.retain_as_published ? 8 : 0)));
  if (options.subscription_id != 0) sid += std::to_string(options.subscription_id);
  return sid.append(":").append(name);
}

void MqttOutput::Deliver(const Subscription& subscription, const Message& message) {
  if (message.subject.front() == '$' &&
      mqtt::HidesFromWildcard(subscription.filter->text(), message.subject)) {
    return;
  }
  const mqtt::FilterOptions options = OptionsInSid(subscription.sid());
  mqtt::Outgoing one = {
      .subject = message.shown_subject.empty() ? message.subject : message.shown_subject,
      .payload = message.payload.substr(message.header_bytes),
      .subscription_id = options.subscription_id};
  if (version_ == mqtt::Version::k5) one.reply = message.reply;
  if (one.reply.empty() && one.payload.size() < kLargeMqttPayload && HasOnlyPlainHeaders(message) &&
      !recipient_.Logs(base::LogLevel::kTrace)) {
    return DeliverPlain(one, message);
  }
  for (uint32_t i = 0; i < message.count && !recipient_.closing(); ++i) {
    const std::string_view line = message.payload_line(i);
    one.headers = line.substr(0, message.header_bytes);
    one.payload = line.substr(message.header_bytes, one.payload.size());
    DeliverMarked(one, options, message);
  }
}

// All messages of the run have the same head.
void MqttOutput::DeliverPlain(const mqtt::Outgoing& first, const Message& run) {
  ShardCore& core = recipient_.core();
  const std::string_view head =
      mqtt::EncodePublishHead(version_, first, packet_bytes_max_, core.mqtt_head);
  if (head.empty()) return core.stats.mqtt_dropped.Add(run.count);
  const size_t payload_bytes = first.payload.size();
  Outbound& out = recipient_.outbound();
  for (uint32_t i = 0; i < run.count; ++i) {
    char* const to = out.Reserve(head.size() + payload_bytes);
    std::memcpy(to, head.data(), head.size());
    std::memcpy(to + head.size(), run.payload_line(i).data() + run.header_bytes, payload_bytes);
    out.Commit(head.size() + payload_bytes);
  }
  Count(0, run.count, run.count * payload_bytes);
}

void MqttOutput::DeliverMarked(mqtt::Outgoing one, const mqtt::FilterOptions& options,
                               const Message& message) {
  constexpr size_t kNewerMax = 65536;
  const mqtt::Marks marks = mqtt::ReadMarks(one.headers);
  if (marks.retain && newer_ != nullptr && newer_->size() < kNewerMax)
    newer_->insert(base::TableHash(one.subject, 0));
  // What a stream passes on keeps its headers, but gets no second stored copy.
  const bool is_from_stream = marks.is_from_stream || !message.shown_subject.empty() ||
                              message.reply.starts_with("$JS.ACK.");
  const bool comes_from_consumer = marks.qos > 0 && options.qos > 0 && !is_from_stream;
  if (comes_from_consumer || (options.no_local && marks.from == hash_)) return;
  if (marks.expires_ms != 0) {
    const auto left = marks.SecondsLeft(base::UnixNanoseconds() / 1'000'000);
    if (!left) return recipient_.core().stats.mqtt_dropped.Add();
    one.expiry_s = *left;
  }
  one.retain = marks.retain &&
               (options.retain_as_published || one.subject.starts_with(mqtt::kCertificatePrefix));
  Write(one, message.memory);
}

bool MqttOutput::Write(const mqtt::Outgoing& message, base::KeptMemory* memory) {
  ShardCore& core = recipient_.core();
  const std::string_view head =
      mqtt::EncodePublishHead(version_, message, packet_bytes_max_, core.mqtt_head);
  if (head.empty()) {
    core.stats.mqtt_dropped.Add();
    return false;
  }
  Outbound& out = recipient_.outbound();
  out.Append(head);
  if (memory != nullptr && !memory->scarce && message.payload.size() >= kLargeMqttPayload) {
    out.AppendShown(message.payload, *memory);
  } else {
    out.Append(message.payload);
  }
  if (recipient_.Logs(base::LogLevel::kTrace)) [[unlikely]] {
    recipient_.Log(base::LogLevel::kTrace,
                   TraceOut("PUBLISH " + base::GoQuote(mqtt::SubjectToTopic(message.subject)) +
                            " QoS=" + std::to_string(message.qos) +
                            " size=" + std::to_string(message.payload.size()) +
                            " pi=" + std::to_string(message.packet_id)));
  }
  if (version_ == mqtt::Version::k5 && recipient_.access() != nullptr) PermitResponse(message);
  Count(message.qos, 1, message.payload.size());
  return true;
}

void MqttOutput::PermitResponse(const mqtt::Outgoing& request) {
  const auth::Permissions* const allowed = recipient_.permissions();
  std::string_view subject;
  if (allowed != nullptr && allowed->replies()) subject = mqtt::ReadMarks(request.headers).response;
  if (subject.empty()) subject = request.reply;
  if (!subject.empty()) recipient_.access()->OnRequest(subject, recipient_.core());
}

void MqttOutput::Count(uint8_t qos, uint32_t messages, uint64_t bytes) {
  ShardStats& stats = recipient_.core().stats;
  (qos == 0   ? stats.mqtt_delivered_qos0
   : qos == 1 ? stats.mqtt_delivered_qos1
              : stats.mqtt_delivered_qos2)
      .Add(messages);
  stats.out_messages.Add(messages);
  stats.out_bytes.Add(bytes);
  recipient_.CountOut(messages, bytes);
  recipient_.AfterAppend();
}

void MqttOutput::Send(std::string_view packet) {
  if (packet.empty()) return;
  if (recipient_.Logs(base::LogLevel::kTrace)) [[unlikely]]
    recipient_.Log(base::LogLevel::kTrace, TraceOut(mqtt::Name(mqtt::Packet{packet, {}}.type())));
  recipient_.outbound().Append(packet);
  recipient_.AfterAppend();
}

void MqttOutput::AwaitRoom(bool awaits) { recipient_.awaits_room_ = awaits; }

void MqttOutput::WatchSubjects(bool watches) {
  if (!watches) return newer_.reset();
  if (newer_ == nullptr) newer_ = std::make_unique<absl::flat_hash_set<uint64_t>>();
}

bool MqttOutput::HasNewerMessage(std::string_view subject) const {
  return newer_ != nullptr && newer_->contains(base::TableHash(subject, 0));
}

}  // namespace martlet::delivery
