#include "jetstream/replication/replica/replica_store.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/shrink.h"
#include "base/simulator_hooks.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/stream/log_settings.h"
#include "store/log_cut.h"
#include "store/log_revert.h"
#include "store/log_stubs.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

// What an entry takes in memory.
size_t CountedBytes(size_t entry_bytes) { return entry_bytes + 128; }

// Sequences in between were removed, or are lost, which the totals then show.
void AppendBehindGap(const store::StoredMessage& message, store::MessageLog& log) {
  const store::LogState& state = log.state();
  if (message.sequence <= state.last_sequence) return;
  if (message.sequence > state.last_sequence + 1)
    log.SkipTo(message.sequence - 1, state.last_time_ns);
  log.Append(message.subject, message.headers, message.body, message.time_ns);
}

}  // namespace

ReplicaStore::ReplicaStore(Context& context, StreamRecord record,
                           std::unique_ptr<StreamFiles> files,
                           std::shared_ptr<store::MessageLog> log)
    : context_(context), files_(std::move(files)) {
  SetRest(std::move(record));
  written_ = head_.totals;
  SetLog(log != nullptr ? std::move(log) : NewLog());
}

ReplicaStore::~ReplicaStore() { CountUsage(false); }

void ReplicaStore::SetRest(StreamRecord record) {
  config_ = std::move(record.config);
  config_.name = context_.name;
  created_ns_ = record.created_ns;
  offload_ = OffloadState(std::move(record.offload));
  if (!offload_.empty()) {
    StreamOffload::Of(context_);
    context_.engine.offload->ExpectFolder(offload_.folder());
  }
  head_ = std::move(record.replica).value_or(ReplicaRecord());
  if (head_.damaged) lost_at_load_ = store::RangesOf(head_.damaged_ranges);
  head_.damaged_ranges.clear();
  erased_up_to_ = UINT64_MAX;  // a record does not say which ones
  consumers_.clear();
  changed_consumers_.reset();
  for (ConsumerRecord& consumer : std::exchange(head_.consumers, {})) {
    has_queues_ |= consumer.queue.has_value();
    std::string name = consumer.name;
    consumers_.insert_or_assign(std::move(name), ConsumerState(std::move(consumer)));
  }
  positions_.Clear();
  positions_.Restore(std::exchange(head_.sources, {}));
}

StreamRecord ReplicaStore::Record() const {
  StreamRecord record = {context_.account_name, created_ns_, config_, head_, offload_.Record()};
  record.replica->consumers.reserve(consumers_.size());
  for (const auto& [name, consumer] : consumers_) {
    record.replica->consumers.push_back(consumer.Record());
  }
  record.replica->sources = positions_.Records();
  if (head_.damaged) record.replica->damaged_ranges = store::BoundsOf(lost_at_load_);
  return record;
}

std::shared_ptr<store::MessageLog> ReplicaStore::NewLog() const {
  return std::make_shared<store::MessageLog>(
      files_ == nullptr ? nullptr : files_->Blocks(context_.settings.block_bytes),
      std::max<uint64_t>(config_.first_sequence, 1));
}

void ReplicaStore::SetLog(std::shared_ptr<store::MessageLog> log) {
  cached_.reset();
  savepoint_.reset();
  log_ = std::move(log);
  ConfigureLog();
  if (files_ == nullptr) return;
  cached_.emplace(context_.engine.cache, context_, *log_);
  log_->set_on_read([this] { context_.engine.cache.Use(*cached_); });
  StreamOffload::Attach(context_, *log_);
}

void ReplicaStore::ConfigureLog() {
  jetstream::ConfigureLog(config_, &context_.engine, *log_);
  // An object stays in the bucket for as long as any dropped block has its file.
  log_->set_keeps_dropped(!config_.offloads() && offload_.empty());
  // A follower counts its room before the first upload.
  if (config_.offloads() && files_ != nullptr) StreamOffload::Of(context_);
}

void ReplicaStore::Reach(const LogTotals& totals) {
  if (totals.last_sequence > log_->state().last_sequence) {
    log_->SkipTo(totals.last_sequence, totals.last_time_ns);
  }
}

bool ReplicaStore::Load() {
  SIMULATOR_CHECK(!has_uncommitted());
  if (!log_->RemoveRetired()) return is_loaded_ = false;
  // The next checkpoint vouches for what the old log has written without a sync.
  std::shared_ptr<store::MessageLog> log = NewLog();
  log->InheritUnsynced(*log_);
  SetLog(std::move(log));
  is_loaded_ = store::CutLog(*files_->Blocks(), written_.last_sequence);
  if (!is_loaded_) return false;
  store::LoadReport report = log_->Load(context_.engine.LoadScratchBytes());
  if (report.unreadable) return is_loaded_ = false;
  if (const uint64_t last = log_->state().last_sequence; last < written_.last_sequence)
    report.AddLost(last + 1, written_.last_sequence - last);
  has_lost_synced_ = report.has_lost_inside;
  // Later writes hide the damage from the next load.
  if (!head_.damaged) lost_at_load_.clear();
  lost_at_load_.insert(lost_at_load_.end(), report.lost_ranges.begin(), report.lost_ranges.end());
  lost_at_load_ = store::UnitedRanges(std::move(lost_at_load_));
  loaded_last_ = log_->state().last_sequence;
  is_loaded_ = ids_.Load(written_.last_sequence);
  return is_loaded_ && ApplyUnwritten();
}

bool ReplicaStore::ApplyUnwritten() {
  Reach(written_);
  for (const auto& entry : unwritten_) ApplyPart(entry->data, Part::kLog);
  if (!is_loaded_) return false;
  (void)log_->FirstTime();
  log_->DropCache();
  return true;
}

bool ReplicaStore::ApplyPart(std::string_view entry, Part part) {
  part_ = part;
  first_sequence_ = 0;
  requests_.reset();
  slice_.emplace(context_);
  return Read(entry);
}

bool ReplicaStore::takes_payloads() const {
  return files_ != nullptr && context_.disk->cipher() == nullptr &&
         config_.compression != Compression::kS2;
}

bool ReplicaStore::Apply(std::shared_ptr<const raft::Entry> entry, bool is_own,
                         std::optional<raft::PayloadFile> payload) {
  CHECK(is_own || !has_uncommitted());  // or this replica would differ from the others
  if (!is_own) savepoint_.reset();      // its entry may be one that another leader has replaced
  // A leader had to guess that: see EntryBuilder.
  if (payload && !is_own) log_->EndBlock(entry->data.size() + entry->data.size() / 128);
  // A leader skips with its first change.
  head_.reserved = 0;
  head_.must_skip = false;
  const bool is_valid = ApplyPart(entry->data, is_own ? Part::kAllButLog : Part::kAll);
  if (std::exchange(has_erased_, false)) head_.erased_index = entry->index;
  if (context_.engine.cluster != nullptr)
    context_.engine.cluster->router().OnEntry(head_.member.group, requests_);
  if (payload) log_->OfferFile(first_sequence_, std::move(payload->path), payload->tag);
  positions_.OnCommitted();
  if (entry->index == uncommitted_until_) uncommitted_until_ = 0;
  SIMULATOR_CHECK(is_valid || !is_own);
  SIMULATOR_CHECK(!has_uncommitted() || uncommitted_until_ > entry->index);
  SIMULATOR_CHECK(has_uncommitted() || undo_.empty());
  SIMULATOR_CHECK(undo_.empty() == (undo_bytes_ == 0));
  if (files_ != nullptr) {
    unwritten_bytes_ += CountedBytes(entry->data.size());
    unsaved_bytes_ += CountedBytes(entry->data.size());
    unwritten_.push_back(std::move(entry));
  }
  (void)RaiseFormat();  // Save() depends on it; this is to refuse a downgrade before that
  return is_valid;
}

void ReplicaStore::OnTermBegun(bool may_have_lost) {
  head_.must_skip |= may_have_lost && head_.reserved != 0;
  if (!head_.must_skip) head_.reserved = 0;
}

bool ReplicaStore::RaiseFormat() {
  return (!has_queues_ || context_.engine.RaiseQueueFormat()) &&
         ((offload_.empty() && log_->offloaded_bytes() == 0) ||
          context_.engine.offload->RaiseFormat());
}

void ReplicaStore::RememberId(const store::StoredMessage& message) {
  if (part_ != Part::kLog) return ids_.Add(message);
  if (adds_copied_) ids_.AddCopied(message);
}

void ReplicaStore::OnOffload(const OffloadChange& change) {
  if (part_ == Part::kLog || files_ == nullptr) return;
  if (change.folder.name.empty()) context_.engine.offload->remover.Add(offload_);
  context_.engine.offload->Apply(change, offload_);
  StreamOffload::Of(context_);
}

void ReplicaStore::OnStub(const store::StoredMessage& stub) {
  if (!adds_copied_ || files_ == nullptr || !is_loaded_) return;
  RememberId(stub);
  stubs_.push_back(stub);
  if (stubs_.size() == store::LogBlock::kEntriesMax) AppendStubs();
}

void ReplicaStore::AppendStubs() {
  StreamOffload::Of(context_);
  store::LogStubs(*log_).Append(std::exchange(stubs_, {}), context_.engine.offload->ObjectBytes());
}

void ReplicaStore::OnOperation(const Operation& operation) {
  const auto* const append = std::get_if<op::Append>(&operation);
  if (append != nullptr && first_sequence_ == 0) first_sequence_ = append->message.sequence;
  if (append != nullptr && !append->message.headers.empty()) RememberId(append->message);
  if (!stubs_.empty()) AppendStubs();
  if (const auto* const erase = std::get_if<op::Erase>(&operation);
      erase != nullptr && part_ != Part::kLog && files_ != nullptr) {
    offload_.OnErased(erase->sequence);
    has_erased_ = true;
    erased_up_to_ = std::max(erased_up_to_, erase->sequence);
  }
  if (const auto* const remove = std::get_if<op::Remove>(&operation)) {
    if (const auto copy = undo_.extract(remove->sequence))
      undo_bytes_ -= CountedBytes(copy.mapped().size());
  }
  if (std::holds_alternative<op::SourcePosition>(operation) ? part_ == Part::kLog
                                                            : part_ == Part::kAllButLog) {
    return;
  }
  if (!is_loaded_ && !std::holds_alternative<op::SourcePosition>(operation)) return;
  ++context_.steps;
  slice_->YieldIfUsed();
  if (append != nullptr) return AppendBehindGap(append->message, *log_);
  const store::ReadCheck reads(*log_);
  std::visit(OperationTarget(*log_, positions_), operation);
  if (reads.failed()) is_loaded_ = false;  // Load() applies the entry again
}

void ReplicaStore::OnConfig(uint64_t version, StreamConfig&& config) {
  if (part_ == Part::kLog || version <= head_.config_version) return;
  head_.config_version = version;
  config.name = context_.name;
  config.storage = config_.storage;
  config_ = std::move(config);
  ConfigureLog();
}

void ReplicaStore::OnConsumer(ConsumerRecord&& consumer) {
  if (part_ == Part::kLog) return;
  if (context_.member != nullptr)
    ReplicaOf(context_)->pulls.OnRecorded(consumer.name, consumer.pulls);
  has_queues_ |= consumer.queue.has_value();
  if (const auto found = consumers_.find(consumer.name); found != consumers_.end())
    return found->second.Replace(std::move(consumer), context_.now());
  std::string name = consumer.name;
  if (changed_consumers_) changed_consumers_->push_back(name);
  consumers_.emplace(std::move(name), ConsumerState(std::move(consumer)));
}

void ReplicaStore::OnChange(std::string_view consumer, const ConsumerChange& change) {
  const auto found = consumers_.find(consumer);
  if (part_ == Part::kLog || found == consumers_.end()) return;
  found->second.Apply(change, context_.now());
  if (!change.pulls.empty() && context_.member != nullptr)
    ReplicaOf(context_)->pulls.OnRecorded(consumer, change.pulls);
}

void ReplicaStore::OnDeletion(std::string_view consumer) {
  const auto found = consumers_.find(consumer);
  if (part_ == Part::kLog || found == consumers_.end()) return;
  if (changed_consumers_) changed_consumers_->emplace_back(consumer);
  if (found->second.is_durable() && context_.engine.cluster != nullptr)
    context_.engine.cluster->router().changes().OnDeleted(
        {context_.account_name, context_.name, consumer}, context_.engine.timers.now());
  consumers_.erase(found);
}

void ReplicaStore::OnTotals(const LogTotals& totals) {
  if (part_ == Part::kLog) return;
  head_.totals = totals;
  head_.is_blank = false;
}

// Overwritten keys leave a mark in many blocks, each of which takes a write of its own.
size_t ReplicaStore::WriteBytes() const {
  const size_t factor = std::clamp<size_t>(log_->changed_blocks() / 4, 1, 16);
  return std::min(factor * (size_t{256} << 10), context_.settings.block_bytes);
}

bool ReplicaStore::wants_write() const {
  if (!has_uncommitted()) return unwritten_bytes_ > WriteBytes() || !log_->is_erased();
  return savepoint_ != nullptr && !unwritten_.empty() &&
         unwritten_.back()->index >= savepoint_->index && log_->CanCommitUpTo(savepoint_->log);
}

bool ReplicaStore::needs_clean_log() const {
  return !log_->is_erased() || (savepoint_ != nullptr && !log_->CanCommitUpTo(savepoint_->log) &&
                                !log_->IsOvertaken(savepoint_->log));
}

void ReplicaStore::OnProposed(uint64_t index, size_t bytes) {
  if (uncommitted_until_ == kNotProposed) uncommitted_until_ = index;
  proposed_sequence_ = log_->state().last_sequence;
  proposed_bytes_ += CountedBytes(bytes);
  if (files_ == nullptr || (savepoint_ != nullptr ? !log_->IsOvertaken(savepoint_->log)
                                                  : proposed_bytes_ <= WriteBytes()))
    return;
  proposed_bytes_ = 0;
  savepoint_ = std::make_unique<Savepoint>(
      Savepoint{index, LogTotals::Of(log_->state()), log_->TakeSavepoint()});
}

bool ReplicaStore::CommitSavepoint() {
  const std::unique_ptr<Savepoint> savepoint = std::move(savepoint_);
  // Nothing uncommitted may reach a file.
  SIMULATOR_CHECK(!unwritten_.empty() && unwritten_.back()->index >= savepoint->index);
  SIMULATOR_CHECK(savepoint->totals.last_sequence <= head_.totals.last_sequence);
  SIMULATOR_CHECK(savepoint->totals.last_sequence >= written_.last_sequence);
  const bool done = log_->CommitUpTo(savepoint->log);
  context_.engine.cache.Use(*cached_);
  if (!done) return false;
  written_ = savepoint->totals;
  auto end = unwritten_.begin();
  for (; end != unwritten_.end() && (*end)->index <= savepoint->index; ++end) {
    unwritten_bytes_ -= CountedBytes((*end)->data.size());
  }
  unwritten_.erase(unwritten_.begin(), end);
  CHECK(unwritten_.empty() == (unwritten_bytes_ == 0));
  return true;
}

bool ReplicaStore::CommitLog(bool sync) {
  if (files_ == nullptr) return true;
  if (!is_loaded_ || (log_->offloaded_bytes() > 0 && !RaiseFormat())) return false;
  CHECK(!has_uncommitted());
  savepoint_.reset();
  proposed_bytes_ = 0;
  const bool done = log_->Commit(sync);
  context_.engine.cache.Use(*cached_);
  if (!done) return false;
  written_ = LogTotals::Of(log_->state());
  unwritten_.clear();
  unwritten_bytes_ = 0;
  return true;
}

bool ReplicaStore::Write() { return has_uncommitted() ? CommitSavepoint() : CommitLog(false); }

bool ReplicaStore::Save(bool twice) {
  if (files_ == nullptr) return true;
  if (!RaiseFormat() || !CommitLog(true) || !ids_.Save()) return false;
  base::RareState("a checkpoint is written");
  const StreamRecord record = Record();
  // Damage to one file must not cost objects whose blocks have lost their bodies.
  if (!(twice                 ? files_->Save(record)
        : offload_.is_saved() ? files_->SaveOnce(record)
                              : files_->SaveBoth(record)))
    return false;
  log_->ListLastBlock();
  offload_.OnSaved();
  unsaved_bytes_ = 0;
  base::ShrinkToFit(unwritten_);
  return true;
}

bool ReplicaStore::Tidy(bool idle) {
  if (files_ == nullptr) return false;
  if (!log_->is_untidy()) log_->FindWaste(idle && context_.engine.HasDiskRoom());
  return log_->is_untidy() && CommitLog(true) && log_->is_untidy();
}

// A message that comes and goes within one entry never has to be restored.
void ReplicaStore::KeepForUndo(uint64_t sequence) {
  store::StoredMessage message;
  if (files_ != nullptr || sequence > std::max(head_.totals.last_sequence, proposed_sequence_) ||
      !log_->Read(sequence, message))
    return;
  std::string& copy = undo_[sequence];
  copy.reserve(store::RecordBytes(message.subject, message.headers, message.body));
  store::AppendRecord(message, std::nullopt, copy);
  undo_bytes_ += CountedBytes(copy.size());
  context_.steps += StepsFor(copy.size()) - 1;
}

bool ReplicaStore::RollBack() {
  base::RareState("a leader rolls back");
  uncommitted_until_ = proposed_sequence_ = 0;
  savepoint_.reset();
  ConfigureLog();  // an update may be among the changes
  store::LogRevert revert(*log_);
  if (files_ != nullptr) {
    const bool is_reverted = is_loaded_ && !head_.damaged &&
                             revert.ToCommitted(written_.last_time_ns) &&
                             written_.Match(log_->state());
    return is_reverted ? ApplyUnwritten() : Load();
  }
  std::vector<uint64_t> removed;
  removed.reserve(undo_.size());
  for (const auto& [sequence, record] : undo_) removed.push_back(sequence);
  if (!revert.To(head_.totals.last_sequence, head_.totals.last_time_ns, removed)) RebuildInMemory();
  undo_.clear();
  undo_bytes_ = 0;
  (void)log_->FirstTime();
  return true;
}

// A log takes messages only at its end.
void ReplicaStore::RebuildInMemory() {
  const std::shared_ptr<store::MessageLog> before = log_;
  SetLog(NewLog());
  const auto restore_below = [&](uint64_t end) {
    for (; !undo_.empty() && undo_.begin()->first < end; undo_.erase(undo_.begin())) {
      AppendBehindGap(store::ReadRecord(undo_.begin()->second), *log_);
    }
  };
  const store::SubjectFilter all;
  store::StoredMessage message;
  Slice slice(context_);
  for (uint64_t at = before->Next(all, 1); at != 0 && at <= head_.totals.last_sequence;
       at = before->Next(all, at + 1)) {
    restore_below(at);
    if (before->Read(at, message)) AppendBehindGap(message, *log_);
    context_.steps += StepsFor(message.body.size());
    before->Remove(at);  // or the stream would need its memory twice
    slice.YieldIfUsed();
  }
  restore_below(head_.totals.last_sequence + 1);
  Reach(head_.totals);
}

bool ReplicaStore::AddCopied(std::string_view messages) {
  SIMULATOR_CHECK(!has_uncommitted());
  // The copy goes on behind a block that reaches beyond the checkpoint, in the place of the
  // entries.
  ids_.RecallUpTo(std::exchange(loaded_last_, 0));
  adds_copied_ = true;
  const bool is_valid = ApplyPart(messages, Part::kLog);
  adds_copied_ = false;
  if (!stubs_.empty()) AppendStubs();
  return is_valid;
}

bool ReplicaStore::Complete(StreamRecord rest, std::vector<uint64_t> ranges,
                            uint64_t erased_index) {
  // An earlier piece may be from a leader that had applied more. No entry could bring those
  // messages back, since a log takes them only at its end.
  const uint64_t last =
      std::max(rest.replica.value().totals.last_sequence, ranges.empty() ? 0 : ranges.back());
  if (last < log_->state().last_sequence)
    ranges.insert(ranges.end(), {last + 1, log_->state().last_sequence});
  if (!RemoveOutside(ranges, erased_index, /*writes=*/false)) return false;
  rest.config.storage = config_.storage;
  if (rest.offload && rest.offload->store == 0)
    rest.offload->store = context_.engine.offload->StoreIdentity();
  SetRest(std::move(rest));
  offload_.MarkUnsaved();
  ConfigureLog();
  Reach(head_.totals);
  return true;
}

void ReplicaStore::KeepOnly(const std::vector<uint64_t>& ranges, uint64_t erased_index) {
  (void)RemoveOutside(ranges, erased_index, /*writes=*/true);  // or Complete() does the rest
  head_.totals = LogTotals::Of(log_->state());
}

bool ReplicaStore::RemoveOutside(const std::vector<uint64_t>& ranges, uint64_t erased_index,
                                 bool writes) {
  constexpr uint64_t kMarksMax = 65536;  // in memory
  // It has missed an erasure, and nobody can tell any more which message that was.
  const bool erases = erased_index != head_.erased_index;
  const store::SubjectFilter all;
  Slice slice(context_);
  uint64_t removed = 0;
  for (size_t i = 0; i <= ranges.size(); i += 2) {
    const uint64_t end = i + 1 < ranges.size() ? ranges[i] : UINT64_MAX;
    for (uint64_t at = i == 0 ? 0 : ranges[i - 1];
         (at = log_->Next(all, at + 1)) != 0 && at < end;) {
      if (erases) log_->PlanErasure(at);
      if (!log_->Remove(at) || (writes && ++removed % kMarksMax == 0 && !Write())) return false;
      ++context_.steps;
      slice.YieldIfUsed();
    }
  }
  return true;
}

std::vector<uint64_t> ReplicaStore::Ranges(uint64_t from, size_t count_max) const {
  const store::LogState& state = log_->state();
  if (state.messages == 0) return {};
  if (log_->removed() == 0) return {state.first_sequence, state.last_sequence};
  std::vector<uint64_t> ranges;
  if (from > state.first_sequence) ranges = {state.first_sequence, from - 1};
  const store::SubjectFilter all;
  Slice slice(context_);
  for (uint64_t at = log_->Next(all, std::max<uint64_t>(from, 1)); at != 0;
       at = log_->Next(all, at + 1)) {
    if (!ranges.empty() && ranges.back() + 1 == at) {
      ranges.back() = at;
    } else if (ranges.size() / 2 == count_max) {
      ranges.insert(ranges.end(), {at, state.last_sequence});
      break;
    } else {
      ranges.insert(ranges.end(), {at, at});
    }
    ++context_.steps;
    slice.YieldIfUsed();
  }
  return ranges;
}

void ReplicaStore::CountUsage(bool counts) {
  const store::LogState now = counts ? log_->state() : store::LogState();
  const size_t consumers = counts ? consumers_.size() : 0;
  if (now.messages == counted_.messages && now.bytes == counted_.bytes &&
      consumers == counted_consumers_ && tier_share_.is_for(config_))
    return;
  StreamCatalog& catalog = context_.engine.directory.CatalogOf(context_.account_name);
  catalog.Add(&Totals::messages, static_cast<int64_t>(now.messages - counted_.messages));
  catalog.Add(config_.storage == Storage::kMemory ? &Totals::memory : &Totals::store,
              static_cast<int64_t>(now.bytes - counted_.bytes));
  catalog.Add(&Totals::followed_consumers, static_cast<int64_t>(consumers - counted_consumers_));
  tier_share_.Set(catalog, config_, now.bytes, 0);
  counted_ = now;
  counted_consumers_ = consumers;
}

}  // namespace martlet::jetstream
