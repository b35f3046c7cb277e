// The committed state of one replica of a stream, in memory and in its files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "jetstream/consumer/consumer_state.h"
#include "jetstream/context.h"
#include "jetstream/replication/replica/entry.h"
#include "jetstream/replication/replica/entry_payload.h"
#include "jetstream/replication/replica/replica_ids.h"
#include "jetstream/sources/source_positions.h"
#include "jetstream/stream/stream_files.h"
#include "jetstream/stream_catalog.h"
#include "raft/types.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// Applies entries without a clock or a limit. The Raft log has made them durable, so blocks are
/// written without a sync, and a checkpoint records from time to time which entry they have
/// reached. A start cuts the blocks back to that, and the later entries are applied again.
///
/// A leader changes the log in memory before its entries are committed. Nothing of that reaches a
/// file, and RollBack() undoes it. A busy leader always has such changes, so it takes a savepoint
/// of the log with an entry, and writes the blocks up to there when that entry is applied.
///
/// Ownership: its replica's; a leader's Stream shares the log.
/// Errors:    where a function returns false, the disk says why.
class ReplicaStore final : private EntryReader {
 public:
  /// Without `files` all is in memory. Without a `log` it begins empty, or with Load().
  ReplicaStore(Context& context, StreamRecord record, std::unique_ptr<StreamFiles> files,
               std::shared_ptr<store::MessageLog> log = nullptr);
  ~ReplicaStore() override;
  ReplicaStore(const ReplicaStore&) = delete;
  ReplicaStore& operator=(const ReplicaStore&) = delete;

  using Consumers = std::map<std::string, ConsumerState, std::less<>>;

  const StreamConfig& config() const { return config_; }
  int64_t created_ns() const { return created_ns_; }
  /// What clients see as its creation.
  int64_t declared_ns() const {
    return head_.redeclared_ns != 0 ? head_.redeclared_ns : created_ns_;
  }
  /// Without the consumers and the sources. Changes last from the next Save() on.
  ReplicaRecord& head() { return head_; }
  const ReplicaRecord& head() const { return head_; }
  const std::shared_ptr<store::MessageLog>& log() const { return log_; }
  StreamFiles* files() const { return files_.get(); }
  size_t consumers() const { return consumers_.size(); }
  bool HasConsumer(std::string_view name) const { return consumers_.contains(name); }
  const Consumers& consumer_states() const { return consumers_; }
  /// The consumers that have come or gone since the last call. Nothing: any may have.
  std::optional<std::vector<std::string>> TakeChangedConsumers() {
    return std::exchange(changed_consumers_, std::vector<std::string>());
  }
  StreamRecord Record() const;
  OffloadState& offload() { return offload_; }
  ReplicaIds& ids() { return ids_; }
  const ReplicaIds& ids() const { return ids_; }
  /// False after a failed Load() or RollBack(), or a failed read in Apply(). Only Load() may be
  /// called then.
  bool is_loaded() const { return is_loaded_; }
  /// Where the last Load() has missed messages, and any earlier one since it became damaged.
  const std::vector<store::SequenceRange>& lost_at_load() const { return lost_at_load_; }
  /// Whether some of them were synced, so that no crash explains it. Once for each load.
  bool TakeLostSynced() { return std::exchange(has_lost_synced_, false); }
  /// Whether the log is what the last entry has said that it should be.
  bool has_expected_totals() const { return head_.totals.Match(log_->state()); }
  /// What was applied since the last Save().
  uint64_t unsaved_bytes() const { return unsaved_bytes_; }
  /// Whether Write() should not wait for the next Save().
  bool wants_write() const;
  /// Whether the log has changes that no applied entry has.
  bool has_uncommitted() const { return uncommitted_until_ != 0; }
  /// Whether the blocks cannot be written until it has none.
  bool needs_clean_log() const;
  /// Whether its copies of removed messages take so much that the leader must wait for a commit.
  bool is_undo_full() const { return undo_bytes_ > (size_t{6} << 20); }
  /// No message behind this sequence was erased since the last call.
  uint64_t TakeErasedUpTo() { return std::exchange(erased_up_to_, 0); }

  bool Load();
  /// `is_own`: the log has its operations already. False: it is malformed, and applied in part.
  bool Apply(std::shared_ptr<const raft::Entry> entry, bool is_own,
             std::optional<raft::PayloadFile> payload = {});
  /// In the place of that, for the first entry of a leader.
  void OnTermBegun(bool may_have_lost);
  /// Whether its blocks are such that a payload file can become one.
  bool takes_payloads() const;
  PayloadSizes payload_sizes() const { return PayloadSizes(context_.settings.block_bytes); }
  /// See raft::LayOut.
  bool LayOut(const raft::Entry& entry, raft::Payload& payload) const {
    return takes_payloads() && LayOutEntry(entry.data, log_->seed(), payload_sizes(), payload);
  }
  /// REQUIRES: the log has no uncommitted change, or it wants_write().
  bool Write();
  /// A checkpoint. With `twice` no damage to one file brings back the one before, as is needed for
  /// another member id.
  bool Save(bool twice);
  /// Frees space, a piece in each call. Returns whether more is to do.
  bool Tidy(bool idle);

  /// Before each operation of a leader.
  void OnUncommitted(const Operation& operation) {
    uncommitted_until_ = kNotProposed;
    if (const auto* const remove = std::get_if<op::Remove>(&operation))
      KeepForUndo(remove->sequence);
  }
  /// That entry ends with the log's present state.
  void OnProposed(uint64_t index, size_t bytes);
  bool RollBack();

  /// For a copy of the leader's state: messages, and at last all else. The first returns false if
  /// they are malformed. For `erased_index` see note::Copy.
  bool AddCopied(std::string_view messages);
  bool Complete(StreamRecord rest, std::vector<uint64_t> ranges, uint64_t erased_index);
  /// During a copy: removes what later entries have removed.
  void KeepOnly(const std::vector<uint64_t>& ranges, uint64_t erased_index);
  /// The ranges of the messages that exist. One range covers all before `from`, and one all behind
  /// the first `count_max`.
  std::vector<uint64_t> Ranges(uint64_t from = 0, size_t count_max = SIZE_MAX) const;

  /// The totals of the account count the log, except while a Stream does.
  void CountUsage(bool counts);
  void EndTurn() {
    log_->pager().set_readers(consumers_.size());
    if (cached_) cached_->EndTurn();
  }

 private:
  static constexpr uint64_t kNotProposed = UINT64_MAX;

  enum class Part : uint8_t { kAll, kLog, kAllButLog };

  struct Savepoint {
    uint64_t index = 0;
    LogTotals totals;
    store::LogSavepoint log;
  };

  void OnOperation(const Operation& operation) override;
  void OnConfig(uint64_t version, StreamConfig&& config) override;
  void OnConsumer(ConsumerRecord&& consumer) override;
  void OnChange(std::string_view consumer, const ConsumerChange& change) override;
  void OnDeletion(std::string_view consumer) override;
  void OnRequests(std::string_view records) override { requests_ = records; }
  void OnReservation(uint64_t sequence) override {
    if (part_ != Part::kLog) head_.reserved = sequence;
  }
  void OnTotals(const LogTotals& totals) override;
  void OnOffload(const OffloadChange& change) override;
  void OnStub(const store::StoredMessage& stub) override;

  bool ApplyPart(std::string_view entry, Part part);
  void SetRest(StreamRecord record);
  std::shared_ptr<store::MessageLog> NewLog() const;
  void SetLog(std::shared_ptr<store::MessageLog> log);
  void ConfigureLog();
  void Reach(const LogTotals& totals);
  bool ApplyUnwritten();
  bool RemoveOutside(const std::vector<uint64_t>& ranges, uint64_t erased_index, bool writes);
  void RebuildInMemory();
  void KeepForUndo(uint64_t sequence);
  /// So much is worth a write.
  size_t WriteBytes() const;
  bool RaiseFormat();
  void RememberId(const store::StoredMessage& message);
  void AppendStubs();
  bool CommitLog(bool sync);
  bool CommitSavepoint();

  Context& context_;
  StreamConfig config_;
  int64_t created_ns_ = 0;
  ReplicaRecord head_;
  Consumers consumers_;
  std::optional<std::vector<std::string>> changed_consumers_;
  SourcePositions positions_{std::nullopt};
  OffloadState offload_;
  std::vector<store::StoredMessage> stubs_;  // of the copy that is being read

  bool adds_copied_ = false;
  const std::unique_ptr<StreamFiles> files_;
  const store::Disk::Bystander bystander_{files_ == nullptr ? context_.disk : nullptr};
  ReplicaIds ids_{context_, *this};
  std::shared_ptr<store::MessageLog> log_;
  std::optional<StreamCache::Entry> cached_;
  std::vector<store::SequenceRange> lost_at_load_;
  uint64_t loaded_last_ = 0;  // the sequence at which the files ended, until a copy goes on there
  bool has_lost_synced_ = false;
  bool is_loaded_ = true;
  bool has_erased_ = false;  // the entry that is being applied
  uint64_t erased_up_to_ = 0;
  bool has_queues_ = false;                   // a consumer has had a QueueRecord
  Part part_ = Part::kAll;                    // of the entry that is being read
  std::optional<std::string_view> requests_;  // of the entry that is being applied
  uint64_t first_sequence_ = 0;               // of its messages
  std::optional<Slice> slice_;

  LogTotals written_;                                          // what the blocks have
  std::vector<std::shared_ptr<const raft::Entry>> unwritten_;  // applied since
  size_t unwritten_bytes_ = 0;
  uint64_t unsaved_bytes_ = 0;
  // Of a leader.
  uint64_t uncommitted_until_ = 0;  // the last entry with operations; 0: it is applied
  uint64_t proposed_sequence_ = 0;  // the last one of the last entry
  size_t proposed_bytes_ = 0;       // since the last savepoint or write
  std::unique_ptr<Savepoint> savepoint_;
  // In memory: the records of the messages that uncommitted operations have removed.
  std::map<uint64_t, std::string> undo_;
  size_t undo_bytes_ = 0;
  store::LogState counted_;
  size_t counted_consumers_ = 0;
  TierShare tier_share_;
};

}  // namespace martlet::jetstream
