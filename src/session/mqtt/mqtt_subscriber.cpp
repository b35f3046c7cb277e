#include "session/mqtt/mqtt_subscriber.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <span>
#include <tuple>
#include <utility>

#include "base/go_text.h"
#include "mqtt/packet_reader.h"
#include "mqtt/topic.h"
#include "session/client/client_refusals.h"
#include "session/client/client_session.h"
#include "session/lower_limit.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/mqtt_session.h"

namespace martlet::session {

using mqtt::PacketType;
using mqtt::Reason;

MqttSubscriber::MqttSubscriber(MqttClient& client, MqttSender& sender)
    : mqtt_(client),
      sender_(sender),
      feeds_(client, sender, *this),
      retained_(client, sender, [this] { Continue(); }) {
  sender.set_on_room([this] {
    feeds_.OnRoom();
    retained_.Continue();
  });
  client.session().set_restart_feed([this](std::string_view name) { return feeds_.Restart(name); });
}

mqtt::SessionRecord& MqttSubscriber::record() const { return mqtt_.session().record(); }

void MqttSubscriber::Restore() {
  // The record may be another user's, or from a server with other limits.
  mqtt::SessionRecord& own = record();
  bool is_changed = std::erase_if(own.filters, [&](const auto& filter) {
                      if (MaySubscribe(filter.first)) return false;
                      own.changed.insert(filter.first);
                      return true;
                    }) > 0;
  for (auto& [key, consumer] : own.consumers) {
    if (!consumer.history.empty() && !MaySubscribe(mqtt::FilterKeyOf(key))) consumer.history = {};
  }
  for (auto& [key, options] : own.filters) {
    if (!mqtt::SplitFilter(key).group.empty()) options.qos = std::min<uint8_t>(options.qos, 1);
    has_no_local_ |= options.no_local;
  }
  is_changed |= feeds_.Restore();
  for (const auto& [key, options] : own.filters) ApplyToIndex({.key = key});
  feeds_.AwaitRepeats();
  is_changed ? mqtt_.session().Save() : feeds_.Start();
}

bool MqttSubscriber::MaySubscribe(std::string_view key) const {
  const ClientSession& client = mqtt_.client();
  const Options& options = *client.context().options;
  const mqtt::FilterParts parts = mqtt::SplitFilter(key);
  if (!subject::IsValidFilter(parts.subject) || !mqtt_limits::FitsAsSubject(key.size(), options) ||
      parts.subject.starts_with("$MQTT.") || parts.group == "_sys_") {
    return false;
  }
  if (options.max_subscription_tokens > 0 &&
      subject::CountTokens(parts.subject) > options.max_subscription_tokens) {
    return false;
  }
  const auth::Permissions* const allowed = client.permissions();
  return allowed == nullptr ||
         (allowed->MaySubscribe(parts.subject, parts.group) &&
          (parts.parent.empty() || allowed->MaySubscribe(parts.parent, parts.group)));
}

bool MqttSubscriber::FitsInRecord(std::string_view key, uint8_t qos) {
  // The names of all its consumers have to fit into one message, when it is discarded.
  constexpr size_t kMessagesMax = 8;
  constexpr size_t kOwnBytes = 1024;
  const int64_t payload = mqtt_.client().context().options->max_payload_bytes;
  if (payload <= 0 || (qos == 0 && record().expiry_s == 0)) return true;
  const size_t more = mqtt::EstimatedFilterBytes(key, qos);
  const size_t bytes_max = kMessagesMax * static_cast<size_t>(payload);
  if ((record_bytes_ == 0 || record_bytes_ + more > bytes_max) &&
      !std::exchange(request_->has_measured, true))
    record_bytes_ = record().EstimatedBytes();
  if (kOwnBytes + more > static_cast<size_t>(payload) || record_bytes_ + more > bytes_max)
    return false;
  record_bytes_ += more;
  return true;
}

Reason MqttSubscriber::Admit(const std::string& key, uint8_t qos) {
  const ClientSession& client = mqtt_.client();
  ShardContext& context = client.context();
  if (!MaySubscribe(key)) {
    ReportRefusal(client, base::Refusal::kPermissions);
    client.Log(base::LogLevel::kError, "Subscription Violation - Subject " + base::GoQuote(key));
    return Reason::kNotAuthorized;
  }
  const auto known = record().filters.find(key);
  if (known != record().filters.end() && (known->second.qos > 0 || qos == 0))
    return Reason::kSuccess;
  int64_t limit = context.options->max_subscriptions == 0 ? -1 : context.options->max_subscriptions;
  if (const auth::Membership* const limits = client.account_limits())
    limit = LowerLimit(limit, limits->max_subscriptions);
  const bool is_full = context.outbox.interconnect().memory().is_short() ||
                       (known == record().filters.end() && limit >= 0 &&
                        static_cast<int64_t>(record().filters.size()) >= limit) ||
                       !FitsInRecord(key, qos);
  if (!is_full) return Reason::kSuccess;
  ReportLimitOrMemory(client, base::Refusal::kMaxSubscriptions);
  client.Log(base::LogLevel::kError, "maximum subscriptions exceeded");
  return Reason::kQuotaExceeded;
}

// The acks of retained messages come between the SUBSCRIBEs, and do not depend on them.
bool MqttSubscriber::MayReadAhead(uint8_t first_byte) const {
  const auto type = static_cast<PacketType>(first_byte / 16);
  return queued_.size() < kQueuedBytesMax &&
         (type == PacketType::kSubscribe || type == PacketType::kUnsubscribe ||
          type == PacketType::kPuback || type == PacketType::kPubrec ||
          type == PacketType::kPubcomp);
}

void MqttSubscriber::BeginRequest() {
  // What other shards have published before is in front of it.
  mqtt_.client().context().drain_inbound();
  if (mqtt_.client().closing()) return;
  const bool saves = TakeQueued();
  if (feeds_.awaits_sequence()) {
    // After a crash, a message must not be repeated with another QoS than it was sent with.
    sender_.Hold(true);
    mqtt_.session().MarkChanged();
  } else if (saves || feeds_.has_unsaved()) {
    mqtt_.session().Save();
  } else {
    request_->step = Request::Step::kCreating;
    Continue();
  }
  mqtt_.UpdatePause();
}

// Returns whether the record has to be saved.
bool MqttSubscriber::TakeQueued() {
  // The first answer waits for all of them.
  constexpr size_t kJoinedItemsMax = 256;
  const std::string bytes = std::exchange(queued_, {});
  mqtt::PacketReader reader;
  reader.Push(bytes);
  // A filter that is named again gets its retained messages again.
  std::set<std::string_view> named;
  const auto is_named = [&](const auto& entry) { return named.contains(entry.filter); };
  bool saves = false;
  mqtt::Packet packet;
  while (reader.Next(bytes.size(), packet) == mqtt::PacketReader::Result::kPacket) {
    mqtt::Subscribe one;
    std::ignore = Decode(packet, mqtt_.version(), one);
    const PacketType answer =
        packet.type() == PacketType::kSubscribe ? PacketType::kSuback : PacketType::kUnsuback;
    if (request_ == nullptr) {
      request_ = std::make_unique<Request>(Request{answer});
    } else if (answer == request_->answer &&
               request_->items.size() + one.entries.size() <= kJoinedItemsMax &&
               std::ranges::none_of(one.entries, is_named)) {
      request_->joined.append(packet.bytes);
    } else {
      queued_.assign(packet.bytes).append(reader.TakeRest());
      break;
    }
    for (size_t i = 0; i < std::min(one.entries.size(), kJoinedItemsMax); ++i)
      named.insert(one.entries[i].filter);
    saves |= AddItems(one);
  }
  return saves;
}

// Returns whether the record has to be saved.
bool MqttSubscriber::AddItems(const mqtt::Subscribe& packet) {
  const bool subscribes = request_->answer == PacketType::kSuback;
  request_->answers.push_back({packet.packet_id, packet.entries.size()});
  bool saves = false;
  for (const mqtt::Subscribe::Entry& entry : packet.entries) {
    ++mqtt_.client().context().operation_steps;
    Item& item = request_->items.emplace_back();
    if (subscribes && request_->items.size() > mqtt_limits::kFiltersInPacket) {
      item.reason = Reason::kQuotaExceeded;
      continue;
    }
    if (!mqtt::FilterToSubject(entry.filter, item.key) ||
        !subject::IsValidFilter(mqtt::SplitFilter(item.key).subject)) {
      item.reason = Reason::kInvalidFilter;
      continue;
    }
    const auto known = record().filters.find(item.key);
    if (known != record().filters.end()) item.before = known->second;
    if (subscribes) {
      saves |= Subscribe(entry, item);
    } else if (item.before) {
      saves |= SetFilter(item.key, std::nullopt);
      ApplyToIndex(item);
    } else {
      item.reason = Reason::kNoSubscriptionExisted;
    }
  }
  return saves;
}

// Returns whether the record has to be saved.
bool MqttSubscriber::Subscribe(const mqtt::Subscribe::Entry& entry, Item& item) {
  using Retained = mqtt::Subscribe::Retained;
  const bool is_shared = !mqtt::SplitFilter(item.key).group.empty();
  mqtt::FilterOptions options = entry.options;
  // A group that also has members with QoS 0 can get a message twice.
  if (is_shared || mqtt_.client().context().options->mqtt.downgrade_qos2_subscribe)
    options.qos = std::min<uint8_t>(options.qos, 1);
  if (mqtt_.is_bridge() && !is_shared) options.no_local = options.retain_as_published = true;
  item.reason = Admit(item.key, options.qos);
  if (IsFailure(item.reason)) return false;
  item.reason = static_cast<Reason>(options.qos);
  item.wants_retained = !is_shared && (entry.retained == Retained::kAlways ||
                                       (entry.retained == Retained::kIfNew && !item.before));
  has_no_local_ |= options.no_local;
  if (item.before == options) return false;
  const bool gets_consumer = item.before && options.qos > 0 && !is_shared && !feeds_.Has(item.key);
  const bool saves = SetFilter(item.key, options);
  // With QoS the subscription leaves stored messages to the consumer, which has to exist first.
  if (gets_consumer) feeds_.ForwardLiveCopies(item.key);
  if (gets_consumer || (options.qos == 0 && item.before)) ApplyToIndex(item);
  return saves;
}

// Returns whether the record has to be saved.
bool MqttSubscriber::SetFilter(const std::string& key, std::optional<mqtt::FilterOptions> options) {
  if (options) {
    record().filters[key] = *options;
  } else {
    record().filters.erase(key);
    retained_.Remove(key);
    retained_.Continue();
  }
  const bool saves = feeds_.Update(key) || record().expiry_s != 0 || (options && options->qos > 0);
  if (saves) record().changed.insert(key);
  return saves;
}

void MqttSubscriber::Listen(const std::string& key, const mqtt::FilterOptions& options,
                            bool listens) {
  ClientSession& client = mqtt_.client();
  const mqtt::FilterParts parts = mqtt::SplitFilter(key);
  for (const bool is_parent : {false, true}) {
    if (is_parent && parts.parent.empty()) return;
    const std::string sid = delivery::MqttSid(
        options, is_parent ? key.substr(0, key.size() - 2).append(mqtt::kParentSuffix) : key);
    Subscription* const known = client.subscriptions().Find(sid);
    if (listens && known == nullptr) {
      client.subscriptions().Add(client, is_parent ? parts.parent : parts.subject, parts.group, sid,
                                 0);
    } else if (!listens && known != nullptr) {
      client.subscriptions().Remove(*known);
    }
  }
}

// The new subscription comes first, so that other servers see no gap in the interest.
void MqttSubscriber::ApplyToIndex(const Item& item) {
  std::optional<mqtt::FilterOptions> now;
  if (const auto filter = record().filters.find(item.key); filter != record().filters.end()) {
    now = filter->second;
    if (now->qos == 0 && feeds_.Has(item.key)) now->qos = 1;
    Listen(item.key, *now, true);
  }
  if (!item.before) return;
  for (const uint8_t qos : {item.before->qos, std::max<uint8_t>(item.before->qos, 1)}) {
    mqtt::FilterOptions before = *item.before;
    before.qos = qos;
    if (before != now) Listen(item.key, before, false);
  }
}

MqttSubscriber::Item MqttSubscriber::ItemFor(const std::string& key) const {
  const auto filter = record().filters.find(key);
  if (filter == record().filters.end()) return {.key = key};
  return {.key = key, .before = filter->second};
}

void MqttSubscriber::OnFeedDrained(const std::string& key) {
  feeds_.Remove(key);
  ApplyToIndex(ItemFor(key));
  mqtt_.session().Save();
}

void MqttSubscriber::Revert(Item& item, Reason reason) {
  const Item failed = ItemFor(item.key);
  SetFilter(item.key, item.before);
  ApplyToIndex(failed);
  item.reason = reason;
  mqtt_.session().MarkChanged();
}

void MqttSubscriber::OnSaved(Reason reason) {
  const bool waits =
      request_ != nullptr && request_->step == Request::Step::kSaving && !feeds_.awaits_sequence();
  if (waits) request_->step = Request::Step::kCreating;
  if (!IsFailure(reason)) return feeds_.Start();
  if (!waits && reason == Reason::kQuotaExceeded && feeds_.has_unsaved_filters())
    mqtt_.Refuse({reason, "the session cannot be stored, so its consumers cannot be created"});
  if (!waits) return;
  if (reason != Reason::kQuotaExceeded) reason = Reason::kUnspecified;
  // Backwards, because a filter may be named twice.
  for (Item& item : std::views::reverse(request_->items)) {
    if (IsFailure(item.reason) || request_->answer != PacketType::kSuback) continue;
    const auto qos = static_cast<uint8_t>(item.reason);
    if (item.before ? item.before->qos < qos : qos > 0 || record().expiry_s != 0) {
      Revert(item, reason);
    } else if (!feeds_.IsReady(item.key)) {
      item.reason = reason;
    }
  }
  Continue();
}

void MqttSubscriber::OnFeedFailed(const std::string& key, const mqtt::ApiReply& reply) {
  mqtt_.client().Log(base::LogLevel::kError,
                     "Unable to add JetStream consumer for subscription on " + base::GoQuote(key) +
                         ": err=" + reply.description);
  bool is_reverted = false;
  if (request_ != nullptr && request_->step == Request::Step::kCreating) {
    for (auto item = request_->items.rbegin(); item != request_->items.rend(); ++item) {
      if (IsFailure(item->reason) || feeds_.IsReady(item->key) ||
          (!key.empty() && !reply.is_temporary && item->key != key))
        continue;
      const Reason reason = reply.is_temporary ? Reason::kUnspecified : Reason::kQuotaExceeded;
      // A consumer that the session had before is kept, and tried again.
      const bool had_consumer = item->before && item->before->qos > 0;
      had_consumer ? void(item->reason = reason) : Revert(*item, reason);
      is_reverted |= !had_consumer;
    }
  }
  if (is_reverted) mqtt_.session().Save();
  Continue();
  // Or it would stay connected and never get these messages.
  if (!reply.is_temporary && (key.empty() || !is_reverted))
    mqtt_.Refuse({Reason::kQuotaExceeded, "a consumer of the session cannot be created"});
}

void MqttSubscriber::Continue() {
  constexpr uint64_t kRetainedWaitMs = 250;
  if (request_ == nullptr || request_->step == Request::Step::kSaving) return;
  if (request_->answer == PacketType::kUnsuback) return Finish();
  if (request_->step == Request::Step::kCreating) {
    for (; request_->ready < request_->items.size(); ++request_->ready) {
      const Item& item = request_->items[request_->ready];
      if (!IsFailure(item.reason) && !feeds_.IsReady(item.key)) return;
    }
    request_->step = Request::Step::kReading;
    sender_.Hold(true);
    for (const Item& item : request_->items) {
      ApplyToIndex(item);
      if (item.wants_retained && !IsFailure(item.reason)) retained_.Add(item.key);
    }
    retained_.Continue();
    mqtt_.client().context().timers.Arm(timer_, kRetainedWaitMs);
  }
  if (!retained_.is_reading()) Finish();
}

void MqttSubscriber::Finish() {
  timer_.Disarm();
  const std::unique_ptr<Request> request = std::move(request_);
  auto item = request->items.begin();
  for (const Answer& answer : request->answers) {
    std::vector<Reason> reasons(answer.items);
    for (Reason& reason : reasons) reason = (item++)->reason;
    mqtt_.Send(mqtt::EncodeSuback(mqtt_.version(), request->answer, answer.packet_id, reasons));
  }
  sender_.Hold(false);
  mqtt_.UpdatePause();
}

void MqttSubscriber::DropForbidden() {
  std::vector<Item> forbidden;
  for (const auto& [key, options] : record().filters) {
    if (!MaySubscribe(key)) forbidden.push_back({.key = key, .before = options});
  }
  for (const auto& [name, consumer] : record().consumers) {
    const std::string key = mqtt::FilterKeyOf(name);
    if (!record().filters.contains(key) && !MaySubscribe(key)) forbidden.push_back({.key = key});
  }
  bool saves = false;
  for (const Item& item : forbidden) {
    mqtt_.client().Log(base::LogLevel::kInfo,
                       "Removed sub " + base::GoQuote(item.key) + " - not authorized");
    saves |= feeds_.Remove(item.key);
    saves |= SetFilter(item.key, std::nullopt);
    ApplyToIndex(item);
    if (request_ == nullptr || request_->answer != PacketType::kSuback) continue;
    for (Item& asked : request_->items) {
      if (asked.key == item.key) asked.reason = Reason::kNotAuthorized;
    }
  }
  if (saves) mqtt_.session().Save();
}

void MqttSubscriber::Export(handover::Writer& out) const {
  {
    const handover::Writer::Group group(out);
    feeds_.Export(out);
    sender_.Export(out);
    retained_.Export(out);
    if (request_ == nullptr) return;
    out.Enum(request_->answer);
    out.Number(request_->answers[0].packet_id);
    out.Flag(request_->step == Request::Step::kReading);
    ExportItems(0, request_->answers[0].items, out);
  }
  const handover::Writer::Group others(out);
  out.Text(request_->joined);
  size_t first = request_->answers[0].items;
  for (const Answer& answer : std::span(request_->answers).subspan(1)) {
    const handover::Writer::Group one(out);
    out.Number(answer.packet_id);
    ExportItems(first, answer.items, out);
    first += answer.items;
  }
}

void MqttSubscriber::ExportItems(size_t first, size_t count, handover::Writer& out) const {
  for (const Item& item : std::span(request_->items).subspan(first, count)) {
    const handover::Writer::Group one(out);
    out.Text(item.key);
    out.Enum(item.reason);
    out.Flag(item.wants_retained);
    if (item.before) ExportOptions(*item.before, out);
  }
}

// The subscriptions in the index have come with the client.
void MqttSubscriber::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  for (const auto& [key, options] : record().filters) {
    if (!subject::IsValidFilter(mqtt::SplitFilter(key).subject))
      return fields.Fail("an MQTT filter is invalid");
    has_no_local_ |= options.no_local;
  }
  if (feeds_.Restore()) mqtt_.session().MarkChanged();
  feeds_.Import(fields);
  sender_.Import(fields, [this](std::string_view name) { return feeds_.Find(name); });
  retained_.Import(fields);
  if (!fields.more()) return;
  request_ = std::make_unique<Request>(Request{fields.Enum(PacketType::kUnsuback)});
  const auto packet_id = fields.As<uint16_t>();
  if (fields.Flag()) request_->step = Request::Step::kReading;
  ImportItems(packet_id, fields);
  handover::Reader others = in.Group();
  request_->joined = others.Text();
  while (others.more()) {
    handover::Reader one = others.Group();
    ImportItems(one.As<uint16_t>(), one);
  }
}

void MqttSubscriber::ImportItems(uint16_t packet_id, handover::Reader& in) {
  request_->answers.push_back({packet_id, 0});
  for (; in.more(); ++request_->answers.back().items) {
    handover::Reader one = in.Group();
    Item item = {.key = std::string(one.Text()),
                 .reason = one.Enum(Reason::kMaximumConnectTime),
                 .wants_retained = one.Flag()};
    if (one.more()) item.before = ImportOptions(one);
    request_->items.push_back(std::move(item));
  }
}

// The session calls OnSaved() next, which starts the feeds that had not begun.
void MqttSubscriber::OnTakenOver() {
  feeds_.OnTakenOver();
  retained_.Continue();
  if (request_ != nullptr && request_->step == Request::Step::kReading) Finish();
  sender_.OnTakenOver();
}

}  // namespace martlet::session
