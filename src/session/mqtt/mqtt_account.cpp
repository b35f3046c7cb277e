#include "session/mqtt/mqtt_account.h"

#include <algorithm>
#include <utility>

#include "accounts/stream_access.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "session/mqtt/mqtt_session.h"
#include "session/mqtt/publication.h"
#include "subject/domain.h"
#include "subject/supercluster.h"

namespace martlet::session {
namespace {

// $MQTT.JSA.{origin}.{kind}.{first}.{second}
struct ReplySubject {
  explicit ReplySubject(std::string_view subject) {
    subject.remove_prefix(mqtt::kReplyPrefix.size());
    for (std::string_view* token : {&origin, &kind, &first, &second}) {
      *token = subject.substr(0, subject.find('.'));
      subject.remove_prefix(std::min(token->size() + 1, subject.size()));
    }
  }
  std::string_view origin, kind, first, second;
};

// 0: it is none.
uint64_t NumberIn(std::string_view token) { return mqtt::ParseCount(token).value_or(0); }

// The domain to which the account maps its JetStream API. One with a JetStream here stays with
// that, because its sessions are there.
std::string MappedDomain(ShardContext& context, AccountId account) {
  const accounts::Version* const version = context.versions.Find(account);
  if (version == nullptr) return {};
  const Options& options = *context.options;
  if (options.jetstream.enabled && accounts::StreamLimits(*version, options) != nullptr) return {};
  const std::string request = "$JS.API.STREAM.INFO." + std::string(mqtt::kSessionStream);
  std::string buffer;
  const MappedSubject mapped = MapSubject(context, account, request, buffer);
  const auto alias = subject::ParseDomainAlias(mapped.subject);
  return alias && alias->subject == request && !mapped.is_random ? std::string(alias->domain) : "";
}

// A mapping can make the name of a domain an alias of another, whose name the answers then bear.
std::string DomainBehindAlias(ShardContext& context, AccountId account, const std::string& domain) {
  const std::string& own = context.options->jetstream.domain;
  if (domain.empty() || domain == own) return domain;
  const std::string request = "API.STREAM.INFO." + std::string(mqtt::kSessionStream);
  const std::string addressed = "$JS." + domain + "." + request;
  std::string buffer;
  const MappedSubject mapped = MapSubject(context, account, addressed, buffer);
  if (mapped.is_random) return domain;
  if (mapped.subject == "$JS." + request) return own;
  const auto alias = subject::ParseDomainAlias(mapped.subject);
  return alias && alias->subject == "$JS." + request ? std::string(alias->domain) : domain;
}

}  // namespace

std::string MqttAccount::DomainToken(ShardContext& context, AccountId account) {
  const Options& options = *context.options;
  const auto own = options.default_js_domains.find(context.accounts[account].name);
  std::string domain = own != options.default_js_domains.end() ? own->second : std::string();
  if (domain.empty()) domain = options.mqtt.js_domain;
  domain = DomainBehindAlias(context, account, domain);
  if (domain.empty()) domain = MappedDomain(context, account);
  if (domain.empty() && own == options.default_js_domains.end()) domain = options.jetstream.domain;
  return domain.empty() ? domain : domain + ".";
}

MqttAccount::MqttAccount(MqttService& service, AccountId id)
    : service_(service),
      id_(id),
      reply_prefix_(std::string(mqtt::kReplyPrefix) + service.origin() + ".") {
  Locate();
  bus().Open(replies_, id, reply_prefix_ + ">",
             [this](const BusMessage& message) { OnReply(message); });
}

void MqttAccount::Locate() {
  const std::string before = std::exchange(domain_token_, DomainToken(context(), id_));
  if (before != domain_token_) streams_.Forget();
  const JetStreamOptions& own = context().options->jetstream;
  has_local_streams_ = own.enabled && !context().options->default_js_domains.contains(name()) &&
                       domain_token_ == (own.domain.empty() ? "" : own.domain + ".");
  // Only a client's requests are translated from the spelling with the server's own domain.
  api_prefix_ = "$JS." + (has_local_streams_ ? "" : domain_token_) + "API.";
}

ShardContext& MqttAccount::context() const { return service_.context(); }
MqttBus& MqttAccount::bus() const { return service_.bus(); }

std::string MqttAccount::ApiSubject(std::string_view operation, std::string_view stream,
                                    std::string_view consumer) const {
  std::string subject = api_prefix_;
  subject.append(operation).append(".").append(stream);
  return consumer.empty() ? subject : subject.append(".").append(consumer);
}

std::string MqttAccount::SessionSubject(std::string_view hash) const {
  return streams_.session_prefix() + std::string(hash);
}

std::string MqttAccount::PresenceSubject(std::string_view hash) const {
  return "$MQTT.live." + domain_token_ + std::string(hash);
}

bool MqttAccount::IsOfOtherDomain(const mqtt::ApiReply& reply) const {
  if (reply.sequence == 0 || (has_local_streams_ && subject::SharesStreams(*context().options)))
    return false;
  // Without a JetStream or a domain of its own, the server cannot know the right one.
  if (domain_token_.empty()) return has_local_streams_ && !reply.domain.empty();
  if (!streams_.other_domain().empty()) return reply.domain != streams_.other_domain();
  return reply.domain != std::string_view(domain_token_).substr(0, domain_token_.size() - 1);
}

void MqttAccount::OnReply(const BusMessage& message) {
  const ReplySubject subject(message.subject);
  // An error does not name its domain.
  if (has_local_streams_ && message.is_from_link && subject.kind != "PING") return;
  if (subject.kind == "W") {
    if (StoreQueue* const queue = service_.FindQueue(NumberIn(subject.first)))
      queue->OnReply(NumberIn(subject.second), *this, message);
  } else if (subject.kind == "R" || subject.kind == "SP") {
    api_.OnReply(NumberIn(subject.kind == "R" ? subject.first : subject.second), message);
  } else if (subject.kind == "PING" && !subject.first.empty()) {
    bus().Send(id_,
               std::string(mqtt::kReplyPrefix).append(subject.first) + ".PONG." + service_.origin(),
               {}, {}, {});
  } else if (subject.kind == "LOST") {
    MqttSession* const session = FindSession(subject.first);
    if (session != nullptr && session->record().connection == message.body) session->OnLost();
  }
}

MqttSession* MqttAccount::FindSession(std::string_view hash) const {
  const auto found = sessions_.find(hash);
  return found == sessions_.end() ? nullptr : found->second;
}

void MqttAccount::AddSession(MqttSession& session, bool announces) {
  if (!connect_notices_.is_open()) {
    const std::string any = std::string(mqtt::kReplyPrefix) + "*.";
    bus().Open(connect_notices_, id_, any + "CONNECT.*.*",
               [this](const BusMessage& message) { OnConnectNotice(message); });
    bus().Open(save_notices_, id_, any + "SP.*.*",
               [this](const BusMessage& message) { OnSaveNotice(message); });
    const std::string deleted = "$JS.EVENT.ADVISORY.CONSUMER.DELETED.";
    const auto on_deleted = [this](const BusMessage& message) { OnConsumerDeleted(message); };
    bus().Open(deleted_consumers_, id_, deleted + std::string(mqtt::kMessageStream) + ".*",
               on_deleted);
    bus().Open(deleted_release_consumers_, id_, deleted + std::string(mqtt::kReleaseStream) + ".*",
               on_deleted);
  }
  MqttSession*& place = sessions_[session.hash()];
  if (MqttSession* const before = std::exchange(place, &session)) before->OnTakeover(false);
  if (!announces) return;
  const mqtt::SessionRecord& record = session.record();
  bus().PublishOnce(
      id_, reply_prefix_ + "CONNECT." + session.hash() + "." + std::to_string(record.connected_ms),
      {}, {}, domain_token_ + record.client_id);
}

void MqttAccount::RemoveSession(const MqttSession& session) {
  if (FindSession(session.hash()) == &session) sessions_.erase(session.hash());
}

// It needs no JetStream, so it also works for clean sessions, and without a quorum.
void MqttAccount::OnConnectNotice(const BusMessage& message) {
  // A notice can be late. Clocks decide only then, because they may differ.
  constexpr uint64_t kLateMs = 5000;
  const ReplySubject subject(message.subject);
  MqttSession* const session = FindSession(subject.first);
  if (session == nullptr || subject.origin == service_.origin()) return;
  const mqtt::SessionRecord& own = session->record();
  if (message.body != domain_token_ + own.client_id) return;
  const auto now_ms = static_cast<uint64_t>(mqtt_limits::UnixMs());
  const auto own_ms = static_cast<uint64_t>(own.connected_ms);
  const uint64_t other_ms = NumberIn(subject.second);
  if (other_ms >= own_ms || now_ms >= own_ms + kLateMs)
    session->OnTakeover(now_ms > other_ms + mqtt_limits::kTakeoverMs);
}

// The answer of the stream to another server, which has saved a session. nats-server sends no other
// notice.
void MqttAccount::OnSaveNotice(const BusMessage& message) {
  const ReplySubject subject(message.subject);
  MqttSession* const session = FindSession(subject.first);
  if (session == nullptr || subject.origin == service_.origin()) return;
  const mqtt::ApiReply reply = mqtt::ReadApiReply(message.headers, message.body);
  if (reply.ok() && !IsOfOtherDomain(reply))
    session->OnSavedElsewhere(reply.sequence, /*was_announced=*/NumberIn(subject.second) != 0);
}

void MqttAccount::OnConsumerDeleted(const BusMessage& advisory) {
  const std::string_view name = advisory.subject.substr(advisory.subject.rfind('.') + 1);
  std::string_view own = name;
  if (own.starts_with(mqtt::kReleaseConsumerPrefix))
    own.remove_prefix(mqtt::kReleaseConsumerPrefix.size());
  if (MqttSession* const session = FindSession(own.substr(0, own.find('_'))))
    session->OnConsumerDeleted(name);
}

void MqttAccount::TellLost(std::string_view origin, std::string_view hash,
                           std::string_view connection) const {
  bus().PublishOnce(id_,
                    std::string(mqtt::kReplyPrefix).append(origin).append(".LOST.").append(hash),
                    {}, {}, connection);
}

void MqttAccount::WakeSweepers() {
  constexpr uint64_t kGatherMs = 200;
  if (!wake_timer_.armed()) context().timers.Arm(wake_timer_, kGatherMs);
}

void MqttAccount::SendWakeUp() { bus().Send(id_, kSweepSubject, {}, {}, {}); }

void MqttAccount::Log(base::LogLevel level, const std::string& text) const {
  context().log.Write(level, text);
}

void MqttAccount::LogRarely(const std::string& text) {
  constexpr uint64_t kWarningIntervalMs = 5000;
  if (context().timers.now() < next_warning_ms_) return;
  next_warning_ms_ = context().timers.now() + kWarningIntervalMs;
  Log(base::LogLevel::kWarning, text);
}

}  // namespace martlet::session
