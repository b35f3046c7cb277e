// Keeps the record of one session in `$MQTT_sess`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "handover/fields.h"
#include "mqtt/session_log.h"
#include "mqtt/session_record.h"
#include "session/mqtt/api_client.h"
#include "session/mqtt/session_log_reader.h"

namespace martlet::session {

/// First it claims the client id: it loads the record that is there, and resumes or discards that.
/// Each save names the sequence of the record before, so of two connections only one can go on.
///
///   load ──> purge the held messages of a discarded session ──> save ──> delete obsolete consumers
///     ^                                                           │
///     └──────────────────── somebody else has saved ──────────────┘
///
/// A clean session is not saved until it has a will or a consumer. The changes of a large one go to
/// its log, on the same condition.
///
/// Thread: its shard's.
class SessionStore {
 public:
  enum class Outcome : uint8_t {
    kSaved,        // or nothing had to be
    kNoJetStream,  // in this account
    kNoAnswer,     // Continue() tries again
    kFull,         // the stream has refused the record; the same
    kRefused,      // it is too large
    kCollision,    // another client id has the same hash
    kLost,         // another connection has the session now
  };

  class Host {
   public:
    virtual void OnStored(Outcome outcome) = 0;
    /// Of the session before, which had not sent it yet.
    virtual void OnWillDue(const mqtt::Will& will) = 0;

   protected:
    ~Host() = default;
  };

  SessionStore(MqttAccount& account, Host& host, mqtt::SessionRecord record, bool resumes);

  /// Goes on with what is not stored yet. If there is nothing, it calls OnStored() at once.
  void Continue(uint64_t delay_ms = 0);
  /// The record has changed.
  void Save();
  /// Makes sure that the stream still has this connection's record.
  void Reload() {
    is_loaded_ = false;
    Continue();
  }
  void MarkChanged() { is_changed_ = true; }
  /// For a clean session that ends unsaved: it is saved only to replace another one.
  void SaveOnlyToDiscard();
  /// No record can exist, because the server has chosen the client id.
  void SkipLoad() { is_loaded_ = true; }
  /// The client has had its CONNACK, or is gone: it no longer displaces a later connection.
  void Settle() {
    is_settled_ = true;
    resumes_ = is_resumed_;
  }
  /// It does nothing more.
  void Abandon();

  mqtt::SessionRecord& record() { return record_; }
  const mqtt::SessionRecord& record() const { return record_; }
  const std::string& hash() const { return hash_; }
  bool is_resumed() const { return is_resumed_; }
  /// Whether the stream has, or may have, a record of this connection.
  bool has_written() const { return has_written_; }
  bool is_abandoned() const { return is_abandoned_; }
  bool is_busy() const { return call_ != nullptr || reader_ != nullptr || !deletions_.empty(); }
  /// Whether a save with this sequence has replaced what this connection relies on.
  bool IsReplacedBy(uint64_t sequence, bool needs_own_record) const {
    return is_loaded_ && sequence > sequence_ &&
           (is_claimed_ || (is_settled_ && !needs_own_record));
  }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  void OnLoaded(const mqtt::ApiReply& reply);
  void ReadLog(mqtt::SessionRecord before, uint64_t sequence);
  void TakeOver(std::optional<mqtt::SessionRecord> before);
  void Write(uint64_t delay_ms);
  void DropPlan();
  void OnSnapshotDue();
  void OnWritten(const mqtt::ApiReply& reply);
  void DeleteObsolete();
  void OnDeleted(const std::string& name, const mqtt::ApiReply& reply);
  void Fail(const mqtt::ApiReply& reply, Outcome lasting = Outcome::kRefused);

  MqttAccount& account_;
  Host& host_;
  mqtt::SessionRecord record_;
  const std::string hash_;
  uint64_t sequence_ = 0;  // of the record in the stream; 0: there is none
  std::optional<mqtt::Will> due_will_;
  bool resumes_;
  bool is_resumed_ = false;
  bool is_loaded_ = false;
  bool is_claimed_ = false;  // the record in the stream was this connection's
  bool has_written_ = false;
  bool is_changed_;
  bool has_log_entries_ = false;  // in the stream, perhaps of an earlier log
  bool is_settled_ = false;
  bool is_abandoned_ = false;
  bool needs_purge_ = false;
  unsigned conflicts_ = 0;
  size_t deletable_ = 0;  // so many of the first obsolete consumers are obsolete in the stream, too
  size_t obsolete_written_ = 0;
  mqtt::SessionLog log_;
  mqtt::SessionLog::Plan plan_;  // without writes: no save is under way
  size_t next_write_ = 0;
  uint64_t first_written_ = 0;  // the sequence of its first write
  std::unique_ptr<SessionLogReader> reader_;
  ApiClient::Pending call_;
  std::map<std::string, ApiClient::Pending> deletions_;  // of consumers; "": of earlier logs
  base::Timer snapshot_timer_ = base::Timer::Bind<&SessionStore::OnSnapshotDue>(this);
};

/// The publish that saves a record, unless the last one is no longer that of `sequence`.
ApiRequest SaveRequest(const MqttAccount& account, std::string_view hash,
                       const mqtt::SessionRecord& record, uint64_t sequence);
ApiRequest LoadRequest(const MqttAccount& account, std::string_view hash);
ApiRequest PurgeHeldRequest(const MqttAccount& account, std::string_view client_id,
                            std::string_view hash);
ApiRequest DeleteConsumerRequest(const MqttAccount& account, std::string_view name);

}  // namespace martlet::session
