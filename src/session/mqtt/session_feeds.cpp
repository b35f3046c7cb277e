#include "session/mqtt/session_feeds.h"

#include <algorithm>
#include <bitset>
#include <utility>

#include "auth/nkey.h"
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
  if (own.releases) AddFeed({}, *own.releases, false);
  bool is_changed = false;
  for (auto one = own.consumers.begin(); one != own.consumers.end();) {
    const std::string key = mqtt::FilterKeyOf(one->first);
    const auto filter = own.filters.find(key);
    // nats-server takes a shared filter for an ordinary one.
    if (filter != own.filters.end() && filter->second.qos > 0 &&
        mqtt::SplitFilter(key).group.empty()) {
      AddFeed(key, (one++)->second, false);
      continue;
    }
    own.obsolete.push_back(one->second.name);
    one = own.consumers.erase(one);
    is_changed = true;
  }
  for (const auto& [key, options] : own.filters) {
    if (options.qos > 0) is_changed |= Update(key);
  }
  return is_changed;
}

void SessionFeeds::AddFeed(const std::string& key, const mqtt::StoredConsumer& consumer,
                           bool is_new) {
  auto feed = std::make_unique<ConsumerFeed>(*this, key, consumer, is_new);
  unstarted_.push_back(feed.get());
  feeds_.emplace(key, std::move(feed));
}

bool SessionFeeds::Update(const std::string& key) {
  mqtt::SessionRecord& own = record();
  const auto filter = own.filters.find(key);
  if (filter == own.filters.end() || filter->second.qos == 0) return RemoveAll(key);
  bool is_changed = false;
  if (filter->second.qos == 2 && mqtt_.session().is_durable() && !own.releases) {
    // A name of its own, because that of the session before may still be deleted.
    const std::string name = std::string(mqtt::kReleaseConsumerPrefix) + NewConsumerName();
    const std::string subject = "$MQTT.deliver.pubrel." + mqtt_.hash();
    own.releases = {name, subject, MakeConfig(name, subject, {})};
    AddFeed({}, *own.releases, true);
    is_changed = true;
  }
  if (!feeds_.contains(key) && !mqtt::SplitFilter(key).group.empty()) {
    AddFeed(key, {.name = SharedConsumerName(key), .deliver_subject = {}, .config = {}}, false);
  } else if (!feeds_.contains(key)) {
    const std::string name = NewConsumerName();
    const std::string subject = "$MQTT.sub." + auth::NewNuid();
    AddFeed(key, own.consumers[key] = {name, subject, MakeConfig(name, subject, key)}, true);
    is_changed = true;
  }
  for (auto [one, end] = feeds_.equal_range(key); one != end; ++one)
    one->second->set_options(filter->second);
  return is_changed;
}

bool SessionFeeds::RemoveAll(const std::string& key) {
  if (!feeds_.contains(key)) return false;
  for (auto [one, end] = feeds_.equal_range(key); one != end; one = feeds_.erase(one)) {
    ConsumerFeed* const feed = one->second.get();
    sender_.Forget(*feed);
    const auto place = std::ranges::find(unstarted_, feed);
    if (place < unstarted_.begin() + static_cast<ptrdiff_t>(startable_)) --startable_;
    if (place != unstarted_.end()) unstarted_.erase(place);
    std::erase(awaiting_room_, feed);
  }
  mqtt::SessionRecord& own = record();
  if (!mqtt::SplitFilter(key).group.empty()) own.LeaveShared(key);
  const std::string parent = std::string(mqtt::SplitFilter(key).parent).append(mqtt::kParentSuffix);
  for (const std::string* name : {&key, &parent}) {
    if (const auto consumer = own.consumers.extract(*name))
      own.obsolete.push_back(consumer.mapped().name);
  }
  sender_.OnSettled();
  sender_.Flush();
  return true;
}

// Its name decides its range of packet identifiers, so one is drawn until that is free.
std::string SessionFeeds::NewConsumerName() const {
  std::bitset<mqtt::kConsumerRanges> used;
  for (const auto& [key, feed] : feeds_) {
    if (feed->qos() == 2) used.set(feed->id_range());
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
  const mqtt::SessionRecord& own = record();
  if (feed.has_releases()) return own.releases->config;
  const auto found = own.consumers.find(feed.key());
  if (found != own.consumers.end() && found->second.name == feed.name())
    return found->second.config;
  for (const auto& [key, consumer] : own.consumers) {
    if (consumer.name == feed.name()) return consumer.config;
  }
  return MakeConfig(feed.name(), {}, feed.key());
}

std::string SessionFeeds::PullSubject(const ConsumerFeed& feed) const {
  return "$MQTT.sub." + record().connection + "." + feed.name();
}

void SessionFeeds::Start() {
  startable_ = unstarted_.size();
  OnProgress();
}

// A message must not be sent again before its release is known.
void SessionFeeds::OnProgress() {
  const auto releases = feeds_.find(std::string_view());
  const auto end = unstarted_.begin() + static_cast<ptrdiff_t>(startable_);
  if (releases == feeds_.end() || releases->second->is_caught_up()) {
    std::for_each(unstarted_.begin(), end, [](ConsumerFeed* feed) { feed->Start(); });
    unstarted_.erase(unstarted_.begin(), end);
    startable_ = 0;
  } else if (std::find(unstarted_.begin(), end, releases->second.get()) != end) {
    releases->second->Start();
  }
  host_.OnFeedsProgress();
}

void SessionFeeds::OnFailed(const ConsumerFeed& feed, const mqtt::ApiReply& reply) {
  host_.OnFeedFailed(std::string(feed.key()), reply);
}

bool SessionFeeds::has_unsaved_filters() const {
  return std::any_of(unstarted_.begin() + static_cast<ptrdiff_t>(startable_), unstarted_.end(),
                     [](const ConsumerFeed* feed) { return !feed->has_releases(); });
}

bool SessionFeeds::IsReady(std::string_view key) const {
  const auto exist = [this](std::string_view its_key) {
    const auto [first, end] = feeds_.equal_range(its_key);
    return std::all_of(first, end, [](const auto& entry) { return entry.second->exists(); });
  };
  return !feeds_.contains(key) || (exist(key) && exist({}));
}

ConsumerFeed* SessionFeeds::Find(std::string_view name) const {
  for (const auto& [key, feed] : feeds_) {
    if (feed->name() == name) return feed.get();
  }
  return nullptr;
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
  for (const auto& [key, feed] : feeds_) feed->OnTakenOver();
}

}  // namespace martlet::session
