#include "session/mqtt/mqtt_connect.h"

#include <algorithm>

#include "auth/nkey.h"
#include "mqtt/properties.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/publication.h"

namespace martlet::session {

using mqtt::Reason;
using proto::CloseReason;

mqtt::Fault CheckWill(const mqtt::Connect& connect, const ClientSession& client) {
  if (!connect.will) return {};
  const Options& options = *client.context().options;
  std::string subject;
  if (!mqtt::TopicToSubject(connect.will->topic, subject) ||
      !mqtt_limits::FitsAsSubject(subject.size(), options)) {
    return {Reason::kInvalidTopic, "invalid will topic"};
  }
  if (connect.will->qos == 2 && options.mqtt.reject_qos2_publish)
    return {Reason::kQosNotSupported, "QoS 2 will messages are not supported"};
  // The record has it in base64, and its properties grow when they are escaped.
  const size_t bytes = 2 * connect.will->payload.size() + 4 * connect.will->properties.size();
  if (options.max_payload_bytes > 0 && bytes > static_cast<size_t>(options.max_payload_bytes))
    return {Reason::kPacketTooLarge, "the will is too large"};
  return {};
}

proto::ConnectInfo LoginOf(const mqtt::Connect& connect, const ClientSession& client) {
  proto::ConnectInfo info;
  info.verbose = info.pedantic = false;
  info.user = connect.user;
  info.auth_token = info.pass = connect.password;
  if (client.listener().directory.takes_jwts()) info.jwt = connect.password;
  return info;
}

mqtt::SessionRecord RecordOf(const mqtt::Connect& connect, const ClientSession& client) {
  ShardContext& context = client.context();
  mqtt::SessionRecord record;
  record.origin = context.mqtt->origin();
  record.client_id = client.identity().mqtt_client();
  record.connection = record.origin + "-" + std::to_string(client.id());
  record.connected_ms = mqtt_limits::UnixMs();
  // Earlier versions follow the limit as it changes, because they were promised nothing.
  record.expiry_s =
      connect.version == mqtt::Version::k5
          ? std::min(connect.session_expiry_s, mqtt_limits::SessionExpiryMax(*context.options))
          : connect.session_expiry_s;
  record.may_hold_messages = record.expiry_s != 0;
  std::string own;
  if (!connect.will || !mqtt::TopicToSubject(connect.will->topic, own)) return record;
  const std::string subject(
      MapSubject(context, client.account(), own, context.mqtt->scratch().mapped).subject);
  if (mqtt::IsServerSubject(own) || subject.empty() || !client.HasPublishPermission(subject)) {
    client.Log(base::LogLevel::kWarning, "The will is ignored: the user may not publish it");
    return record;
  }
  record.will = {.subject = subject,
                 .properties = std::string(connect.will->properties),
                 .payload = std::string(connect.will->payload),
                 .qos = connect.will->qos,
                 .retain = connect.will->retain,
                 .delay_s = connect.will_delay_s};
  if (record.will->retain) {
    record.will->user = RetainingUser(client);
    record.will->server = context.mqtt->server_hash();
  }
  return record;
}

uint16_t KeepAliveOf(const mqtt::Connect& connect, const ClientSession& client) {
  const auto most = static_cast<uint16_t>(client.context().options->mqtt.max_keep_alive /
                                          std::chrono::seconds(1));
  if (connect.version != mqtt::Version::k5 || most == 0) return connect.keep_alive_s;
  return connect.keep_alive_s == 0 ? most : std::min(connect.keep_alive_s, most);
}

std::string ConnackProperties(const mqtt::Connect& connect, const mqtt::SessionRecord& record,
                              const ClientSession& client) {
  using Id = mqtt::PropertyId;
  std::string block;
  if (connect.version != mqtt::Version::k5) return block;
  const auto add = [&](const mqtt::Property& property) { mqtt::AppendProperty(property, block); };
  add({Id::kTopicAliasMaximum, mqtt_limits::kTopicAliases});
  if (const int64_t most = client.parser_limits().payload_bytes_max; most >= 0)
    add({Id::kMaximumPacketSize, static_cast<uint32_t>(std::clamp<int64_t>(most, 1, UINT32_MAX))});
  add({Id::kReceiveMaximum, mqtt_limits::kReceiveMaximum});
  if (client.context().options->mqtt.reject_qos2_publish) add({Id::kMaximumQos, 1});
  if (connect.client_id.empty()) add({Id::kAssignedClientId, 0, record.client_id});
  if (record.expiry_s != connect.session_expiry_s) add({Id::kSessionExpiry, record.expiry_s});
  if (const uint16_t seconds = KeepAliveOf(connect, client); seconds != connect.keep_alive_s)
    add({Id::kServerKeepAlive, seconds});
  if (connect.wants_response_information)
    add({Id::kResponseInformation, 0, "_INBOX/" + auth::NewNuid()});
  return block;
}

Reason ReasonForClose(CloseReason reason, bool is_connected, bool is_lame_duck) {
  switch (reason) {
    case CloseReason::kAuthenticationFailure:
    case CloseReason::kAuthenticationTimeout:
    case CloseReason::kCredentialsRevoked:
    case CloseReason::kProxyNotTrusted:
    case CloseReason::kProxyRequired:
      return Reason::kNotAuthorized;
    case CloseReason::kAuthenticationExpired:
      return is_connected ? Reason::kMaximumConnectTime : Reason::kNotAuthorized;
    case CloseReason::kMaximumConnectionsExceeded:
    case CloseReason::kMaximumAccountConnectionsExceeded:
    case CloseReason::kMaximumSubscriptionsExceeded:
      return Reason::kQuotaExceeded;
    case CloseReason::kServerShutdown:
      if (!is_connected) return Reason::kServerUnavailable;
      return is_lame_duck ? Reason::kUseAnotherServer : Reason::kServerShuttingDown;
    case CloseReason::kKicked:
      return is_connected ? Reason::kAdministrativeAction : Reason::kServerUnavailable;
    case CloseReason::kDuplicateClientId:
      return is_connected ? Reason::kSessionTakenOver : Reason::kServerUnavailable;
    case CloseReason::kStaleConnection:
      return Reason::kKeepAliveTimeout;
    default:
      return Reason::kSuccess;
  }
}

CloseReason CloseReasonFor(Reason reason) {
  switch (reason) {
    case Reason::kMalformedPacket:
      return CloseReason::kParseError;
    case Reason::kUnsupportedVersion:
      return CloseReason::kBadClientProtocolVersion;
    case Reason::kPacketTooLarge:
      return CloseReason::kMaximumMessagePayloadExceeded;
    case Reason::kUnspecified:
    case Reason::kServerUnavailable:
    case Reason::kQuotaExceeded:
      return CloseReason::kInternalError;
    default:
      return CloseReason::kProtocolViolation;
  }
}

}  // namespace martlet::session
