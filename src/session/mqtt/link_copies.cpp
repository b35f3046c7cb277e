#include "session/mqtt/link_copies.h"

#include <string>
#include <utility>

#include "mqtt/headers.h"
#include "mqtt/topic.h"
#include "mqtt/write_order.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"
#include "subject/cluster_scope.h"

namespace martlet::session {
namespace {

// Such a copy follows no further import, so that imports on both sides cannot pass it for ever.
constexpr std::string_view kLinkImportHeader = "Nmqtt-Imported";

bool IsSubjectOfTopic(std::string_view subject, const Options& options) {
  return subject::IsValidLiteral(subject) && !mqtt::IsServerSubject(subject) &&
         mqtt_limits::FitsAsSubject(subject.size(), options);
}

bool HasStreamsInCluster(MqttService& service, AccountId account) {
  return service.importers().StreamsOf(account) == Importers::Streams::kInCluster;
}

void CopyToImporters(MqttService& service, const Message& message, std::string_view subject) {
  const std::string_view block = message.payload.substr(0, message.header_bytes);
  const mqtt::Marks marks = mqtt::ReadMarks(block);
  if (marks.qos == 0 || marks.is_from_stream || !mqtt::LastHeader(block, kLinkImportHeader).empty())
    return;
  StoreQueue& writes = service.AccountOf(message.account).own_writes();
  if (!HasRoomForCopies(writes)) return;
  std::string id(marks.qos == 2 ? mqtt::LastHeader(block, "Nats-Msg-Id") : "");
  if (marks.qos == 2 && (!id.starts_with(mqtt::kQos2IdPrefix) || id.find('\r') != id.npos))
    id = service.NewMessageId();
  std::string headers = mqtt::StoredHeaders(block);
  mqtt::AddHeader(kLinkImportHeader, "1", headers);
  StoreImportedCopies({.subject = subject,
                       .headers = {},
                       .body = message.payload.substr(block.size()),
                       .message_id = id},
                      headers, writes, /*only_in_cluster=*/true);
}

// An account without streams on this side is sent no copies, so the messages stand in for them.
void CopyLiveMessages(MqttService& service, const Message& run, const delivery::Source& source) {
  const Options& options = *service.context().options;
  // A hub sends the message to each member.
  if (source.origin == Origin::kUplink && options.cluster.port != 0) return;
  if (!service.importers().HasAny(run.account) || run.reply.starts_with("$JS.ACK.")) return;
  for (uint32_t i = 0; i < run.count; ++i) {
    const Message one = run.Part(i, 1);
    const std::string_view block = one.payload.substr(0, one.header_bytes);
    if (block == mqtt::kPlainHeaders || block.find("\nNmqtt-Pub") == block.npos) continue;
    if (!IsSubjectOfTopic(run.subject, options) || HasStreamsInCluster(service, run.account))
      return;
    CopyToImporters(service, one, run.subject);
  }
}

// Returns whether the copy is still needed as it came. `mapped` is empty if the message is dropped.
bool MapCopy(MqttService& service, const Message& copy, std::string_view prefix,
             std::string_view mapped, const delivery::Source& source) {
  const std::optional<mqtt::WriteTag> tag = mqtt::WriteTag::Parse(copy.reply);
  if (!tag && !copy.reply.empty()) return true;  // its sender does not say whose streams it uses
  // The sessions behind the link read the same stream, and no mapping applies to them.
  const bool is_shared = tag && tag->is_local == 0;
  if (mapped.empty()) return is_shared;
  const std::string subject = std::string(prefix).append(mapped);
  const std::string_view body = copy.payload.substr(copy.header_bytes);
  const std::string headers = mqtt::ReplaceHeader(copy.payload.substr(0, copy.header_bytes),
                                                  "Nmqtt-RTopic", mqtt::SubjectToTopic(mapped));
  if (!is_shared) {
    ShardContext& context = service.context();
    Message renamed = service.bus().Compose(copy.account, subject, headers, body);
    renamed.set_leaf_origin(copy.leaf_origin());
    context.delivery->PublishLinked(renamed, std::string_view(), source,
                                    context.cache.Match(copy.account, subject));
    return false;
  }
  if (!HasStreamsInCluster(service, copy.account)) return true;
  MqttAccount& account = service.AccountOf(copy.account);
  if (!account.has_local_streams() || !HasRoomForCopies(account.own_writes())) return true;
  const std::string id = IdOfCopy(mqtt::LastHeader(headers, "Nats-Msg-Id"), account.name(), {});
  account.own_writes().Add({.kind = StoreQueue::Kind::kOptional,
                            .account = copy.account,
                            .subject = subject,
                            .headers = mqtt::ReplaceHeader(headers, "Nats-Msg-Id", id),
                            .body = std::string(body)});
  return true;
}

}  // namespace

bool PassLinkCopies(MqttService& service, const Message& run, const leaf::Rules& rules,
                    const delivery::Source& source) {
  if (!subject::IsMqttCopy(run.subject)) {
    CopyLiveMessages(service, run, source);
    return true;
  }
  ShardContext& context = service.context();
  const bool is_retained = run.subject.starts_with(mqtt::kRetainedPrefix);
  const std::string_view prefix = is_retained ? mqtt::kRetainedPrefix : mqtt::kMessagePrefix;
  const std::string_view own = run.subject.substr(prefix.size());
  if (run.count != 1 || !IsSubjectOfTopic(own, *context.options) || !rules.Takes(own)) return true;
  std::string buffer;
  std::string_view mapped = MapSubject(context, run.account, own, buffer).subject;
  if (mapped != own && !IsSubjectOfTopic(mapped, *context.options)) mapped = {};
  if (!is_retained && !mapped.empty() && service.importers().HasAny(run.account) &&
      HasStreamsInCluster(service, run.account)) {
    CopyToImporters(service, run, mapped);
  }
  return mapped == own || MapCopy(service, run, prefix, mapped, source);
}

}  // namespace martlet::session
