#include "session/mqtt/retained_reader.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/go_text.h"
#include "mqtt/headers.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_client.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_sender.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/mqtt_session.h"

namespace martlet::session {

std::string_view RetainedReader::Query::filter() const {
  const mqtt::FilterParts parts = mqtt::SplitFilter(key);
  return is_for_parent ? parts.parent : parts.subject;
}

void RetainedReader::Add(const std::string& key) {
  Push({key, !mqtt::SplitFilter(key).parent.empty()});
}

void RetainedReader::Push(Query query) {
  Remove(query.key);
  const auto added = queries_.insert(queries_.end(), std::move(query));
  by_key_.emplace(added->key, added);
  mqtt_.WatchSubjects(true);
}

void RetainedReader::Remove(std::string_view key) {
  const auto found = by_key_.find(key);
  if (found == by_key_.end()) return;
  const auto query = found->second;
  if (group_ != nullptr && std::erase(group_->queries, &*query) > 0) {
    group_->by_filter.Remove(query->filter(), &*query);
    group_->left.reset();
    call_.reset();
    if (group_->queries.empty()) group_.reset();
  }
  by_key_.erase(found);
  queries_.erase(query);
  if (by_key_.empty()) by_key_.rehash(0);
}

void RetainedReader::Continue(uint64_t delay_ms) {
  if (call_ != nullptr) return;
  if (queries_.empty() && !sender_.has_retained()) return mqtt_.WatchSubjects(false);
  if (queries_.empty() || sender_.is_backed_up()) return sender_.AwaitRoom();
  MqttAccount& account = mqtt_.session().account();
  if (group_ == nullptr) BeginGroup();
  std::vector<std::string> filters;
  filters.reserve(group_->queries.size());
  for (const Query* query : group_->queries)
    filters.push_back(std::string(mqtt::kRetainedPrefix).append(query->filter()));
  group_->offered_bytes = 0;
  account.api().Send(
      call_,
      {.subject = account.ApiSubject("DIRECT.GET", mqtt::kRetainedStream),
       .body = filters.size() == 1 ? mqtt::NextMessagesBody(filters[0], group_->next_sequence)
                                   : mqtt::LastMessagesBody(filters, group_->next_sequence),
       .kind = ApiRequest::Kind::kBatch,
       .delay_ms = delay_ms},
      [this](const mqtt::ApiReply& reply) { OnReply(reply); });
}

void RetainedReader::BeginGroup() {
  constexpr int64_t kRequestBytesMax = 256 << 10;
  constexpr size_t kEscapedBytes = 6;  // of a character in JSON, at most
  const int64_t payload_max = mqtt_.client().parser_limits().payload_bytes_max;
  int64_t room = payload_max > 0 ? std::min(payload_max / 2, kRequestBytesMax) : kRequestBytesMax;
  group_ = std::make_unique<Group>();
  for (Query& query : queries_) {
    room -=
        static_cast<int64_t>(mqtt::kRetainedPrefix.size() + kEscapedBytes * (query.key.size() + 1));
    if (group_->queries.size() >= (room < 0 ? 1 : group_max_)) return;
    group_->queries.push_back(&query);
    group_->by_filter.Add(query.filter(), &query);
    group_->next_sequence = std::min(group_->next_sequence, query.next_sequence);
  }
}

void RetainedReader::FinishGroup() {
  call_.reset();
  group_max_ = std::min(2 * group_max_, kGroupMax);
  const std::unique_ptr<Group> group = std::move(group_);
  for (Query* query : group->queries) {
    query->next_sequence = 1;
    if (!std::exchange(query->is_for_parent, false)) Remove(query->key);
  }
}

void RetainedReader::OnReply(const mqtt::ApiReply& reply) {
  const mqtt::DirectReply found = mqtt::ReadDirectReply(reply.headers);
  const bool is_message = reply.ok() && found.subject.starts_with(mqtt::kRetainedPrefix);
  const bool has_failed = !reply.ok() && !reply.is_temporary;
  // They match too many topics, or it is a nats-server before 2.11, which ignores the filters and
  // looks for the sequence.
  if (group_->queries.size() > 1 &&
      ((has_failed && reply.status != 0) || (is_message && !found.pending) ||
       reply.headers.starts_with("NATS/1.0 404 Message Not Found"))) {
    group_max_ = std::max<size_t>(group_->queries.size() / 4, 1);
    group_.reset();
  } else {
    if (is_message && found.sequence >= group_->next_sequence) OnMessage(found, reply);
    if (has_failed && !reply.lacks_jetstream())
      mqtt_.session().account().LogRarely("Unable to read retained messages: " + reply.description);
    if (has_failed || reply.status == 404 || group_->left == 0U ||
        (reply.status == 204 && found.pending.value_or(0) == 0)) {
      FinishGroup();
    }
  }
  Continue(reply.is_temporary ? mqtt_limits::kRetryMs : 0);
  if (!is_reading()) on_pause_();
}

void RetainedReader::OnMessage(const mqtt::DirectReply& found, const mqtt::ApiReply& reply) {
  // Overlapping filters multiply a batch. Beyond this, the rest is read again when there is room.
  constexpr size_t kOfferedBytesMax = size_t{1} << 20;
  const std::string_view subject = found.subject.substr(mqtt::kRetainedPrefix.size());
  bool is_cut_off = false;
  group_->by_filter.ForEachMatching(subject, [&](Query* query) {
    if (found.sequence < query->next_sequence) return true;
    is_cut_off = group_->offered_bytes > kOfferedBytesMax;
    if (is_cut_off) return false;
    group_->offered_bytes += reply.headers.size() + reply.body.size();
    query->next_sequence = found.sequence + 1;
    Offer(*query, subject, reply);
    return true;
  });
  if (is_cut_off) return call_.reset();
  group_->next_sequence = found.sequence + 1;
  if (found.pending) group_->left = group_->left ? *group_->left - 1 : *found.pending;
}

void RetainedReader::Offer(const Query& query, std::string_view subject,
                           const mqtt::ApiReply& reply) {
  const auto& filters = mqtt_.session().record().filters;
  const auto filter = filters.find(query.key);
  const std::string_view text = mqtt::LastHeader(reply.headers, "Nmqtt-RFlags");
  unsigned flags = 0;
  std::from_chars(text.data(), text.data() + text.size(), flags, 16);
  // An empty one is a deletion.
  if (filter == filters.end() || reply.body.empty() || text.starts_with('-') ||
      mqtt::HidesFromWildcard(query.key, subject) || !MayStillPublish(reply.headers, subject)) {
    return;
  }
  mqtt::FilterOptions options = filter->second;
  if (mqtt_.client().context().options->mqtt.reject_qos2_publish &&
      std::min(options.qos, mqtt::QosOfFlags(flags)) == 2) {
    return mqtt_.session().account().LogRarely(
        "Rejecting retained message with QoS2 for subscription " + base::GoQuote(query.key) +
        ", as configured");
  }
  // It is never repeated, so a client that kept its identifier over a reconnect would drop the
  // next.
  const uint8_t qos_max = mqtt_.session().is_durable() ? 1 : 2;
  options.qos = std::min({options.qos, mqtt::QosOfFlags(flags), qos_max});
  sender_.Take(
      {.options = options, .subject = subject, .headers = reply.headers, .body = reply.body});
}

// A user that this server does not know may be one of another server.
bool RetainedReader::MayStillPublish(std::string_view headers, std::string_view subject) const {
  const std::string_view name = mqtt::LastHeader(headers, "Nmqtt-RSource");
  if (name.empty()) return true;
  const ClientSession& client = mqtt_.client();
  const auth::Directory& directory = client.listener().directory;
  if (const auth::UserPointer user = directory.UserNamed(name))
    return user->permissions.MayPublish(subject) || user->permissions.replies();
  return directory.has_callout() || client.context().options->access.users.empty() ||
         mqtt::LastHeader(headers, "Nmqtt-ROrigin") != client.context().mqtt->server_hash();
}

void RetainedReader::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const Query& query : queries_) {
    const handover::Writer::Group one(out);
    out.Text(query.key);
    out.Flag(query.is_for_parent);
    out.Number(query.next_sequence);
  }
}

void RetainedReader::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    Query query = {std::string(one.Text()), one.Flag(), one.Number()};
    if (!subject::IsValidFilter(query.filter())) return one.Fail("an MQTT filter is invalid");
    Push(std::move(query));
  }
}

}  // namespace martlet::session
