#include "session/mqtt/session_feeds.h"

#include <algorithm>
#include <bitset>
#include <utility>

#include "auth/nkey.h"
#include "json/reader.h"
#include "mqtt/packet_ids.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/mqtt_session.h"

namespace martlet::session {
namespace {

// From the answer to STREAM.INFO; 0 if it is none.
uint64_t LastSequenceOfStream(std::string_view body) {
  int64_t last = 0;
  json::ReadObject(body, [&](std::string_view outer, const json::Value& state) {
    if (outer != "state") return;
    json::ReadObject(state.text, [&](std::string_view name, const json::Value& value) {
      if (name == "last_seq") last = value.AsInt().value_or(0);
    }).IgnoreError();
  }).IgnoreError();
  return static_cast<uint64_t>(std::max<int64_t>(last, 0));
}

mqtt::FilterOptions OptionsOfFilter(const mqtt::SessionRecord& record, std::string_view key) {
  const auto filter = record.filters.find(key);
  return filter == record.filters.end() ? mqtt::FilterOptions{.qos = mqtt::kUnsubscribed}
                                        : filter->second;
}

}  // namespace

std::string SharedConsumerName(std::string_view key) { return "share_" + auth::ShortHash(key); }

SessionFeeds::~SessionFeeds() {
  for (const auto& [key, feed] : feeds_) {
    if (!feed->group().empty()) sender_.Forget(*feed);
  }
}

MqttAccount& SessionFeeds::account() const { return mqtt_.session().account(); }
mqtt::SessionRecord& SessionFeeds::record() const { return mqtt_.session().record(); }

bool SessionFeeds::Restore() {
  mqtt::SessionRecord& own = record();
  if (!own.sent) {
    own.sent.emplace();
    for (const auto& [key, consumer] : own.consumers)
      own.sent->emplace(consumer.name, mqtt::kUnknownSequence);
  }
  if (own.releases) AddFeed({}, *own.releases, false);
  bool is_changed = false;
  for (auto one = own.consumers.begin(); one != own.consumers.end();) {
    const std::string key = mqtt::FilterKeyOf(one->first);
    const bool is_repeated = Find(one->second.name) != nullptr;
    // nats-server takes a shared filter for an ordinary one.
    if ((own.filters.contains(key) || !one->second.history.empty()) && !is_repeated &&
        subject::IsValidFilter(key) && !key.starts_with("$share.")) {
      AddFeed(key, (one++)->second, false);
      ConsumerFeed& feed = *unsaved_.back();
      feed.SetOptions(OptionsOfFilter(own, key));
      if (feed.has_qos2() && !feed.reserves_ids()) range_owners_.emplace(feed.id_range(), &feed);
      continue;
    }
    if (!is_repeated) own.obsolete.push_back(one->second.name);
    own.changed.insert(key);
    one = own.consumers.erase(one);
    is_changed = true;
  }
  std::erase_if(*own.sent, [this](const auto& entry) { return Find(entry.first) == nullptr; });
  for (const auto& [key, options] : own.filters) {
    if (options.qos > 0) is_changed |= Update(key);
  }
  return is_changed;
}

void SessionFeeds::AwaitRepeats() {
  repeating_ = static_cast<size_t>(
      std::ranges::count_if(feeds_, [](const auto& entry) { return entry.second->may_repeat(); }));
  if (repeating_ > 0) sender_.AwaitRepeats();
}

void SessionFeeds::OnRepeated() {
  if (repeating_ > 0 && --repeating_ == 0) sender_.OnRepeated();
}

void SessionFeeds::AddFeed(const std::string& key, mqtt::StoredConsumer& consumer, bool is_new) {
  uint64_t& sent = (*record().sent)[consumer.name];
  if (key.empty()) sent = 0;
  AddFeed(std::make_unique<ConsumerFeed>(*this, key, consumer, sent, is_new));
}

void SessionFeeds::AddFeed(std::unique_ptr<ConsumerFeed> feed) {
  ConsumerFeed* const added = unsaved_.emplace_back(feed.get());
  by_name_.emplace(added->name(), added);
  feeds_.emplace(added->key(), std::move(feed));
}

bool SessionFeeds::Update(const std::string& key) {
  mqtt::FilterOptions options = OptionsOfFilter(record(), key);
  const bool is_removed = options.qos == mqtt::kUnsubscribed;
  const bool drains = is_removed || options.qos == 0;
  if (drains && !MustDrain(key, options.qos)) return Remove(key);
  const bool is_changed = drains || AddConsumers(key, options.qos);
  for (auto [one, end] = feeds_.equal_range(key); one != end; ++one) {
    if (is_removed) options.no_local = one->second->options().no_local;
    SetOptions(*one->second, options);
  }
  if (is_changed) record().changed.insert(key);
  if (is_removed) sender_.Flush();
  return is_changed;
}

// Stored messages outlast a change to QoS 0. After an UNSUBSCRIBE only those that were sent do.
bool SessionFeeds::MustDrain(const std::string& key, uint8_t qos) const {
  const auto [first, end] = feeds_.equal_range(key);
  return std::any_of(first, end, [&](const auto& entry) {
    const ConsumerFeed& feed = *entry.second;
    if (feed.stored() == nullptr || feed.is_new()) return false;
    return qos == 0 || (mqtt_.session().is_durable() &&
                        (feed.is_behind() || !sender_.Unreceived(feed).empty()));
  });
}

// Returns whether the record has changed.
bool SessionFeeds::AddConsumers(const std::string& key, uint8_t qos) {
  mqtt::SessionRecord& own = record();
  const bool needs_releases = qos == 2 && mqtt_.session().is_durable() && !own.releases;
  if (needs_releases) {
    // A name of its own, because that of the session before may still be deleted.
    const std::string name = std::string(mqtt::kReleaseConsumerPrefix) + NewConsumerName();
    const std::string subject = "$MQTT.deliver.pubrel." + mqtt_.hash();
    own.releases = {name, subject, MakeConfig(name, subject, {})};
    AddFeed({}, *own.releases, true);
  }
  if (Has(key)) return needs_releases;
  if (!mqtt::SplitFilter(key).group.empty()) {
    AddFeed(std::make_unique<ConsumerFeed>(*this, key, SharedConsumerName(key)));
    return needs_releases;
  }
  const std::string name = NewConsumerName();
  const std::string subject = "$MQTT.sub." + auth::NewNuid();
  AddFeed(key, own.consumers[key] = {name, subject, MakeConfig(name, subject, key)}, true);
  return true;
}

void SessionFeeds::SetOptions(ConsumerFeed& feed, const mqtt::FilterOptions& options) {
  if (options.qos == 2 && !feed.has_qos2() && feed.stored() != nullptr &&
      mqtt_.session().is_durable()) {
    const ConsumerFeed* const owner = range_owners_.emplace(feed.id_range(), &feed).first->second;
    feed.stored()->reserves_ids = owner != &feed;
  }
  feed.SetOptions(options);
}

bool SessionFeeds::Remove(const std::string& key) {
  if (!Has(key)) return false;
  mqtt::SessionRecord& own = record();
  for (auto [one, end] = feeds_.equal_range(key); one != end; one = feeds_.erase(one)) {
    ConsumerFeed* const feed = one->second.get();
    sender_.Forget(*feed);
    std::erase(unsaved_, feed);
    std::erase(unstarted_, feed);
    std::erase(starting_, feed);
    std::erase(awaiting_room_, feed);
    awaiting_sequence_.erase(feed);
    std::erase_if(range_owners_, [&](const auto& entry) { return entry.second == feed; });
    if (feed->stored() != nullptr) {
      if (feed->may_repeat()) OnRepeated();
      own.sent->erase(feed->name());
    }
    if (Find(feed->name()) == feed) by_name_.erase(feed->name());
  }
  if (!mqtt::SplitFilter(key).group.empty()) own.LeaveShared(key);
  const std::string parent = std::string(mqtt::SplitFilter(key).parent).append(mqtt::kParentSuffix);
  for (const std::string* name : {&key, &parent}) {
    if (const auto consumer = own.consumers.extract(*name))
      own.obsolete.push_back(consumer.mapped().name);
  }
  own.changed.insert(key);
  sender_.DeleteReleases();
  sender_.Flush();
  return true;
}

bool SessionFeeds::Restart(std::string_view name) {
  ConsumerFeed* const feed = Find(name);
  if (feed == nullptr || !feed->exists()) return false;
  feed->Stop();
  unsaved_.push_back(feed);
  return true;
}

void SessionFeeds::OnDrained(const ConsumerFeed& feed) {
  const auto [first, end] = feeds_.equal_range(feed.key());
  if (std::all_of(first, end, [](const auto& entry) { return entry.second->is_drained(); }))
    host_.OnFeedDrained(std::string(feed.key()));
}

void SessionFeeds::MarkChanged(const std::string& key) {
  record().changed.insert(key);
  mqtt_.session().MarkChanged();
}

// The delay lets one request serve all filters of a packet.
void SessionFeeds::AskLastSequence(ConsumerFeed& feed, uint64_t delay_ms) {
  awaiting_sequence_.insert(&feed);
  account().api().Send(
      sequence_call_,
      {.subject = account().ApiSubject("STREAM.INFO", mqtt::kMessageStream), .delay_ms = delay_ms},
      [this](const mqtt::ApiReply& reply) { OnLastSequence(reply); });
}

// Without an answer, the change applies to all that a feed has not got yet.
void SessionFeeds::OnLastSequence(const mqtt::ApiReply& reply) {
  const uint64_t last = LastSequenceOfStream(reply.body);
  for (ConsumerFeed* const feed : std::exchange(awaiting_sequence_, {})) {
    feed->OnLastSequence(last);
    MarkChanged(feed->key());
  }
  mqtt_.session().Save();
  host_.OnFeedsProgress();
}

// Its name decides its range of packet identifiers, so one is drawn until that is free.
std::string SessionFeeds::NewConsumerName() const {
  std::bitset<mqtt::kConsumerRanges> used;
  for (const auto& [range, feed] : range_owners_) used.set(range);
  // The others may be raised to QoS 2 later.
  if (feeds_.size() < mqtt::kConsumerRanges) {
    for (const auto& [key, feed] : feeds_) used.set(feed->id_range());
  }
  for (;;) {
    std::string name = mqtt_.hash() + "_" + auth::NewNuid();
    if (used.all() || !used.test(mqtt::RangeOf(name))) return name;
  }
}

std::string SessionFeeds::MakeConfig(std::string_view name, std::string_view deliver_subject,
                                     std::string_view key) const {
  const Options& options = *account().context().options;
  const mqtt::FilterParts parts = mqtt::SplitFilter(key);
  std::vector<std::string> filters;
  if (key.empty()) filters.push_back(std::string(mqtt::kReleasePrefix) + mqtt_.hash());
  for (const std::string_view filter : {parts.subject, parts.parent}) {
    if (!filter.empty()) filters.push_back(std::string(mqtt::kMessagePrefix).append(filter));
  }
  // The windows of all members add up, and a new connection must get all releases at once.
  const bool has_one_window = !key.empty() && parts.group.empty();
  return mqtt::ConsumerConfig(
      {.name = name,
       .deliver_subject = deliver_subject,
       .filters = filters,
       .ack_wait_ns = static_cast<int64_t>(mqtt_limits::AckWaitMs(options)) * 1'000'000,
       .max_ack_pending = has_one_window ? mqtt_limits::MaxAckPending(options) : UINT16_MAX,
       .inactive_threshold_ns = options.mqtt.consumer_inactive_threshold.count(),
       .memory_storage = options.mqtt.consumer_memory_storage});
}

std::string SessionFeeds::ConfigOf(const ConsumerFeed& feed) const {
  return feed.stored() != nullptr ? feed.stored()->config : MakeConfig(feed.name(), {}, feed.key());
}

std::string SessionFeeds::PullSubject(const ConsumerFeed& feed) const {
  return "$MQTT.sub." + record().connection + "." + feed.name();
}

void SessionFeeds::Start() {
  for (ConsumerFeed* const feed : std::exchange(unsaved_, {})) {
    if (feed->has_releases()) {
      feed->Start();
    } else {
      unstarted_.insert(feed->may_repeat() ? unstarted_.begin() : unstarted_.end(), feed);
    }
  }
  OnProgress();
}

void SessionFeeds::StartMore() {
  // The requests of other clients must not wait behind thousands.
  constexpr size_t kStartingMax = 64;
  // A message must not be sent again before its release is known.
  const auto releases = feeds_.find(std::string_view());
  if (releases != feeds_.end() && !releases->second->is_caught_up()) return;
  for (; !unstarted_.empty() && starting_.size() < kStartingMax; unstarted_.pop_front()) {
    if (unstarted_.front()->Start()) starting_.push_back(unstarted_.front());
  }
}

void SessionFeeds::OnProgress(const ConsumerFeed* started) {
  std::erase(starting_, started);
  StartMore();
  host_.OnFeedsProgress();
}

void SessionFeeds::OnFailed(const ConsumerFeed& feed, const mqtt::ApiReply& reply) {
  std::erase(starting_, &feed);
  host_.OnFeedFailed(std::string(feed.key()), reply);
  StartMore();
}

bool SessionFeeds::has_unsaved_filters() const {
  return std::ranges::any_of(unsaved_,
                             [](const ConsumerFeed* feed) { return !feed->has_releases(); });
}

bool SessionFeeds::IsReady(std::string_view key) const {
  const auto are_ready = [this](std::string_view its_key) {
    const auto [first, end] = feeds_.equal_range(its_key);
    return std::all_of(first, end, [this](const auto& entry) {
      return entry.second->exists() && !awaiting_sequence_.contains(entry.second.get());
    });
  };
  return !Has(key) || (are_ready(key) && are_ready({}));
}

ConsumerFeed* SessionFeeds::Find(std::string_view name) const {
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? nullptr : found->second;
}

void SessionFeeds::AwaitRoom(ConsumerFeed& feed) {
  if (std::ranges::find(awaiting_room_, &feed) == awaiting_room_.end())
    awaiting_room_.push_back(&feed);
  sender_.AwaitRoom();
}

void SessionFeeds::OnRoom() {
  for (ConsumerFeed* const feed : std::exchange(awaiting_room_, {})) feed->OnRoom();
}

void SessionFeeds::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const auto& [key, feed] : feeds_) {
    const handover::Writer::Group one(out);
    out.Text(feed->name());
    feed->Export(out);
  }
}

void SessionFeeds::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    if (ConsumerFeed* const feed = Find(one.Text())) feed->Import(one);
  }
}

void SessionFeeds::OnTakenOver() {
  AwaitRepeats();
  for (const auto& [key, feed] : feeds_) feed->OnTakenOver();
}

}  // namespace martlet::session
