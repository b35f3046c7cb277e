// Makes sure that an account has the five streams of MQTT.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "handover/fields.h"
#include "mqtt/stream_api.h"
#include "session/mqtt/api_client.h"

namespace martlet::session {

/// Each shard checks for itself, when it first needs them. Creating a stream twice does no harm.
///
/// Thread: its shard's.
class StreamSetup {
 public:
  enum class State : uint8_t { kUnknown, kReady, kFailed };

  explicit StreamSetup(MqttAccount& account) : account_(account) {}

  /// Begins a check unless they are ready, or one has just failed.
  State Require();
  /// A request has found no stream. Others go on meanwhile: it may only be changing its leader.
  void Recheck();
  /// They are in another domain now.
  void Forget();

  State state() const { return state_; }
  /// REQUIRES: the state is kFailed.
  const mqtt::ApiReply& failure() const { return failure_; }
  /// What the subjects of sessions begin with. A stream that was migrated from another domain keeps
  /// its own. REQUIRES: they have been ready.
  const std::string& session_prefix() const { return session_prefix_; }
  /// The domain that has answered for them, if a mapping behind a link has led to another than the
  /// one that was asked. Else empty.
  const std::string& other_domain() const { return other_domain_; }
  void set_other_domain(std::string_view domain) { other_domain_ = domain; }
  /// Whether stored messages may have a `Nats-TTL`.
  bool allows_ttl() const { return allows_ttl_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  static constexpr uint64_t kCheckIntervalMs = 1000;

  void Begin();
  void LookUp(size_t stream);
  void OnFound(size_t stream, const mqtt::ApiReply& reply);
  void Create(size_t stream, int replicas);
  void FindOldSessions(uint64_t offset);
  void MoveOldSession();
  void StoreOldSession(const std::string& stream, const mqtt::ApiReply& loaded);
  void SetSessionSubjects(std::string_view filter);
  void Finish(size_t stream, const mqtt::ApiReply& reply);

  MqttAccount& account_;
  State state_ = State::kUnknown;
  bool allows_ttl_ = false;
  bool lacks_ttl_ = false;  // in the present check
  size_t unfinished_ = 0;
  uint64_t next_check_ms_ = 0;
  std::string session_prefix_;
  std::string other_domain_;
  std::vector<std::string> old_sessions_;  // the streams that are still to be converted
  mqtt::ApiReply failure_;
  std::array<ApiClient::Pending, mqtt::kStreams.size()> calls_;
};

}  // namespace martlet::session
