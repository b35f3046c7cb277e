// A stream: the messages of some subjects, stored under sequence numbers.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "jetstream/commit_path.h"
#include "jetstream/consumer/consumer.h"
#include "jetstream/consumer/consumer_set.h"
#include "jetstream/context.h"
#include "jetstream/shared/stream_move.h"
#include "jetstream/sources/stream_sources.h"
#include "jetstream/stream/direct_get.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream/stream_expiry.h"
#include "jetstream/stream/stream_files.h"
#include "jetstream/stream/stream_intake.h"
#include "jetstream/stream/stream_jobs.h"
#include "jetstream/stream/stream_purge.h"
#include "jetstream/stream/stream_retention.h"
#include "jetstream/stream/stream_scheduler.h"
#include "jetstream/stream/stream_storage.h"
#include "jetstream/stream/stream_writer.h"
#include "jetstream/stream/waiting_answers.h"
#include "jetstream/stream_catalog.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Account;
class Stream;

/// A backup, which must have the messages that are removed while it runs.
class RemovalWatcher {
 public:
  /// The message is still there, but not for long.
  virtual void OnRemoved(const Stream& stream, uint64_t sequence) = 0;

 protected:
  ~RemovalWatcher() = default;
};

/// Adds and removes messages, and tells each of its parts that must know. The parts decide which
/// messages come and go:
///
///   intake, sources, scheduler --> writer --> Append() --+--> Apply(operation) --> storage
///   retention, expiry, purges --------------> Remove() --+--> consumers, backups
///
/// Ownership:  its account's; it owns its parts, which borrow its configuration and its log.
/// Thread:     that of the engine.
/// Source:     docs/internals/spec/jetstream-api.md sections 3 and 4.
class Stream {
 public:
  /// `config` is complete and checked. Without `files` all is in memory. Without a `log` it begins
  /// empty, or with Load().
  Stream(Account& account, Context& context, StreamConfig config,
         std::unique_ptr<StreamFiles> files, int64_t created_ns,
         std::shared_ptr<store::MessageLog> log = nullptr);
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  Context& context() const { return context_; }
  Account& account() const { return account_; }
  AccountId account_id() const;
  const std::string& name() const { return config_.name; }
  const StreamConfig& config() const { return config_; }
  const store::MessageLog& log() const { return log_; }
  int64_t created_ns() const { return created_ns_; }
  /// "account > stream", for the server's log.
  std::string Label() const;

  StreamStorage& storage() { return storage_; }
  const StreamStorage& storage() const { return storage_; }
  StreamIntake& intake() { return intake_; }
  RecentIds& recent_ids() { return writer_.ids(); }
  StreamJobs& jobs() { return jobs_; }
  WaitingAnswers& waiting_answers() { return waiting_answers_; }
  StreamExpiry& expiry() { return expiry_; }
  ConsumerSet& consumers() { return consumers_; }
  const ConsumerSet& consumers() const { return consumers_; }
  StreamSources& sources() { return sources_; }
  const StreamSources& sources() const { return sources_; }

  // On its way to or from another cluster; see StreamMove.
  bool listens() const { return !config_.is_hidden() || (move_ != nullptr && move_->listens()); }
  bool Admit(const Incoming& message) {
    return move_ == nullptr ? !config_.is_hidden() : move_->Admit(message);
  }
  bool is_switching() const {
    return move_ != nullptr && move_->IsSwitching(context_.engine.timers.now());
  }
  /// Whether only the move may change its messages.
  bool is_parked() const {
    return config_.is_hidden() && (move_ == nullptr || !move_->is_draining());
  }

  /// Takes messages and consumers from the files. Once, after a start. Returns an empty text, or
  /// why it cannot read all of them; the stream must not be used then. `consumers` have no files.
  /// If `ids_up_to` is its last sequence, the caller brings the recent ids.
  std::string Load(const std::vector<ConsumerRecord>& consumers, uint64_t ids_up_to);
  /// The same for a stream that came with its log.
  std::string TakeOver(const std::vector<ConsumerRecord>& consumers, uint64_t ids_up_to = 0);
  /// After that: the id of a message that was stored and removed before.
  void RecallRemovedId(std::string_view id, uint64_t sequence, int64_t time_ns) {
    writer_.RecallId(id, sequence, time_ns);
    if (sequence == log_.state().last_sequence) writer_.RecallLastId(id);
  }
  /// The configuration is complete, checked, and may take the place of the present one.
  void Update(StreamConfig config);
  /// As the configuration and the settings of the server say.
  void OfferDirectGet();
  /// One for this stream or for its origin, which has not come by its own subscriptions.
  void TakeDirectGet(const Incoming& message);
  /// Its files have gone: ends its consumers, jobs and sources.
  void OnDeleted();

  /// Before the input of a turn. False: input and deliveries must wait for a later one.
  bool BeginTurn();
  /// In each turn: before its commit, and at its end. `is_awaited`: a client waits for the commit
  /// or for the next turn.
  void ContinueWork(absl::FunctionRef<bool()> is_awaited);
  void EndTurn();
  /// A slice that has to load blocks removes little, and with a sync after each one a slow disk
  /// might never catch up. So several share a commit, as long as `goes_on`.
  void RemoveInSlices(absl::FunctionRef<void()> slice, absl::FunctionRef<bool()> goes_on);
  /// Whether it needs another turn.
  bool has_work() { return !jobs_.empty() || sources_.has_work(); }

  /// The time of the first message; 0: there is none. Outside of its turn it may be outdated.
  int64_t FirstTime() const {
    return context_.is_current() ? log_.FirstTime() : log_.known_first_time();
  }
  /// By how much it has grown since the totals of its account have heard of it.
  int64_t uncounted_bytes() const {
    return static_cast<int64_t>(log_.state().bytes - counted_bytes_);
  }

  /// Every change of the log and of the source positions comes through here.
  template <class Op>
  void Apply(const Op& operation) {
    if (observer_) [[unlikely]]
      observer_(operation);
    context_.commits->Record(operation);
    storage_.Perform(operation);
  }
  /// It sees each operation before that is applied.
  void set_observer(std::function<void(const Operation&)> observer) {
    observer_ = std::move(observer);
  }

  /// Whether the message waits for a disk that has refused it.
  bool IsHidden(uint64_t sequence) const {
    return storage_.failed() && sequence > storage_.settled();
  }
  /// Whether such a message may have replaced a confirmed one.
  bool HasHiddenRemovals() const { return IsHidden(removed_after_); }
  /// As the log's, but a message that turns out to be damaged is reported and removed.
  bool Read(uint64_t sequence, store::StoredMessage& message);
  bool ReadHead(uint64_t sequence, store::StoredMessage& message);
  /// Adds a message without any check, then enforces the limits. Returns its sequence.
  uint64_t Append(std::string_view subject, std::string_view headers, std::string_view body,
                  int64_t time_ns, int64_t ttl_seconds);
  /// The next message has a sequence behind this one.
  void SkipTo(uint64_t sequence, int64_t time_ns);
  /// Drops a message that exists but cannot be read. Returns false if there is none.
  bool DropDamaged(uint64_t sequence);
  /// For StreamPurge: each removal, or that of all messages, and then the end of a series. Unlike
  /// Remove() they tell no client of a pending message.
  bool PurgeOne(uint64_t sequence);
  /// Returns false, and does nothing, if a backup or an undo needs to see each message.
  bool PurgeAll();
  void EndPurge();
  void RetryPurge(const std::string& filter, uint64_t below) {
    retention_.RetryPurge(filter, below);
  }
  /// False if there is no such message. `lasting`: see store::MessageLog.
  bool Remove(uint64_t sequence, bool lasting = true);

  /// A backup is notified of each removed message, until it is removed itself.
  void AddBackup(RemovalWatcher& backup) { backups_.push_back(&backup); }
  void RemoveBackup(RemovalWatcher& backup) { std::erase(backups_, &backup); }
  bool has_backups() const { return !backups_.empty(); }

  // For its consumers.
  /// The consumer needs the message no longer.
  void OnAcknowledged(uint64_t sequence) { retention_.OnAcknowledged(sequence); }
  /// A consumer no longer wants these messages: an interest stream drops those that nobody needs.
  /// If it was that of a follower, a work queue drops those that its workers have acknowledged.
  void OnInterestLost(store::SubjectFilter filter, uint64_t from, bool of_follower = false);

 private:
  friend class StreamMemory;

  void Configure();
  void FollowMove(bool was_serving);
  void Recall(uint64_t ids_end, const RecentIds& saved);
  void ReportUsage();
  void Erase(uint64_t sequence, std::string_view subject, bool lasting);

  Account& account_;
  Context& context_;
  StreamConfig config_;
  const int64_t created_ns_;
  uint64_t counted_bytes_ = 0;  // as the account knows them
  uint64_t counted_messages_ = 0;
  uint64_t removed_after_ = 0;  // the last sequence at the latest removal
  TierShare tier_share_;
  std::function<void(const Operation&)> observer_;
  std::vector<RemovalWatcher*> backups_;  // that are on their way

  // The constructor of a part may use only the members above it.
  std::unique_ptr<StreamMove> move_;
  StreamStorage storage_;
  const store::MessageLog& log_ = storage_.log();
  StreamJobs jobs_{context_};
  WaitingAnswers waiting_answers_{context_};
  ConsumerSet consumers_{*this};
  StreamRetention retention_{*this};
  StreamWriter writer_{*this};
  StreamIntake intake_{*this, writer_};
  std::unique_ptr<DirectGet> direct_get_;
  std::unique_ptr<DirectGet> retired_get_;  // see DirectGet::Retire()
  StreamSources sources_{*this, writer_};
  StreamScheduler scheduler_{*this, writer_};
  StreamExpiry expiry_{*this, writer_};
};

}  // namespace martlet::jetstream
