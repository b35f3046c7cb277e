#include "session/mqtt/session_store.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "mqtt/headers.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"

namespace martlet::session {
namespace {

ApiRequest SessionWriteRequest(const std::string& session, const mqtt::SessionLog::Write& write,
                               uint64_t sequence) {
  std::string headers =
      "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence:" + std::to_string(sequence) + "\r\n\r\n";
  if (!write.suffix.empty())
    mqtt::AddHeader("Nats-Expected-Last-Subject-Sequence-Subject", session, headers);
  return {.subject = session + write.suffix, .body = write.body, .headers = std::move(headers)};
}

}  // namespace

ApiRequest SaveRequest(const MqttAccount& account, std::string_view hash,
                       const mqtt::SessionRecord& record, uint64_t sequence) {
  return SessionWriteRequest(account.SessionSubject(hash), {{}, mqtt::Encode(record)}, sequence);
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
  reader_.reset();
  deletions_.clear();
}

void SessionStore::Continue(uint64_t delay_ms) {
  if (call_ != nullptr || reader_ != nullptr || is_abandoned_) return;
  const bool writes = is_changed_ || !plan_.writes.empty();
  const auto send = [&](ApiRequest request, ApiClient::Done done) {
    request.delay_ms = delay_ms;
    account_.api().Send(call_, std::move(request), std::move(done));
  };
  if ((!is_loaded_ || writes) && account_.streams().state() != StreamSetup::State::kReady) {
    return send({.kind = ApiRequest::Kind::kWait},
                [this](const mqtt::ApiReply& reply) { reply.ok() ? Continue() : Fail(reply); });
  }
  if (!is_loaded_) {
    return send(LoadRequest(account_, hash_),
                [this](const mqtt::ApiReply& reply) { OnLoaded(reply); });
  }
  if (!writes) {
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
  Write(delay_ms);
}

void SessionStore::Write(uint64_t delay_ms) {
  constexpr int64_t kHeaderBytes = 72;
  if (plan_.writes.empty()) {
    const int64_t payload = account_.context().options->max_payload_bytes;
    const size_t bytes_max =
        payload > 0 ? static_cast<size_t>(std::max<int64_t>(payload - kHeaderBytes, 0)) : SIZE_MAX;
    // Conditions on another subject came to nats-server in the same release as TTLs.
    plan_ = log_.Save(record_, bytes_max, account_.streams().allows_ttl() ? auth::NewNuid() : "");
    if (plan_.writes.empty())
      return Fail({.error = mqtt::ApiError::kUnreadable, .description = "it exceeds max_payload"});
    next_write_ = 0;
    is_changed_ = false;
    obsolete_written_ = record_.obsolete.size();
  }
  const mqtt::SessionLog::Write& write = plan_.writes[next_write_];
  ApiRequest request = SessionWriteRequest(account_.SessionSubject(hash_), write, sequence_);
  request.delay_ms = delay_ms;
  if (!is_claimed_ && write.suffix.empty()) request.announces = hash_;
  has_written_ = true;
  has_log_entries_ |= !write.suffix.empty();
  account_.api().Send(call_, std::move(request),
                      [this](const mqtt::ApiReply& reply) { OnWritten(reply); });
}

// Its writes may still arrive, so their log is not used again.
void SessionStore::DropPlan() {
  is_changed_ |= !plan_.writes.empty();
  plan_ = {};
  log_.RequireSnapshot();
}

void SessionStore::OnSnapshotDue() {
  if (log_.CatchUp()) Save();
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
    return Fail({.error = mqtt::ApiError::kUnreadable, .description = "stored session collision"},
                Outcome::kCollision);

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
  if (!is_same_connection && before && !before->log.empty())
    return ReadLog(*std::move(before), stored->sequence);
  is_loaded_ = true;
  sequence_ = stored ? stored->sequence : 0;
  is_claimed_ = is_same_connection;  // an earlier attempt was saved, but its answer was lost
  if (!is_same_connection) TakeOver(std::move(before));
  Continue();
}

void SessionStore::ReadLog(mqtt::SessionRecord before, uint64_t sequence) {
  const auto done = [this, sequence](const mqtt::ApiReply& reply, SessionLogReader::Result read) {
    reader_.reset();
    if (!reply.ok()) return Fail(reply);
    is_loaded_ = true;
    sequence_ = sequence;
    has_log_entries_ |= read.record.log_entries > 0;
    // Told that its session is gone, a client subscribes again. Nothing is purged before the save
    // has shown that no newer snapshot has taken the entries away.
    if (!read.is_whole) {
      read.record.expiry_s = 0;
      read.record.may_hold_messages = false;
    }
    TakeOver(std::move(read.record));
    if (is_resumed_) log_.Resume(record_, read.log_bytes);
    Continue();
  };
  reader_ = std::make_unique<SessionLogReader>(account_, hash_, std::move(before), done);
}

void SessionStore::TakeOver(std::optional<mqtt::SessionRecord> before) {
  const int64_t now_ms = mqtt_limits::UnixMs();
  const mqtt::Deadlines deadlines =
      before ? DeadlinesOf(*before, mqtt_limits::SessionExpiryMax(*account_.context().options))
             : mqtt::Deadlines();
  DropPlan();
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
    record_.sent = std::move(kept.sent);
    record_.repeated = std::move(kept.repeated);
    if (is_resumed_) ++record_.repeated.connection;
    record_.log = std::move(kept.log);
    record_.log_entries = kept.log_entries;
    record_.is_split = kept.is_split;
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
  // One that was claimed has probably been sent, and must not follow the device's next message.
  if (has_left && before->will && before->will->id.empty() &&
      (!is_resumed_ || deadlines.will <= now_ms))
    due_will_ = std::move(before->will);
}

void SessionStore::OnWritten(const mqtt::ApiReply& reply) {
  constexpr unsigned kConflictsMax = 8;
  constexpr uint64_t kSnapshotMs = 5000;
  if (!reply.ok() || reply.sequence == 0) {
    // Each new snapshot of a split session would leave entries behind, in a store that may be full.
    if (!record_.is_split) DropPlan();
    if (!reply.is_conflict()) return Fail(reply, Outcome::kFull);
    is_loaded_ = false;
    if (++conflicts_ <= kConflictsMax) return Continue(conflicts_ > 1 ? 5U << conflicts_ : 0);
    conflicts_ = 0;
    return Fail({.error = reply.error, .description = reply.description, .is_temporary = true});
  }
  conflicts_ = 0;
  if (next_write_ == 0) first_written_ = reply.sequence;
  if (++next_write_ < plan_.writes.size()) return Continue();
  const mqtt::SessionLog::Plan plan = std::exchange(plan_, {});
  deletable_ = obsolete_written_;
  if (!record_.log.empty() && !snapshot_timer_.armed())
    account_.context().timers.Arm(snapshot_timer_, kSnapshotMs);
  if (!plan.writes.back().suffix.empty()) return Continue();
  sequence_ = reply.sequence;
  is_claimed_ = true;
  if (plan.is_snapshot && std::exchange(has_log_entries_, record_.is_split)) {
    account_.api().Send(deletions_[""], PurgeLogsRequest(account_, hash_, first_written_),
                        [this](const mqtt::ApiReply& purged) {
                          has_log_entries_ |= !purged.ok();
                          deletions_.erase("");
                          Continue();
                        });
  }
  account_.WakeSweepers();
  if (due_will_) host_.OnWillDue(*std::exchange(due_will_, std::nullopt));
  Continue();
}

void SessionStore::DeleteObsolete() {
  constexpr size_t kDeletionsMax = 16;
  if (record_.has_ended) return;
  for (size_t i = 0; i < std::min({deletable_, record_.obsolete.size(), kDeletionsMax}); ++i) {
    const std::string& name = record_.obsolete[i];
    if (deletions_.contains(name)) continue;
    account_.api().Send(deletions_[name], DeleteConsumerRequest(account_, name),
                        [this, name](const mqtt::ApiReply& reply) { OnDeleted(name, reply); });
  }
}

void SessionStore::OnDeleted(const std::string& name, const mqtt::ApiReply& reply) {
  deletions_.erase(name);
  const auto found = std::ranges::find(record_.obsolete, name);
  // After a failure the name stays in the record, for the next save.
  if (!reply.ok() && reply.error != mqtt::ApiError::kConsumerNotFound) {
    deletable_ = 0;
  } else if (found != record_.obsolete.end()) {
    record_.obsolete.erase(found);
    obsolete_written_ -= std::min<size_t>(obsolete_written_, 1);
    deletable_ -= std::min<size_t>(deletable_, 1);
  }
  Continue();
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
  const bool saves =
      is_changed_ || !plan_.writes.empty() || (record_.log_entries > 0 && !record_.is_split);
  out.Number(sequence_);
  out.Number(deletable_);
  for (const bool flag : {resumes_, is_resumed_, is_loaded_, is_claimed_, has_written_, saves,
                          is_settled_, is_abandoned_, needs_purge_}) {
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
  has_log_entries_ = !record_.log.empty();
}

}  // namespace martlet::session
