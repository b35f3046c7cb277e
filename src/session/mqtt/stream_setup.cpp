#include "session/mqtt/stream_setup.h"

#include <string>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "mqtt/session_record.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_service.h"

namespace martlet::session {

StreamSetup::State StreamSetup::Require() {
  if (state_ == State::kFailed && account_.context().timers.now() >= next_check_ms_)
    state_ = State::kUnknown;
  if (state_ == State::kUnknown && unfinished_ == 0) Begin();
  return state_;
}

void StreamSetup::Recheck() {
  if (state_ == State::kReady && unfinished_ == 0 &&
      account_.context().timers.now() >= next_check_ms_) {
    Begin();
  }
}

void StreamSetup::Forget() {
  for (ApiClient::Pending& call : calls_) call.reset();
  unfinished_ = 0;
  other_domain_.clear();
  state_ = State::kUnknown;
}

void StreamSetup::Begin() {
  old_sessions_.clear();
  unfinished_ = calls_.size();
  lacks_ttl_ = false;
  for (size_t stream = 0; stream < calls_.size(); ++stream) LookUp(stream);
}

void StreamSetup::LookUp(size_t stream) {
  account_.api().Send(calls_[stream],
                      {.subject = account_.ApiSubject("STREAM.INFO", mqtt::kStreams[stream]),
                       .kind = ApiRequest::Kind::kSetup},
                      [this, stream](const mqtt::ApiReply& reply) { OnFound(stream, reply); });
}

void StreamSetup::OnFound(size_t stream, const mqtt::ApiReply& reply) {
  constexpr int kReplicas = 3;
  const Options& options = *account_.context().options;
  const int configured = options.mqtt.stream_replicas;
  if (reply.error == mqtt::ApiError::kStreamNotFound) {
    const bool is_alone = options.jetstream.enabled && options.cluster.port == 0 &&
                          options.leafnodes.remotes.empty() && options.leafnodes.port == 0;
    return Create(stream, configured > 0 ? configured : is_alone ? 1 : kReplicas);
  }
  if (!reply.ok()) return Finish(stream, reply);
  const std::string name(mqtt::kStreams[stream]);
  const mqtt::StreamInfo info = mqtt::ReadStreamInfo(reply.body);
  if (configured > 0 && info.replicas != configured && state_ != State::kReady) {
    account_.Log(base::LogLevel::kWarning,
                 "MQTT stream replicas mismatch: current is " + std::to_string(info.replicas) +
                     " but configuration is " + std::to_string(configured) + " for '" +
                     account_.name() + " > " + name + "'");
  }
  std::string completed = mqtt::CompletedStreamConfig(name, info.config);
  if (completed.empty()) return Finish(stream, reply);
  // nats-server has made it. One that is too old for a setting ignores that.
  account_.api().Send(calls_[stream],
                      {.subject = account_.ApiSubject("STREAM.UPDATE", name),
                       .body = std::move(completed),
                       .kind = ApiRequest::Kind::kSetup},
                      [this, stream](const mqtt::ApiReply& updated) { Finish(stream, updated); });
}

void StreamSetup::Create(size_t stream, int replicas) {
  const std::string_view name = mqtt::kStreams[stream];
  const auto on_reply = [this, stream, replicas](const mqtt::ApiReply& reply) {
    const bool may_lower = account_.context().options->mqtt.stream_replicas == 0 && replicas > 1;
    if (reply.error == mqtt::ApiError::kStreamNameInUse) return LookUp(stream);
    if (may_lower && reply.error == mqtt::ApiError::kNotClustered) return Create(stream, 1);
    if (may_lower && reply.error == mqtt::ApiError::kNoSuitablePeers)
      return Create(stream, replicas - 1);
    if (reply.ok() && stream == 0) {
      account_.Log(base::LogLevel::kInfo, "Creating MQTT streams/consumers with replicas " +
                                              std::to_string(replicas) + " for account " +
                                              base::GoQuote(account_.name()));
      if (account_.has_local_streams()) return FindOldSessions(0);
    }
    Finish(stream, reply);
  };
  account_.api().Send(calls_[stream],
                      {.subject = account_.ApiSubject("STREAM.CREATE", name),
                       .body = mqtt::StreamConfig(name, account_.domain_token(), replicas),
                       .kind = ApiRequest::Kind::kSetup},
                      on_reply);
}

// Early releases of nats-server kept a stream for each session. Clients wait until those records
// are in the new stream. Each step may be repeated, also by other shards at the same time.
void StreamSetup::FindOldSessions(uint64_t offset) {
  const auto on_reply = [this, offset](const mqtt::ApiReply& reply) {
    if (!reply.ok())
      account_.LogRarely("Unable to transfer MQTT session streams: " + reply.description);
    const mqtt::StreamNames page = mqtt::ReadStreamNames(reply.body);
    for (const std::string& name : page.names) {
      if (name.starts_with("$MQTT_sess_") && handover::IsWord(name) &&
          subject::IsValidLiteral(name))
        old_sessions_.push_back(name);
    }
    const uint64_t next = offset + page.names.size();
    next > offset&& next < page.total ? FindOldSessions(next) : MoveOldSession();
  };
  account_.api().Send(calls_[0],
                      {.subject = account_.ApiSubject("STREAM", "NAMES"),
                       .body = R"({"offset":)" + std::to_string(offset) + "}",
                       .kind = ApiRequest::Kind::kSetup},
                      on_reply);
}

void StreamSetup::MoveOldSession() {
  if (old_sessions_.empty()) return Finish(0, {});
  std::string stream = std::move(old_sessions_.back());
  old_sessions_.pop_back();
  account_.api().Send(
      calls_[0],
      {.subject = account_.ApiSubject("STREAM.MSG.GET", stream),
       .body = mqtt::LastMessageBody(stream),
       .kind = ApiRequest::Kind::kSetup},
      [this, stream](const mqtt::ApiReply& reply) { StoreOldSession(stream, reply); });
}

void StreamSetup::StoreOldSession(const std::string& stream, const mqtt::ApiReply& loaded) {
  const auto on_stored = [this, name = stream](const mqtt::ApiReply& reply) {
    if (!reply.ok()) {
      if (!reply.is_conflict() && reply.error != mqtt::ApiError::kStreamNotFound)
        account_.LogRarely("Unable to transfer the session in " + name + ": " + reply.description);
      return MoveOldSession();
    }
    account_.Log(base::LogLevel::kInfo, "  Transferring stream " + base::GoQuote(name) + " to " +
                                            base::GoQuote(mqtt::kSessionStream));
    account_.api().Send(
        calls_[0],
        {.subject = account_.ApiSubject("STREAM.DELETE", name), .kind = ApiRequest::Kind::kSetup},
        [this](const mqtt::ApiReply&) { MoveOldSession(); });
  };
  if (!loaded.ok()) return on_stored(loaded);
  const auto message = mqtt::ReadStoredMessage(loaded.body);
  const auto record = message ? mqtt::DecodeSessionRecord(message->body) : std::nullopt;
  if (!record)
    return on_stored({.error = mqtt::ApiError::kUnreadable, .description = "it has none"});
  account_.api().Send(calls_[0],
                      {.subject = std::string(mqtt::kSessionPrefix) + account_.domain_token() +
                                  auth::ShortHash(record->client_id),
                       .body = message->body,
                       .headers = "NATS/1.0\r\nNats-Expected-Last-Subject-Sequence:0\r\n\r\n",
                       .kind = ApiRequest::Kind::kSetup},
                      on_stored);
}

void StreamSetup::SetSessionSubjects(std::string_view filter) {
  const bool is_usable = filter.starts_with(mqtt::kSessionPrefix) && filter.ends_with(".>") &&
                         handover::IsWord(filter) &&
                         subject::IsValidLiteral(filter.substr(0, filter.size() - 2));
  session_prefix_ = is_usable ? std::string(filter.substr(0, filter.size() - 1))
                              : std::string(mqtt::kSessionPrefix) + account_.domain_token();
}

void StreamSetup::Finish(size_t stream, const mqtt::ApiReply& reply) {
  const std::string_view name = mqtt::kStreams[stream];
  next_check_ms_ = account_.context().timers.now() + kCheckIntervalMs;
  if (reply.ok()) {
    if (name == mqtt::kMessageStream || name == mqtt::kRetainedStream)
      lacks_ttl_ |= !mqtt::ReadStreamInfo(reply.body).allows_ttl;
    if (name == mqtt::kSessionStream) SetSessionSubjects(mqtt::ReadStreamInfo(reply.body).subject);
    if (!account_.has_local_streams() && !reply.domain.empty())
      other_domain_ = reply.domain + "." == account_.domain_token() ? "" : reply.domain;
    if (--unfinished_ > 0) return;
    allows_ttl_ = !lacks_ttl_;
    failure_ = {};
    if (std::exchange(state_, State::kReady) == State::kReady) return;
    // A client's writes come before its reads.
    account_.service().OnStreamsReady(account_.id());
    return account_.api().SendWaiting();
  }
  for (ApiClient::Pending& call : calls_) call.reset();
  unfinished_ = 0;
  if (reply.error != failure_.error) {
    account_.Log(base::LogLevel::kError,
                 "MQTT has no stream " + std::string(name) + " for account " +
                     base::GoQuote(account_.name()) +
                     ", so only clean sessions with QoS 0 work: " + reply.description);
  }
  failure_ = {.error = reply.error, .description = reply.description};
  if (reply.is_temporary) return;
  state_ = State::kFailed;
  account_.api().SendWaiting();
}

void StreamSetup::Export(handover::Writer& out) const {
  out.Flag(state_ == State::kReady);
  out.Flag(allows_ttl_);
  out.Text(session_prefix_ + ">");
}

void StreamSetup::Import(handover::Reader& in) {
  if (in.Flag()) state_ = State::kReady;
  allows_ttl_ = in.Flag();
  SetSessionSubjects(in.Text());
}

}  // namespace martlet::session
