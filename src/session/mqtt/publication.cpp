#include "session/mqtt/publication.h"

#include <string>
#include <utility>

#include "mqtt/headers.h"
#include "mqtt/sparkplug.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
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
  mqtt::AddHeader("Nmqtt-ROrigin", account.service().server_hash(), headers);
  const ClientSession* const client = message.client;
  if (client != nullptr && client->user() != nullptr && client->login()->jwt() == nullptr) {
    const std::string& user = client->user()->options.name;
    if (!user.empty() && user.find_first_of("\r\n") == user.npos)
      mqtt::AddHeader("Nmqtt-RSource", user, headers);
  }
  if (account.streams().allows_ttl())
    deletes ? mqtt::AddHeader("Nats-TTL", kDeletionTtl, headers) : AddTtl(headers);
  writes.Add({.kind = message.qos > 0 ? StoreQueue::Kind::kRequired : StoreQueue::Kind::kOptional,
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

}  // namespace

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

  const auto store = [&](StoreQueue::Kind kind, AccountId to, std::string_view subject,
                         std::string own_headers) {
    std::string stored_subject;
    stored_subject.reserve(mqtt::kMessagePrefix.size() + subject.size());
    stored_subject.append(mqtt::kMessagePrefix).append(subject);
    writes.Add({.kind = kind,
                .account = to,
                .subject = std::move(stored_subject),
                .headers = std::move(own_headers),
                .body = std::string(message.body)});
  };
  // An importer's limits must not fail the exporter's publish.
  size_t copies = 0;
  account.service().importers().ForEachCopy(
      account.id(), message.subject, [&](AccountId to, std::string_view subject) {
        std::string imported = headers;
        if (!message.message_id.empty()) {
          mqtt::AddHeader("Nats-Msg-Id",
                          std::string(message.message_id) + "-" + std::to_string(++copies),
                          imported);
        }
        store(StoreQueue::Kind::kImported, to, subject, std::move(imported));
      });
  if (!message.message_id.empty()) mqtt::AddHeader("Nats-Msg-Id", message.message_id, headers);
  // One with QoS 2 that has been sent must stay until its exchange is complete.
  if (account.streams().allows_ttl() && message.qos == 1) AddTtl(headers);
  store(StoreQueue::Kind::kRequired, account.id(), message.subject, std::move(headers));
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
  const std::string id = will.qos == 2 ? account.service().NewMessageId() : std::string();
  if (delivers) account.context().stats.mqtt_wills.Add();
  PublishWithCopies({.subject = will.subject,
                     .headers = headers,
                     .body = will.payload,
                     .qos = will.qos,
                     .retain = will.retain,
                     .message_id = id,
                     .delivers = delivers,
                     .stores = stores},
                    nullptr, writes);
}

}  // namespace martlet::session
