#include "session/mqtt/publication.h"

#include <string>
#include <utility>

#include "auth/nkey.h"
#include "mqtt/headers.h"
#include "mqtt/sparkplug.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/copy_scope.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "subject/reserved.h"

namespace martlet::session {
namespace {

// Frees the space of a message that has expired.
void AddTtl(std::string& headers) {
  if (headers.find("Nmqtt-Expires") == std::string::npos) return;
  const auto left = mqtt::ReadMarks(headers).SecondsLeft(mqtt_limits::UnixMs());
  if (left != 0U) mqtt::AddHeader("Nats-TTL", std::to_string(left.value_or(1)) + "s", headers);
}

void StoreRetained(const Publication& message, std::string headers, StoreQueue& writes) {
  // A deletion stays for a while, because a nats-server learns of it only by reading it.
  constexpr std::string_view kDeletionTtl = "1h";
  MqttAccount& account = writes.account();
  // QoS 0 must go on without a quorum.
  if (message.qos == 0 && writes.is_full() && writes.is_stalled())
    return account.context().stats.mqtt_store_failures.Add();
  const bool deletes = message.body.empty();
  if (deletes) headers = mqtt::kPlainHeaders;
  mqtt::AddHeader("Nmqtt-RTopic", mqtt::SubjectToTopic(message.subject), headers);
  mqtt::AddHeader("Nmqtt-RFlags",
                  (deletes ? "-" : "") + std::to_string(mqtt::PublishFlags(message.qos, true)),
                  headers);
  const auto fits = [](std::string_view text) {
    return !text.empty() && text.find_first_of("\r\n") == text.npos;
  };
  mqtt::AddHeader("Nmqtt-ROrigin",
                  fits(message.server) ? message.server : account.service().server_hash(), headers);
  if (fits(message.user)) mqtt::AddHeader("Nmqtt-RSource", message.user, headers);
  if (account.streams().allows_ttl())
    deletes ? mqtt::AddHeader("Nats-TTL", kDeletionTtl, headers) : AddTtl(headers);
  if (message.is_claimed_will) mqtt::AddHeader("Nats-Msg-Id", message.message_id, headers);
  writes.Add({.kind = message.qos > 0 || message.is_claimed_will ? StoreQueue::Kind::kRequired
                                                                 : StoreQueue::Kind::kOptional,
              .account = account.id(),
              .subject = std::string(mqtt::kRetainedPrefix).append(message.subject),
              .headers = std::move(headers),
              .body = std::string(message.body)});
}

void PublishCertificate(const Publication& birth, StoreQueue& writes) {
  const std::string subject = std::string(mqtt::kCertificatePrefix).append(birth.subject);
  std::string headers;
  mqtt::MakeHeaders({.retain = true}, {}, 0, headers);
  MqttAccount& account = writes.account();
  if (!birth.body.empty()) account.bus().Send(account.id(), subject, {}, headers, birth.body);
  StoreRetained({.subject = subject, .headers = {}, .body = birth.body, .qos = birth.qos}, headers,
                writes);
}

std::string SubjectOfCopy(std::string_view subject) {
  std::string stored;
  stored.reserve(mqtt::kMessagePrefix.size() + subject.size());
  stored.append(mqtt::kMessagePrefix).append(subject);
  return stored;
}

void SendUnconfirmed(ShardContext& context, const Message& copy, const delivery::Source* link) {
  if (link == nullptr) {
    context.delivery->Publish(copy, nullptr);
  } else {
    context.delivery->PublishLinked(copy, std::string_view(), *link,
                                    context.cache.Match(copy.account, copy.subject));
  }
}

}  // namespace

MappedSubject MapSubject(ShardContext& context, AccountId account, std::string_view subject,
                         std::string& buffer) {
  const accounts::Routing* const routing = context.versions.RoutingOf(account);
  if (routing == nullptr || routing->mappings.empty()) return {subject};
  const uint32_t place = context.cache.Match(account, subject).mapping;
  if (place == subject::MatchResult::kNoMapping) return {subject};
  const accounts::Mapping& mapping = routing->mappings[place];
  subject = mapping.Apply(subject, context.cluster_name, context.random, buffer);
  if (!mqtt_limits::FitsAsSubject(subject.size(), *context.options)) subject = {};
  return {subject, mapping.is_random()};
}

std::string_view RetainingUser(const ClientSession& client) {
  if (client.user() == nullptr || client.login()->jwt() != nullptr) return {};
  return client.user()->options.name;
}

void PublishWithCopies(Publication message, Recipient* publisher, StoreQueue& writes) {
  MqttAccount& account = writes.account();
  const mqtt::Sparkplug sparkplug = mqtt::SparkplugKindOf(message.subject);
  std::string stamped;
  if (sparkplug == mqtt::Sparkplug::kDeath && !message.body.empty())
    message.body = stamped = mqtt::WithSparkplugTimestamp(message.body, mqtt_limits::UnixMs());
  if (message.delivers &&
      !account.bus().Send(account.id(), message.subject, message.reply, message.headers,
                          message.body, publisher) &&
      message.qos == 0 && !message.retain) {
    account.context().stats.unwanted.Add();
  }
  if (!message.stores) return;
  if (sparkplug == mqtt::Sparkplug::kBirth) PublishCertificate(message, writes);
  StoreCopies(message, writes);
}

void StoreCopies(const Publication& message, StoreQueue& writes) {
  if (message.qos == 0 && !message.retain) return;
  MqttAccount& account = writes.account();
  std::string headers = mqtt::StoredHeaders(message.headers);
  if (message.retain) StoreRetained(message, headers, writes);
  if (message.qos == 0) return;

  const std::vector<Importers::Copy> copies =
      account.service().importers().CopiesOf(account.id(), message.subject);
  Publication named = message;
  std::string id;
  std::string with_trail;
  if (!copies.empty() && HasLeafLinks(*account.context().options)) {
    // A linked server with the same imports makes the same copies.
    if (named.message_id.empty()) named.message_id = id = account.service().NewMessageId();
    with_trail = headers;
    mqtt::AddHeader(kCopyTrailHeader,
                    ExtendCopyTrail(account.context(), {}, account.id(), message.subject),
                    with_trail);
  }
  StoreImportedCopies(named, copies, with_trail.empty() ? headers : with_trail, writes, nullptr);
  if (!named.message_id.empty()) mqtt::AddHeader("Nats-Msg-Id", named.message_id, headers);
  // One with QoS 2 that has been sent must stay until its exchange is complete.
  if (account.streams().allows_ttl() && message.qos == 1) AddTtl(headers);
  writes.Add({.kind = StoreQueue::Kind::kRequired,
              .account = account.id(),
              .subject = SubjectOfCopy(message.subject),
              .headers = std::move(headers),
              .body = std::string(message.body)});
}

void StoreImportedCopies(const Publication& message, const std::vector<Importers::Copy>& copies,
                         std::string_view headers, StoreQueue& writes,
                         const delivery::Source* link) {
  MqttService& service = writes.account().service();
  Importers& importers = service.importers();
  // The account of a link need not have streams here, and must not get them for this.
  const bool may_spool = link == nullptr || (writes.account().has_local_streams() &&
                                             importers.StreamsOf(writes.account().id()) ==
                                                 Importers::Streams::kInCluster);
  for (const Importers::Copy& copy : copies) {
    Importers::Streams streams = importers.StreamsOf(copy.account);
    if (streams != Importers::Streams::kInCluster && importers.MayLackLeader(copy.account) &&
        service.AccountOf(copy.account).has_local_streams()) {
      streams = Importers::Streams::kInCluster;
    }
    std::string subject = SubjectOfCopy(copy.subject);
    // A linked server may want it for imports of its own.
    if (streams == Importers::Streams::kNone &&
        !service.bus().HasInterest(copy.account, subject, mqtt::kMessagePrefix))
      continue;
    const MqttAccount& importer = service.AccountOf(copy.account);
    std::string own(headers);
    if (!message.message_id.empty())
      mqtt::AddHeader("Nats-Msg-Id", IdOfCopy(message.message_id, importer.name(), copy.subject),
                      own);
    if (streams == Importers::Streams::kNone ||
        (streams == Importers::Streams::kRemote && importer.has_local_streams())) {
      // The answers of other domains do not count, so none would come.
      SendUnconfirmed(service.context(),
                      service.bus().Compose(copy.account, subject, own, message.body), link);
      continue;
    }
    // An importer's limits must not fail the exporter's publish.
    writes.Add({.kind = StoreQueue::Kind::kImported,
                .account = copy.account,
                .subject = std::move(subject),
                .headers = std::move(own),
                .body = std::string(message.body),
                .source = std::string(may_spool ? message.subject : std::string_view())});
  }
}

std::string ExtendCopyTrail(const ShardContext& context, std::string_view trail, AccountId account,
                            std::string_view subject) {
  Message place;
  place.account = account;
  place.subject = subject;
  const delivery::TrailStep step = context.TrailStepFor(place);
  return std::string(trail).append(step.data(), step.size());
}

std::string IdOfCopy(std::string_view id, std::string_view account, std::string_view subject) {
  return std::string(id) + "-" + auth::ShortHash(std::string(account).append(" ").append(subject));
}

bool HasRoomForCopies(const StoreQueue& writes) {
  if (!writes.is_overfull()) return true;
  writes.account().context().stats.mqtt_store_failures.Add();
  writes.account().LogRarely("MQTT copies of NATS messages are dropped: JetStream is behind");
  return false;
}

void PublishWill(const mqtt::Will& will, StoreQueue& writes, bool delivers, bool stores) {
  MqttAccount& account = writes.account();
  // It may come from a record.
  if (!subject::IsValidLiteral(will.subject) || mqtt::IsServerSubject(will.subject) ||
      !mqtt_limits::FitsAsSubject(will.subject.size(), *account.context().options)) {
    return;
  }
  std::string headers;
  mqtt::MakeHeaders({.qos = will.qos, .retain = will.retain}, will.properties,
                    mqtt_limits::UnixMs(), headers);
  const std::string id =
      will.qos == 2 && will.id.empty() ? account.service().NewMessageId() : will.id;
  delivers &= will.failures == 0;
  if (delivers) account.context().stats.mqtt_wills.Add();
  PublishWithCopies({.subject = will.subject,
                     .headers = headers,
                     .body = will.payload,
                     .qos = will.qos,
                     .retain = will.retain,
                     .message_id = id,
                     .user = will.user,
                     .server = will.server,
                     .delivers = delivers,
                     .stores = stores,
                     .is_claimed_will = !will.id.empty()},
                    nullptr, writes);
}

}  // namespace martlet::session
