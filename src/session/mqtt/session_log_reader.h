// Completes the record of a large MQTT session from its log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "mqtt/session_record.h"
#include "session/mqtt/api_client.h"

namespace martlet::session {

/// It asks the stream's leader for each entry, because a direct get may reach a replica that lags.
///
/// Thread: its shard's.
/// Bound:  32 requests at a time.
class SessionLogReader {
 public:
  struct Result {
    mqtt::SessionRecord record;
    size_t log_bytes = 0;
    bool is_whole = true;
  };
  /// The reply says whether it has failed. It may delete the reader.
  using Done = std::function<void(const mqtt::ApiReply&, Result)>;

  SessionLogReader(MqttAccount& account, std::string hash, mqtt::SessionRecord record, Done done);

 private:
  struct Entry {
    ApiClient::Pending call;
    std::optional<mqtt::StoredMessage> message;
  };

  void RequestMore();
  void OnReply(uint64_t number, const mqtt::ApiReply& reply);
  void Finish(const mqtt::ApiReply& reply);

  MqttAccount& account_;
  const std::string hash_;
  Result result_;
  Done done_;
  uint64_t applied_ = 0;
  std::map<uint64_t, Entry> entries_;  // the next ones
};

/// Deletes the entries of a session's logs that are older than `sequence`, which is not 0.
ApiRequest PurgeLogsRequest(const MqttAccount& account, std::string_view hash, uint64_t sequence);

}  // namespace martlet::session
