#include "session/mqtt/stream_setup.h"

#include <string>

#include "base/go_text.h"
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

void StreamSetup::Begin() {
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
    }
    Finish(stream, reply);
  };
  account_.api().Send(calls_[stream],
                      {.subject = account_.ApiSubject("STREAM.CREATE", name),
                       .body = mqtt::StreamConfig(name, account_.domain_token(), replicas),
                       .kind = ApiRequest::Kind::kSetup},
                      on_reply);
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
