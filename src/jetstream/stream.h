// A stream: the messages of some subjects, stored under sequence numbers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/timer_wheel.h"
#include "jetstream/api_error.h"
#include "jetstream/atomic_batches.h"
#include "jetstream/consumer.h"
#include "jetstream/context.h"
#include "jetstream/direct_get.h"
#include "jetstream/duplicates.h"
#include "jetstream/schedule.h"
#include "jetstream/source_feed.h"
#include "jetstream/source_positions.h"
#include "jetstream/stream_config.h"
#include "jetstream/stream_files.h"
#include "jetstream/subject_transform.h"
#include "json/writer.h"
#include "store/message_log.h"

namespace martlet::jetstream {

class Account;
class StreamBackup;

/// The messages that STREAM.PURGE removes.
struct PurgeRequest {
  using IsObject = void;
  std::string filter;
  uint64_t below = 0;  // a sequence
  uint64_t keep = 0;   // the newest ones

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("filter", self.filter);
    field("seq", self.below);
    field("keep", self.keep);
  }
};

/// The part of a batch that would be stored already, while the rest is checked.
struct BatchTrial {
  struct OfSubject {
    uint64_t messages = 0;
    uint64_t last = 0;
  };
  uint64_t messages = 0;
  uint64_t bytes = 0;
  std::map<std::string, OfSubject, std::less<>> subjects;
  std::set<std::string, std::less<>> ids;
};

/// Takes messages, acknowledges them, and removes what its limits do not allow. Its consumers
/// deliver them.
///
/// Ownership:  its account's; it owns its consumers.
/// Thread:     that of the engine.
/// Source:     docs/spec/jetstream-api.md sections 3 and 4.
class Stream {
 public:
  /// `config` is complete and checked. Without `files` all is in memory. Without a `log` it begins
  /// empty, or with Load().
  Stream(Account& account, StreamConfig config, std::unique_ptr<StreamFiles> files,
         int64_t created_ns, std::unique_ptr<store::MessageLog> log = nullptr);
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

  /// The last message that cannot get lost any more.
  uint64_t settled() const {
    return files_ == nullptr ? log_.state().last_sequence : log_.committed();
  }

  /// Whether the message waits for a disk that has refused it.
  bool IsHidden(uint64_t sequence) const { return failed_ && sequence > settled(); }

  /// Puts the configuration where a start finds it. False: the disk says why.
  bool Save(const StreamConfig& config);
  /// Takes messages and consumers from the files. Once, after a start.
  void Load();
  /// The same for a stream that came with its log. Without files `consumers` are its consumers.
  void TakeOver(const std::vector<ConsumerRecord>& consumers);
  /// The steps of a commit through the journal: see store::MessageLog. If Apply() fails the new
  /// messages stay hidden, and no others are taken, until a later commit succeeds.
  bool Stage() { return positions_.Prepare(log_, true) && log_.Stage(); }
  bool Apply(bool durable) { return Conclude(log_.Apply(durable)); }
  bool TidyUp() { return log_.TidyUp(); }
  /// Writes what has changed so that it outlives the process, and after Sync() the machine.
  bool CommitUnsynced();
  void Sync();
  /// Its files go as well.
  void RemoveFiles();

  /// The configuration is complete, checked, and may take the place of the present one.
  void Update(StreamConfig config);
  /// As the log's, but a message that turns out to be damaged is reported and removed.
  bool Read(uint64_t sequence, store::StoredMessage& message);
  /// Drops a message that exists but cannot be read. Returns false if there is none.
  bool DropDamaged(uint64_t sequence);
  /// Returns the number of messages that have gone.
  uint64_t Purge(const PurgeRequest& request);
  /// False if there is no such message. `lasting`: see store::MessageLog.
  bool Remove(uint64_t sequence, bool lasting = true);

  /// The members `config`, `created`, `state`... of an answer.
  void WriteInfo(json::Writer& json, bool stamped, bool with_removed = false,
                 std::string_view subjects_filter = {}, size_t offset = 0);
  void WriteState(json::Writer& json, bool with_removed = false,
                  std::string_view subjects_filter = {}, size_t offset = 0) const;
  /// A backup is notified of each removed message, until it is removed itself.
  void AddBackup(StreamBackup& backup) { backups_.push_back(&backup); }
  void RemoveBackup(StreamBackup& backup) { std::erase(backups_, &backup); }

  /// The member `mirror` or `sources`, if there is any.
  void WriteSources(json::Writer& json) const;
  /// How many subjects match.
  size_t CountSubjects(std::string_view filter) const;

  // Mirrors, and streams with sources.
  /// Takes some messages of other streams. Returns whether there may be more.
  bool CopySources();
  /// No other stream needs to know of this one any more.
  void LeaveSources();
  /// Stores a message of another stream. A mirror gives it the same sequence and time. `subject`
  /// and `headers` may differ from the original's. `error` says why a message is refused.
  Copied Copy(const store::StoredMessage& original, std::string_view subject, std::string headers,
              ApiError& error);
  /// The next message has a sequence behind this one.
  void SkipTo(uint64_t sequence, int64_t time_ns);

  // Consumers.
  using Consumers = std::map<std::string, std::unique_ptr<Consumer>, std::less<>>;
  const Consumers& consumers() const { return consumers_; }
  Consumer* FindConsumer(std::string_view name) const;
  /// Creates or updates one as `action` says: "", "create" or "update". `config` is as it was sent.
  ApiError TakeConsumer(ConsumerConfig config, std::string_view action, bool pedantic,
                        Consumer*& taken);
  void DeleteConsumer(Consumer& consumer, std::string_view status = "409 Consumer Deleted");
  /// The same, but later: a consumer may ask for it itself.
  void Retire(Consumer& consumer);
  /// The consumer needs the message no longer.
  void OnAcknowledged(uint64_t sequence);
  /// A consumer has gone, moved or changed its filters: an interest stream drops what nobody needs.
  void OnInterestChanged();
  /// Consumers that are not needed any more go.
  void BuryRetired();

 private:
  struct Wanted;  // what the headers of a message ask for

  void Subscribe();
  void ChooseSources();
  void MendCopies();
  void Change();
  bool Conclude(bool stored);
  void LoadConsumer(const std::string& id);
  void Recall();
  void EnforceAllLimits();
  void Forget(Consumer& consumer);
  void OnPublish(const Incoming& message);
  std::string StoredSubject(std::string_view subject);
  /// While there is a trial_ it only checks. `original` is a message that was checked before: one
  /// of another stream or of a schedule. Else null.
  ApiError Store(std::string& headers, std::string_view subject, std::string_view body,
                 uint64_t& sequence, bool& duplicate,
                 const store::StoredMessage* original = nullptr);
  void OnBatch(std::string_view id, const Incoming& message);
  ApiError StoreBatch(std::vector<AtomicBatches::Message>& batch, uint64_t& sequence);
  void OnBatchTimer();
  void TellAbandoned(std::string_view id, std::string_view reason);
  uint64_t LastOf(std::string_view subject) const;
  uint64_t LastSequence() const;
  ApiError CheckHeaders(std::string_view headers, std::string_view subject,
                        std::string_view body) const;
  ApiError CheckSchedule(std::string_view headers, std::string_view subject) const;
  ApiError CheckScheduler(std::string_view headers, std::string_view subject) const;
  bool Takes(std::string_view subject) const;
  ApiError CheckIncrement(std::string_view headers, std::string_view body) const;
  ApiError CheckRollup(std::string_view rollup, Wanted& wanted) const;
  ApiError CheckExpected(std::string_view headers, std::string_view subject) const;
  ApiError CheckRoom(std::string_view subject, std::string_view headers, std::string_view body,
                     bool rollup) const;
  void RollUp(const Wanted& wanted, std::string_view subject, uint64_t keep);
  void RepublishMessage(std::string_view subject, std::string_view headers, std::string_view body,
                        uint64_t sequence, int64_t time_ns, uint64_t previous);
  /// `more`: members behind the sequence.
  void Acknowledge(std::string_view reply, const ApiError& error, uint64_t sequence,
                   std::string_view more);
  uint64_t Append(std::string_view subject, std::string_view headers, std::string_view body,
                  int64_t time_ns, int64_t ttl_seconds);
  bool HasInterest(std::string_view subject) const;
  void EnforceLimits();
  void EnforceSubjectLimit(const std::string& subject);
  void ReportUsage();
  void NoteSchedule(std::string_view subject, std::string_view headers, uint64_t sequence,
                    int64_t time_ns);
  void OnSchedule();
  /// Returns when it is due again; INT64_MAX: never.
  int64_t Fire(const std::string& subject, const Schedules::Entry& entry);
  void OnExpiry();
  void ArmExpiry();
  /// Removes an old message, or puts a marker in the place of the last one of its subject.
  void Expire(uint64_t sequence);
  void DropUnneeded();
  ApiError CheckNewConsumer(const ConsumerConfig& config) const;
  bool IsPartition(std::string_view own_name, const ConsumerConfig& config) const;

  Account& account_;
  Context& context_;
  StreamConfig config_;
  const int64_t created_ns_;
  const std::unique_ptr<StreamFiles> files_;
  const std::unique_ptr<store::MessageLog> own_log_;
  store::MessageLog& log_;
  bool changed_ = false;        // since the last Commit()
  bool failed_ = false;         // the last commit has
  store::LoadReport damage_;    // found at the start and since
  uint64_t removing_ = 0;       // a message that is on its way out
  uint64_t counted_bytes_ = 0;  // as the account knows them
  Duplicates duplicates_;
  AtomicBatches batches_;
  std::optional<BatchTrial> trial_;
  bool stores_batch_ = false;  // that has passed its trial
  std::string last_id_;
  std::set<std::pair<int64_t, uint64_t>> expiries_;  // of messages with a time of their own
  std::optional<SubjectTransform> transform_;
  std::optional<SubjectTransform> republish_;
  Consumers consumers_;
  std::vector<std::unique_ptr<Consumer>> retired_;
  std::vector<StreamBackup*> backups_;                    // that are on their way
  std::map<std::string, std::unique_ptr<Inlet>> inlets_;  // by subject
  std::optional<DirectGet> direct_get_;
  SourcePositions positions_;
  std::vector<std::unique_ptr<SourceFeed>> feeds_;  // one for a mirror, or one for each source
  bool is_mirror_ = false;                          // what they are for
  base::Timer batch_timer_ = base::Timer::Bind<&Stream::OnBatchTimer>(this);
  Schedules schedules_;
  base::Timer schedule_timer_ = base::Timer::Bind<&Stream::OnSchedule>(this);
  base::Timer expiry_timer_ = base::Timer::Bind<&Stream::OnExpiry>(this);
};

}  // namespace martlet::jetstream
