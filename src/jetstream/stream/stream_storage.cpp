#include "jetstream/stream/stream_storage.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>

#include "jetstream/account.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/offload/stream_offload.h"
#include "jetstream/stream/log_settings.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

StreamStorage::StreamStorage(Stream& stream, std::unique_ptr<StreamFiles> files,
                             std::shared_ptr<store::MessageLog> log)
    : stream_(stream),
      context_(stream.context()),
      config_(stream.config()),
      files_(std::move(files)),
      own_log_(
          log != nullptr
              ? std::move(log)
              : std::make_shared<store::MessageLog>(
                    files_ == nullptr ? nullptr : files_->Blocks(context_.settings.block_bytes),
                    std::max<uint64_t>(config_.first_sequence, 1))),
      log_(*own_log_),
      positions_(files_ == nullptr ? std::nullopt : std::optional(files_->Sources())) {
  if (files_ == nullptr) return;
  id_files_ = std::make_unique<IdFiles>(context_, *files_);
  log_.UseJournal(*context_.engine.journal);
  log_.set_on_read([this] { NoteCacheUse(); });
  StreamOffload::Attach(context_, log_);
}

void StreamStorage::Configure() {
  const bool compresses = config_.compression == Compression::kS2;
  const bool begins_paging = !log_.pager().is_enabled() && PagesOldBlocks(config_);
  ConfigureLog(config_, &context_.engine, log_);
  if (config_.offloads()) StreamOffload::Of(context_);
  // The search for waste finds the blocks that were full before.
  if ((compresses || begins_paging) && files_ != nullptr && log_.state().messages > 0)
    housekeeper_.OnRemoved();
}

// Only the commit of the request fails for it. Later ones go on, and complete it when they can.
bool StreamStorage::FinishErasure() {
  const bool awaited = std::exchange(erases_, false);
  if (!awaited && !has_unerased_) return true;
  // A journal that a start has left may have the message too.
  has_unerased_ =
      !log_.is_erased() || !context_.engine.journal->Close() ||
      (awaited && !context_.engine.directory.offline().journals().Replay(*context_.disk));
  return !has_unerased_ || !awaited;
}

bool StreamStorage::ScanDeadlines(int64_t now_ns) {
  NoteRemoval();  // rows may be outdated afterwards
  const std::vector<uint64_t> unread = log_.ScanDeadlines(now_ns, now_ns + kReadRetryNs);
  store::StoredMessage message;
  for (const uint64_t sequence : unread) stream_.ReadHead(sequence, message);
  return unread.empty();
}

void StreamStorage::OnLoaded() {
  if (files_ == nullptr) return;
  log_.DropCache();
  housekeeper_.OnLoaded();
}

std::string StreamStorage::Load() {
  const std::string label = "stream '" + stream_.Label() + "'";
  const store::LoadReport& report = damage_ = log_.Load(context_.engine.LoadScratchBytes());
  if (report.locked) return "a block is encrypted with another key, or was changed";
  if (report.unreadable) return context_.disk->error();
  // The removals of limits are not synced, and those of a purge can be lost to damage.
  if (const uint64_t first = offload_.folder().first_sequence;
      log_.state().messages > 0 && log_.state().first_sequence < first)
    Perform(op::RemoveBelow{first});
  if (std::string waits = context_.engine.offload->rebuilder.Check(files_->id(), offload_, log_,
                                                                   report.lost_ranges);
      !waits.empty())
    return waits;
  if (report.damaged_bytes > 0) {
    context_.host.Report(base::LogLevel::kWarning, "  Passed over " +
                                                       std::to_string(report.damaged_bytes) +
                                                       " damaged bytes in the files of " + label);
  }
  if (stream_.sources().is_mirror() && log_.torn_behind()) damage_ = {};  // it copies them again
  if (!report.lost.empty()) {
    context_.host.Report(base::LogLevel::kError,
                         "  Up to " + std::to_string(report.lost_count) + " messages of " + label +
                             " are damaged or were being written in a crash, from sequence " +
                             std::to_string(report.lost.front()) +
                             " on; the stream's info lists them");
  }
  return {};
}

bool StreamStorage::LoadIds(RecentIds* ids) {
  return id_files_ == nullptr ||
         id_files_->Load(log_.state().last_sequence, damage_, OldIdsNs(), ids);
}

void StreamStorage::OnIdsResumed() {
  const RecentIds& ids = stream_.recent_ids();
  if (id_files_ == nullptr || ids.empty()) return;
  const uint64_t first = ids.oldest().sequence;
  const uint64_t last = log_.state().last_sequence;
  if (first + log_.Count({}, first) <= last) removed_up_to_ = last;
  if (OwesIds()) Change();
}

void StreamStorage::RemoveOldIds() {
  if (id_files_ != nullptr) id_files_->RemoveOld(OldIdsNs());
}

bool StreamStorage::OwesIds() const {
  return id_files_->Lacks(stream_.recent_ids(), removed_up_to_, OldIdsNs());
}

// Beyond `needed` only committed messages count: a crash may keep an id and take its message.
bool StreamStorage::GatherIds(uint64_t needed) {
  return id_files_->Gather(stream_.recent_ids(), needed, log_.committed(), OldIdsNs());
}

// Without the journal, an id is written after its message and, if that came in an earlier commit,
// before its removal. So a kill leaves no id that would turn a lost message into a duplicate.
bool StreamStorage::WriteIds(bool sync) {
  return GatherIds(std::min(removed_up_to_, log_.committed())) && id_files_->Write(sync);
}

bool StreamStorage::CommitBlocks(bool sync) {
  if (!log_.Commit(sync)) return false;
  (void)WriteIds(sync);  // the messages are stored, and the next commit tries again
  return true;
}

// A removal and the id of its message are in one batch of the journal. Where that has been needed,
// new messages that are in a batch bring their ids along, which spares their acks a sync.
bool StreamStorage::Stage() {
  const uint64_t last = log_.state().last_sequence;
  const bool brings_ids = id_files_->is_open() && last > log_.committed() && log_.FitsBackground();
  if (!positions_.Prepare(log_, true) || !GatherIds(brings_ids ? last : removed_up_to_) ||
      !log_.Stage())
    return false;
  id_files_->Stage();
  return true;
}

bool StreamStorage::Save(const StreamConfig& config) {
  if (files_ == nullptr) return true;
  // A start looks for copies only behind what the positions know.
  return (config.sources.empty() || positions_.Save(log_, true)) && files_->Save(Record(config));
}

StreamRecord StreamStorage::Record(const StreamConfig& config) const {
  return {stream_.account().name(), stream_.created_ns(), config, std::nullopt, offload_.Record()};
}

bool StreamStorage::RemoveFiles() {
  if (files_ == nullptr) return true;
  // The other copy of a move goes on, and its erasures do not reach this journal.
  if (config_.move && !context_.engine.journal->Close()) return false;
  return context_.engine.offload->remover.AddAround(offload_, files_->id(),
                                                    [this] { return files_->Remove(); });
}

void StreamStorage::SetOffload(std::optional<OffloadRecord> record) {
  if (!record) return;
  offload_ = OffloadState(std::move(record));
  // After a kill, only the page cache may have it.
  if (!files_->copies_agree()) offload_.MarkUnsaved();
  StreamOffload::Of(context_);
}

bool StreamStorage::SaveOffload() {
  if (!files_->SaveBoth(Record(config_))) return false;
  offload_.OnSaved();
  return true;
}

void StreamStorage::EraseOffloaded(uint64_t sequence) {
  if (context_.offload != nullptr) context_.offload->OnErased(sequence);
}

void StreamStorage::NoteUnreadable(uint64_t sequence) {
  if (AwaitsBucket(context_) || std::abs(context_.now() - unreadable_logged_ns_) < 60 * kSecondNs)
    return;
  unreadable_logged_ns_ = context_.now();
  context_.host.Report(base::LogLevel::kError,
                       "JetStream cannot read message " + std::to_string(sequence) + " of '" +
                           stream_.Label() +
                           "', and consumers wait until it can or the message is deleted: " +
                           context_.disk->error());
}

void StreamStorage::NoteLost(uint64_t sequence, uint64_t bytes) {
  damage_.AddLost(sequence, 1);
  damage_.damaged_bytes += bytes;
}

// The positions of sources are saved in step with the log.
bool StreamStorage::FitsBackground() const {
  return is_journaled() && !failed_ && !erases_ && !has_unerased_ && config_.sources.empty() &&
         !config_.mirror && positions_.empty() && log_.FitsBackground() && !OwesIds();
}

bool StreamStorage::StageIn(store::BackgroundCommit& commit) {
  changed_ = !log_.StageIn(commit);
  return !changed_;
}

void StreamStorage::ApplyBackground(bool durable) {
  if (!log_.has_background()) return;
  const bool has_changed = changed_;
  log_.ApplyBackground(durable);
  // After a failure, later changes wait for the retry as well.
  changed_ = Conclude(durable) && (has_changed || log_.is_untidy());
}

bool StreamStorage::CommitUnsynced() {
  const bool sync = std::exchange(wants_sync_, false);
  const bool is_prepared = positions_.Prepare(log_, sync) && WriteIds(sync);
  return Conclude(is_prepared ? CommitBlocks(sync) : log_.Apply(false)) && FinishErasure();
}

void StreamStorage::Sync() {
  if (files_ == nullptr) return;
  NoteCacheUse();  // so that its files get closed
  // A reload may have turned the journal off. The end of its last commit asks for another sync.
  if (is_journaled() || log_.has_background() ||
      (positions_.Prepare(log_, true) && WriteIds(true) && CommitBlocks(true))) {
    log_.SaveReached();
  } else {
    context_.host.Report(base::LogLevel::kError, "JetStream cannot sync '" + stream_.Label() +
                                                     "': " + context_.disk->error());
    housekeeper_.OnWritten();
  }
}

bool StreamStorage::CommitIfUntidy() {
  if (failed() || !log_.is_untidy()) return false;
  wants_sync_ = true;
  Change();
  return true;
}

bool StreamStorage::Conclude(bool stored) {
  changed_ = false;
  housekeeper_.OnWritten();
  NoteCacheUse();
  if (stored) positions_.OnCommitted();
  if (std::exchange(failed_, !stored) == !stored) return stored;
  if (stored) {
    housekeeper_.OnRemoved();
    for (const auto& [name, consumer] : stream_.consumers()) consumer->WantDelivery();
  } else {
    context_.host.Report(
        base::LogLevel::kError,
        "JetStream cannot store messages of '" + stream_.Label() + "': " + context_.disk->error());
  }
  return stored;
}

}  // namespace martlet::jetstream
