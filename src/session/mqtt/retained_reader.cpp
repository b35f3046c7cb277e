#include "session/mqtt/retained_reader.h"

#include <algorithm>
#include <charconv>
#include <utility>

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
  if (query == queries_.begin()) call_.reset();
  by_key_.erase(found);
  queries_.erase(query);
  if (by_key_.empty()) by_key_.rehash(0);
}

void RetainedReader::Continue(uint64_t delay_ms) {
  if (call_ != nullptr) return;
  if (queries_.empty() && !sender_.has_retained()) return mqtt_.WatchSubjects(false);
  if (queries_.empty() || sender_.is_backed_up()) return sender_.AwaitRoom();
  MqttAccount& account = mqtt_.session().account();
  const Query& query = queries_.front();
  const mqtt::FilterParts parts = mqtt::SplitFilter(query.key);
  const std::string filter =
      std::string(mqtt::kRetainedPrefix).append(query.is_for_parent ? parts.parent : parts.subject);
  account.api().Send(call_,
                     {.subject = account.ApiSubject("DIRECT.GET", mqtt::kRetainedStream),
                      .body = mqtt::NextMessagesBody(filter, query.next_sequence),
                      .kind = ApiRequest::Kind::kBatch,
                      .delay_ms = delay_ms},
                     [this](const mqtt::ApiReply& reply) { OnReply(reply); });
}

void RetainedReader::OnReply(const mqtt::ApiReply& reply) {
  Query& query = queries_.front();
  const mqtt::DirectReply found = mqtt::ReadDirectReply(reply.headers);
  const bool is_message = reply.ok() && found.subject.starts_with(mqtt::kRetainedPrefix);
  if (is_message && found.sequence >= query.next_sequence) {
    query.next_sequence = found.sequence + 1;
    if (found.pending) query.left = query.left ? *query.left - 1 : *found.pending;
    Offer(query, found.subject.substr(mqtt::kRetainedPrefix.size()), reply);
  }
  const bool has_failed = !reply.ok() && !reply.is_temporary;
  if (has_failed && !reply.lacks_jetstream())
    mqtt_.session().account().LogRarely("Unable to read retained messages: " + reply.description);
  if (has_failed || reply.status == 404 || query.left == 0U ||
      (reply.status == 204 && found.pending.value_or(0) == 0)) {
    call_.reset();
    query.next_sequence = 1;
    query.left.reset();
    if (!std::exchange(query.is_for_parent, false)) Remove(query.key);
  }
  Continue(reply.is_temporary ? mqtt_limits::kRetryMs : 0);
  if (!is_reading()) on_pause_();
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
    Push({std::string(one.Text()), one.Flag(), one.Number()});
  }
}

}  // namespace martlet::session
