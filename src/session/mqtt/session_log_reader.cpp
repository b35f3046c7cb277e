#include "session/mqtt/session_log_reader.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "mqtt/session_log.h"
#include "session/mqtt/mqtt_account.h"

namespace martlet::session {

ApiRequest PurgeLogsRequest(const MqttAccount& account, std::string_view hash, uint64_t sequence) {
  return {.subject = account.ApiSubject("STREAM.PURGE", mqtt::kSessionStream),
          .body = mqtt::PurgeBeforeBody(account.SessionSubject(hash).append(mqtt::kAnyLogEntry),
                                        sequence)};
}

SessionLogReader::SessionLogReader(MqttAccount& account, std::string hash,
                                   mqtt::SessionRecord record, Done done)
    : account_(account),
      hash_(std::move(hash)),
      result_{std::move(record)},
      done_(std::move(done)) {
  RequestMore();
}

void SessionLogReader::RequestMore() {
  constexpr uint64_t kRequestsMax = 32;
  while (entries_.size() < std::min(applied_ + 1, kRequestsMax)) {
    const uint64_t number = applied_ + entries_.size();
    account_.api().Send(entries_[number].call,
                        {.subject = account_.ApiSubject("STREAM.MSG.GET", mqtt::kSessionStream),
                         .body = mqtt::LastMessageBody(account_.SessionSubject(hash_) +
                                                       LogEntrySuffix(result_.record, number)),
                         .repairs = false},
                        [this, number](const mqtt::ApiReply& reply) { OnReply(number, reply); });
  }
}

void SessionLogReader::OnReply(uint64_t number, const mqtt::ApiReply& reply) {
  if (reply.error != mqtt::ApiError::kNoMessageFound) {
    if (!reply.ok()) return Finish(reply);
    entries_[number].message = mqtt::ReadStoredMessage(reply.body);
    if (!entries_[number].message)
      return Finish({.error = mqtt::ApiError::kUnreadable, .description = "invalid answer"});
  }
  while (!entries_.empty() && entries_.begin()->second.call == nullptr) {
    const std::optional<mqtt::StoredMessage>& message = entries_.begin()->second.message;
    if (!message || !ApplyLogEntry(message->body, applied_, result_.record)) {
      result_.is_whole = !message && applied_ >= result_.record.log_entries;
      return Finish({});
    }
    result_.log_bytes += message->body.size();
    entries_.erase(applied_++);
  }
  RequestMore();
}

void SessionLogReader::Finish(const mqtt::ApiReply& reply) {
  if (!result_.is_whole && !result_.record.has_ended) {
    account_.LogRarely("The stored MQTT session of " + base::GoQuote(result_.record.client_id) +
                       " lacks some of its filters");
  }
  entries_.clear();
  const Done done = std::move(done_);
  done(reply, std::move(result_));
}

}  // namespace martlet::session
