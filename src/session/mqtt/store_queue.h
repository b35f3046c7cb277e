// The writes to streams that a client's publishes cause, and the acks that wait for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "handover/fields.h"
#include "mqtt/decode.h"
#include "mqtt/stream_api.h"
#include "session/mqtt/mqtt_bus.h"

namespace martlet::session {

class ImportSpool;
class MqttAccount;

/// Writes are under way together. An ack leaves when all writes before it are stored, so acks keep
/// their order. What a stream has not confirmed is sent again, until a deadline. A copy names the
/// unconfirmed one before it, without which the stream refuses it (mqtt/write_order.h).
///
/// Thread: its shard's.
/// Bound:  see is_full(); the owner stops adding then.
class StoreQueue {
 public:
  enum class Kind : uint8_t {
    kNothing,   // only an ack
    kRequired,  // its failure fails the next ack
    kOptional,  // its failure is only counted
    kImported,  // the same in another account, which is set aside if it is late
    kHold,      // a message with QoS 2 until its PUBREL
    kDelete,    // of such a message, once all earlier writes are stored
  };
  /// A held message that is there already is replaced. It may be this one, or an earlier one with
  /// its packet identifier, which a server that was cut off has stored late. That server must not
  /// replace any, so the session is checked first.
  enum class Replacing : uint8_t { kNo, kConflict, kChecking, kPurging, kStoring };
  struct Write {
    Kind kind = Kind::kNothing;
    AccountId account = subject::kGlobalAccount;
    std::string subject = {};
    std::string headers = {};
    std::string body = {};
    /// Of an imported copy: the subject in the exporter's account. Empty: that has no ImportSpool.
    std::string source = {};
    mqtt::Ack ack = {};  // packet id 0: none
    bool is_sent = false;
    bool is_done = false;
    mqtt::Reason failure = mqtt::Reason::kSuccess;
    uint64_t sequence = 0;  // in its stream; 0: not known
    uint64_t number = 0;    // in the queue
    Replacing replacing = Replacing::kNo;
    // Of a copy: the distances to its neighbours for the same stream. 0: there is none.
    uint32_t to_previous = 0;
    uint32_t to_next = 0;
    uint32_t attempt = 0;
    bool is_deferred = false;  // it is sent when the previous one is confirmed, or sent again
    bool is_spooled = false;   // it goes to the ImportSpool, and is required there
  };

  class Host {
   public:
    /// The ack of this write is due. Its reason tells whether all was stored.
    virtual void OnAckDue(Write& write) = 0;
    /// Writes have left the queue, or none has for a while.
    virtual void OnStoreProgress() = 0;
    /// Leads to ReplaceHeld(), if the stored session is still this one.
    virtual void CheckSession() = 0;
    /// Whom streams and routes may slow down. Null: nobody.
    virtual Recipient* publisher() = 0;

   protected:
    ~Host() = default;
  };

  /// `host` is null for the server's own writes. A queue of copies that were set aside never gives
  /// up.
  StoreQueue(MqttAccount& account, Host* host, bool is_backlog = false)
      : account_(account), host_(host), is_backlog_(is_backlog) {}
  ~StoreQueue();
  StoreQueue(const StoreQueue&) = delete;
  StoreQueue& operator=(const StoreQueue&) = delete;

  void Add(Write write);
  void AckAfterWrites(const mqtt::Ack& ack);
  void OnReply(uint64_t number, MqttAccount& from, const BusMessage& message);
  /// Sends all that is not stored yet.
  void Retry();
  /// Sends the copies that have waited behind that importer's backlog.
  void OnBacklogEmpty(AccountId importer);
  /// Sends those that have waited for the first look at the account's ImportSpool.
  void OnSpoolRead();
  void FailAll(std::string_view why);

  void ReplaceHeld();
  /// The client is gone. It repeats what had no PUBREC, so that must not be held behind its back.
  void StopHolding() { holds_ = false; }

  MqttAccount& account() const { return account_; }
  bool empty() const { return writes_.empty(); }
  /// Whether a required write has failed that no ack has reported.
  bool has_failed() const { return failure_ != mqtt::Reason::kSuccess; }
  bool is_full() const { return writes_.size() >= kWritesMax || bytes_ >= kBytesMax; }
  /// For writers that can only be slowed down.
  bool is_overfull() const { return writes_.size() >= 64 * kWritesMax || bytes_ >= 8 * kBytesMax; }
  /// Whether nothing has been stored for a while.
  bool is_stalled() const;
  /// Since a write has last left it.
  uint64_t waited_ms() const;

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  static constexpr size_t kWritesMax = 1024;
  static constexpr size_t kBytesMax = size_t{8} << 20;

  /// Null: it is no copy that a spool can take.
  ImportSpool* SpoolFor(const Write& write) const;
  /// Whether copies for its importer that were set aside may come before it.
  bool IsBehindOthers(const Write& write) const;
  /// The last one. Null: all are confirmed.
  const Write* UnconfirmedCopy(AccountId importer) const;
  /// For a new one. True: the ImportBacklog has taken it.
  bool SetAsideAtOnce(Write& write);
  void SetAside(Write& write);
  std::string_view ReplySubjectOf(Write& write, const Write* previous, MqttAccount& account);
  void SendToSpool(Write& write, const Write* previous);
  void OnSpoolReply(Write& write, const mqtt::ApiReply& reply);
  void Append(Write write);
  /// Null: there is none, or it is done.
  Write* PreviousOf(const Write& write);
  Write* NextOf(const Write& write);
  void OnOutOfOrder(Write& write, std::string_view reply_subject);
  void SendDeferred(Write* first);
  void Transmit(Write& write);
  void Withhold(Write& write);
  void Block();
  bool OnHoldReply(Write& write, const mqtt::ApiReply& reply);
  void GiveUpOverdue();
  void Fail(Write& write, mqtt::Reason reason, std::string_view why);
  void Advance();
  void OnTimer();

  MqttAccount& account_;
  Host* const host_;
  const bool is_backlog_;
  uint64_t number_ = 0;  // in the service; 0: it has never written
  std::deque<Write> writes_;
  /// The number of the last copy for each account's stream of retained messages, and of others.
  absl::flat_hash_map<std::pair<AccountId, bool>, uint64_t> last_copies_;
  uint64_t first_ = 0;  // the number of the first of them
  size_t settled_ = 0;  // so many of the first are done, or are deletions that may be sent
  size_t bytes_ = 0;
  mqtt::Reason failure_ = mqtt::Reason::kSuccess;  // of a settled write whose ack is not settled
  bool is_blocked_ = false;  // one was refused, and later ones must not overtake it
  bool holds_ = true;
  unsigned refusals_ = 0;
  uint64_t progress_ms_ = 0;
  uint64_t retried_ms_ = 0;
  base::Timer timer_ = base::Timer::Bind<&StoreQueue::OnTimer>(this);
};

}  // namespace martlet::session
