#include "session/mqtt/session_store.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"

namespace martlet::session {

ApiRequest SaveRequest(const MqttAccount& account, std::string_view hash,
                       const mqtt::SessionRecord& record, uint64_t sequence) {
  return {.subject = account.SessionSubject(hash),
          .body = mqtt::Encode(record),
          .headers = "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence:" + std::to_string(sequence) +
                     "\r\n\r\n"};
}

ApiRequest LoadRequest(const MqttAccount& account, std::string_view hash) {
  return {.subject = account.ApiSubject("STREAM.MSG.GET", mqtt::kSessionStream),
          .body = mqtt::LastMessageBody(account.SessionSubject(hash))};
}

ApiRequest PurgeHeldRequest(const MqttAccount& account, std::string_view client_id,
                            std::string_view hash) {
  return {.subject = account.ApiSubject("STREAM.PURGE", mqtt::kHeldStream),
          .body = mqtt::PurgeBody(mqtt::HeldSubjectPrefix(client_id, hash) + "*")};
}

ApiRequest DeleteConsumerRequest(const MqttAccount& account, std::string_view name) {
  return {.subject = account.ApiSubject("CONSUMER.DELETE", mqtt::StreamOfConsumer(name), name)};
}

SessionStore::SessionStore(MqttAccount& account, Host& host, mqtt::SessionRecord record,
                           bool resumes)
    : account_(account),
      host_(host),
      record_(std::move(record)),
      hash_(auth::ShortHash(record_.client_id)),
      resumes_(resumes),
      is_changed_(record_.expiry_s != 0 || record_.will) {}

void SessionStore::Save() {
  is_changed_ = true;
  Continue();
}

void SessionStore::SaveOnlyToDiscard() {
  if (!is_loaded_) is_changed_ = false;
  if (account_.streams().state() != StreamSetup::State::kFailed) Continue();
}

void SessionStore::Abandon() {
  is_abandoned_ = true;
  call_.reset();
  deletion_.reset();
}

void SessionStore::Continue(uint64_t delay_ms) {
  if (call_ != nullptr || is_abandoned_) return;
  const auto send = [&](ApiRequest request, ApiClient::Done done) {
    request.delay_ms = delay_ms;
    account_.api().Send(call_, std::move(request), std::move(done));
  };
  if ((!is_loaded_ || is_changed_) && account_.streams().state() != StreamSetup::State::kReady) {
    return send({.kind = ApiRequest::Kind::kWait},
                [this](const mqtt::ApiReply& reply) { reply.ok() ? Continue() : Fail(reply); });
  }
  if (!is_loaded_) {
    return send(LoadRequest(account_, hash_),
                [this](const mqtt::ApiReply& reply) { OnLoaded(reply); });
  }
  if (!is_changed_) {
    DeleteObsolete();
    return host_.OnStored(Outcome::kSaved);
  }
  if (needs_purge_) {
    return send(PurgeHeldRequest(account_, record_.client_id, hash_),
                [this](const mqtt::ApiReply& reply) {
                  needs_purge_ = !reply.ok();
                  reply.ok() ? Continue() : Fail(reply);
                });
  }
  ApiRequest request = SaveRequest(account_, hash_, record_, sequence_);
  const int64_t bytes_max = account_.context().options->max_payload_bytes;
  if (bytes_max > 0 &&
      request.headers.size() + request.body.size() > static_cast<size_t>(bytes_max))
    return Fail({.error = mqtt::ApiError::kUnreadable, .description = "it exceeds max_payload"});
  if (!is_claimed_) request.announces = hash_;
  is_changed_ = false;
  is_writing_ = has_written_ = true;
  obsolete_written_ = record_.obsolete.size();
  send(std::move(request), [this](const mqtt::ApiReply& reply) { OnWritten(reply); });
}

void SessionStore::OnLoaded(const mqtt::ApiReply& reply) {
  std::optional<mqtt::StoredMessage> stored;
  if (reply.error != mqtt::ApiError::kNoMessageFound) {
    if (reply.ok()) stored = mqtt::ReadStoredMessage(reply.body);
    if (!stored) return Fail(reply);
  }
  std::optional<mqtt::SessionRecord> before;
  if (stored) before = mqtt::DecodeSessionRecord(stored->body);
  if (stored && !before) {
    account_.Log(base::LogLevel::kWarning, "The stored MQTT session of " +
                                               base::GoQuote(record_.client_id) +
                                               " is not readable, and is replaced");
  }
  if (before && before->client_id != record_.client_id)
    return Fail({.error = mqtt::ApiError::kUnreadable, .description = "stored session collision"});

  const bool is_same_connection = before && before->connection == record_.connection;
  const bool is_later = before && before->connected_ms > record_.connected_ms;
  if (is_settled_ && stored && stored->sequence == sequence_) {
    is_loaded_ = true;
    return Continue();
  }
  if (is_same_connection ? before->is_swept
                         : is_claimed_ || (is_settled_ && (is_later || is_resumed_))) {
    Abandon();
    return host_.OnStored(Outcome::kLost);
  }
  is_loaded_ = true;
  sequence_ = stored ? stored->sequence : 0;
  is_claimed_ = is_same_connection;  // an earlier attempt was saved, but its answer was lost
  if (!is_same_connection) TakeOver(std::move(before));
  Continue();
}

void SessionStore::TakeOver(std::optional<mqtt::SessionRecord> before) {
  const int64_t now_ms = mqtt_limits::UnixMs();
  const mqtt::Deadlines deadlines =
      before ? DeadlinesOf(*before, mqtt_limits::SessionExpiryMax(*account_.context().options))
             : mqtt::Deadlines();
  const bool was_resumed = is_resumed_;
  is_resumed_ =
      resumes_ && before && before->expiry_s != 0 && !before->has_ended && now_ms < deadlines.end;
  if (is_resumed_ || was_resumed) {
    mqtt::SessionRecord kept = is_resumed_ ? *before : mqtt::SessionRecord();
    record_.filters = std::move(kept.filters);
    record_.consumers = std::move(kept.consumers);
    record_.releases = std::move(kept.releases);
    record_.obsolete = std::move(kept.obsolete);
    record_.left_shared = std::move(kept.left_shared);
    record_.may_hold_messages = is_resumed_ || record_.expiry_s != 0;
  }
  needs_purge_ = before && !is_resumed_ && before->may_hold_messages;
  due_will_.reset();
  if (!before) return;
  is_changed_ |= !before->has_ended;
  if (!is_resumed_) {
    for (std::string& name : before->ConsumerNames()) record_.obsolete.push_back(std::move(name));
    for (const std::string& key : before->SharedFilters()) record_.LeaveShared(key);
  }
  // The will of a connected client is its own server's to send. If that is gone, the device is
  // back before anybody has missed it.
  const bool has_left = before->disconnected_ms != 0 && before->disconnected_ms <= now_ms;
  if (has_left && (!is_resumed_ || deadlines.will <= now_ms)) due_will_ = std::move(before->will);
}

void SessionStore::OnWritten(const mqtt::ApiReply& reply) {
  constexpr unsigned kConflictsMax = 8;
  is_writing_ = false;
  if (!reply.ok() || reply.sequence == 0) {
    is_changed_ = true;
    if (!reply.is_conflict()) return Fail(reply, Outcome::kFull);
    is_loaded_ = false;
    if (++conflicts_ <= kConflictsMax) return Continue(conflicts_ > 1 ? 5U << conflicts_ : 0);
    conflicts_ = 0;
    return Fail({.error = reply.error, .description = reply.description, .is_temporary = true});
  }
  conflicts_ = 0;
  sequence_ = reply.sequence;
  is_claimed_ = true;
  deletable_ = obsolete_written_;
  account_.WakeSweepers();
  if (due_will_) host_.OnWillDue(*std::exchange(due_will_, std::nullopt));
  Continue();
}

void SessionStore::DeleteObsolete() {
  if (deletion_ != nullptr || deletable_ == 0 || record_.obsolete.empty() || record_.has_ended)
    return;
  account_.api().Send(deletion_, DeleteConsumerRequest(account_, record_.obsolete.front()),
                      [this](const mqtt::ApiReply& reply) {
                        // After a failure the name stays in the record, for the next save.
                        if (reply.ok() || reply.error == mqtt::ApiError::kConsumerNotFound) {
                          record_.obsolete.erase(record_.obsolete.begin());
                          obsolete_written_ -= std::min<size_t>(obsolete_written_, 1);
                          --deletable_;
                        } else {
                          deletable_ = 0;
                        }
                        Continue();
                      });
}

void SessionStore::Fail(const mqtt::ApiReply& reply, Outcome lasting) {
  if (reply.lacks_jetstream()) return host_.OnStored(Outcome::kNoJetStream);
  account_.LogRarely("Unable to store the MQTT session of " + base::GoQuote(record_.client_id) +
                     " for account " + base::GoQuote(account_.name()) + ": " + reply.description);
  host_.OnStored(reply.is_temporary ? Outcome::kNoAnswer : lasting);
}

// A save that is under way is repeated. If it has arrived, that is a conflict with itself.
void SessionStore::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(sequence_);
  out.Number(deletable_);
  for (const bool flag : {resumes_, is_resumed_, is_loaded_, is_claimed_, has_written_,
                          is_changed_ || is_writing_, is_settled_, is_abandoned_, needs_purge_}) {
    out.Flag(flag);
  }
  out.Text(EncodeWill(due_will_));
}

void SessionStore::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  sequence_ = fields.Number();
  deletable_ = fields.Number(record_.obsolete.size());
  for (bool* flag : {&resumes_, &is_resumed_, &is_loaded_, &is_claimed_, &has_written_,
                     &is_changed_, &is_settled_, &is_abandoned_, &needs_purge_}) {
    *flag = fields.Flag();
  }
  due_will_ = mqtt::DecodeWill(fields.Text());
}

}  // namespace martlet::session
