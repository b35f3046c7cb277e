#include "store/log_committer.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "store/block_image.h"
#include "store/record.h"

namespace martlet::store {
namespace {

// A commit whose writes fail halfway stays so when the journal drops it. In this order, no removal
// gets into a file without the message that caused it, such as the new value of a key.
void SortNewestFirst(std::vector<uint64_t>& blocks) { std::sort(blocks.rbegin(), blocks.rend()); }

}  // namespace

void LogCommitter::OnLoaded(uint64_t reached) {
  reached_ = reached;
  committed_ = state().last_sequence;
}

// A log that has never begun a second block has only `reached`, which spares small streams a file.
void LogCommitter::ListBlocks(uint64_t from) {
  if (blocks_.size() < 2 && from == 0 && files_->inventory().rows().empty()) return;
  BlockInventory::Rows rows;
  for (size_t at = blocks_.BlockOf(from); at < blocks_.size(); ++at) {
    if (blocks_[at].has_file) rows[blocks_[at].first] = blocks_[at].Previous(committed_);
  }
  files_->inventory().Add(rows);
}

void LogCommitter::ListLastBlock() {
  if (blocks_.empty()) return;
  const LogBlock& block = blocks_.back();
  if (!block.has_file || block.messages == 0) return;
  const uint64_t last = block.Previous(committed_);
  // Without removals the totals show a lost end too, so the row is not worth a sync.
  block.first + block.messages <= committed_ ? files_->inventory().AddDurably(block.first, last)
                                             : files_->inventory().Add({{block.first, last}});
}

void LogCommitter::OnBlockStarted() {
  // A block that never gave a sequence away has the same name.
  generation_ += blocks_.Spare(blocks_.back().first);
  std::erase(changed_, blocks_.back().first);
  if (blocks_.size() < 2) return;
  LogBlock& full = blocks_[blocks_.size() - 2];
  full.last_time_ns = state().last_time_ns;
  if (!full.changed) NoteWaste(full);
  full_.push_back(full.first);
}

void LogCommitter::ForgetBehind(uint64_t first) {
  const auto is_behind = [&](uint64_t other) { return other > first; };
  std::erase_if(changed_, is_behind);
  std::erase_if(sparse_, is_behind);
}

void LogCommitter::OnCutBack() {
  committed_ = state().last_sequence;
  is_synced_ = true;
  if (reached_ > committed_) SaveReached();
}

void LogCommitter::OnReverted() {
  for (const uint64_t first : std::exchange(changed_, {})) {
    LogBlock* const block = blocks_.Find(first);
    if (block == nullptr) continue;
    block->records.resize(block->written - block->begin);
    block->changed = block->lasting = false;
  }
  std::erase_if(full_, [&](uint64_t first) { return first >= blocks_.back().first; });
  offers_.clear();
  ++generation_;
}

void LogCommitter::SaveReached() {
  if (files_ == nullptr || committed_ == reached_) return;
  files_->SaveReached(reached_ = committed_);
}

bool LogCommitter::Commit(bool sync) {
  constexpr size_t kUntidyMax = 16;  // files that wait for a sync
  if (files_ == nullptr) return true;
  CHECK(!has_background());
  sync |= must_sync() || full_.size() + sparse_.size() + empty_.size() > kUntidyMax;
  // Nobody waits for the blocks of a replica, which has no journal.
  if (!Conclude(WriteChanges(!sync && files_->has_journal()), sync)) return false;
  if (sync) return TidyUp();
  blocks_.Retire(blocks_.doomed());
  IndexSynced(1);
  return true;
}

LogSavepoint LogCommitter::TakeSavepoint() const {
  LogSavepoint savepoint = {{}, state().last_sequence, generation_, blocks_.doomed()};
  for (const uint64_t first : changed_) {
    if (const LogBlock* const block = blocks_.Find(first))
      savepoint.ends.push_back({first, block->bytes()});
  }
  return savepoint;
}

bool LogCommitter::CommitUpTo(const LogSavepoint& savepoint) {
  CHECK(CanCommitUpTo(savepoint) && late_.empty());
  for (const auto& [first, end] : savepoint.ends) {
    LogBlock& block = *blocks_.Find(first);
    if (const auto offer = offers_.find(first); offer != offers_.end() && offer->second.bytes > end)
      offers_.erase(offer);
    if (!WriteBlock(block, end, /*is_awaited=*/false)) return Conclude(false, false);
  }
  for (const auto& [first, end] : savepoint.ends) {
    LogBlock& block = *blocks_.Find(first);
    block.written = end;
    block.changed = end < block.bytes();
    block.lasting &= block.changed;
    block.changed ? blocks_.Release(block) : NoteWaste(block);
  }
  std::erase_if(changed_, [&](uint64_t first) {
    const LogBlock* const block = blocks_.Find(first);
    return block == nullptr || !block->changed;
  });
  blocks_.Retire(savepoint.doomed);
  committed_ = savepoint.last_sequence;
  ++generation_;
  IndexSynced(1);
  return true;
}

void LogCommitter::OfferFile(uint64_t first, std::string path, uint64_t fingerprint) {
  const LogBlock* const block = blocks_.Find(first);
  if (block == nullptr || block->has_file) return;
  if (const uint64_t bytes = BlockImage::Match(block->records, fingerprint); bytes > 0)
    offers_[first] = {std::move(path), bytes};
}

bool LogCommitter::CreateFile(LogBlock& block) {
  if (block.has_file) return true;
  if (const auto offer = offers_.extract(block.first);
      offer && files_->Link(block.first, offer.mapped().path)) {
    block.written = offer.mapped().bytes;
    block.first_mark = BlockImage::FirstMark(block.records, files_->seed());
    return block.has_file = true;
  }
  // In a queue that keeps up, the block before it goes before any sync.
  const size_t at = blocks_.BlockOf(block.first);
  const bool goes_soon = keeps_dropped_ && (at == 0 || LogBlocks::IsWasteful(blocks_[at - 1]));
  block.has_file = files_->Create(block.first, !goes_soon);
  if (block.has_file) block.first_mark = block.records.substr(0, RecordBytes({}, {}, {}));
  return block.has_file;
}

size_t LogCommitter::UncommittedBytes() const {
  size_t bytes = 0;
  for (const uint64_t first : changed_) {
    if (const LogBlock* const block = blocks_.Find(first)) bytes += block->uncommitted().size();
  }
  return bytes;
}

bool LogCommitter::Stage() {
  CHECK(!has_background());
  // A replay creates no file, and Apply() cannot, since that may have to wait for the journal. If
  // the commit never comes, a start removes the empty ones.
  for (const uint64_t first : changed_) {
    LogBlock* const block = blocks_.Find(first);
    if (block != nullptr && !CreateFile(*block)) return false;
  }
  // So much is cheaper to sync than to write twice, unless it must not be torn.
  is_staged_ = needs_journal_ || UncommittedBytes() < SmallBytes();
  if (!is_staged_) return true;
  return std::all_of(changed_.begin(), changed_.end(), [&](uint64_t first) {
    LogBlock* const block = blocks_.Find(first);
    return block == nullptr || files_->Stage(first, block->committed_bytes(), block->uncommitted(),
                                             std::exchange(block->lasting, false));
  });
}

bool LogCommitter::Apply(bool durable) {
  if (std::exchange(is_staged_, false) && durable && PostponeWrites()) {
    NoteCommitted();
    is_synced_ = true;
    return true;
  }
  return Conclude(durable && WriteChanges(), true);
}

bool LogCommitter::PostponeWrites() {
  if (must_write_) return false;
  if (needs_journal_) SortNewestFirst(changed_);
  for (const uint64_t first : changed_) {
    const LogBlock* const block = blocks_.Find(first);
    if (block == nullptr) continue;
    late_bytes_ += block->uncommitted().size();
    if (late_bytes_ > SmallBytes() ||
        !files_->WriteLater(first, block->committed_bytes(), block->uncommitted())) {
      return false;
    }
  }
  for (const uint64_t first : changed_) {
    LogBlock* const block = blocks_.Find(first);
    if (block == nullptr) continue;
    block->late_bytes = block->unwritten().size();
    late_.insert(first);
  }
  return true;
}

bool LogCommitter::FitsBackground() const {
  return !must_write_ && !is_untidy() && full_.empty() && UncommittedBytes() < SmallBytes() &&
         std::ranges::all_of(changed_, [&](uint64_t first) {
           const LogBlock* const block = blocks_.Find(first);
           return block != nullptr && block->has_file;
         });
}

bool LogCommitter::StageIn(BackgroundCommit& commit) {
  CHECK(!has_background());
  const size_t bytes = UncommittedBytes();
  if (late_bytes_ + bytes > SmallBytes() && !WriteLate(/*with_changed=*/true)) return false;
  if (needs_journal_) SortNewestFirst(changed_);
  for (const uint64_t first : changed_) {
    const LogBlock& block = *blocks_.Find(first);
    if (!files_->StageIn(commit, first, block.committed_bytes(), block.uncommitted(),
                         block.lasting)) {
      return false;
    }
  }
  background_ = std::make_unique<Background>();
  for (const uint64_t first : changed_) {
    LogBlock& block = *blocks_.Find(first);
    background_->begins.push_back({first, block.committed_bytes()});
    block.late_bytes = block.unwritten().size();
    block.changed = block.lasting = false;
    late_.insert(first);
  }
  background_->last_sequence = state().last_sequence;
  background_->needs_journal = std::exchange(needs_journal_, false);
  changed_.clear();
  late_bytes_ += bytes;
  ++generation_;
  return true;
}

void LogCommitter::ApplyBackground(bool durable) {
  const std::unique_ptr<Background> staged = std::move(background_);
  for (const auto& [first, begin] : staged->begins) {
    LogBlock* const block = blocks_.Find(first);
    if (block == nullptr || !block->has_file) continue;  // dropped, or begun again
    if (!durable) {
      block->late_bytes = begin - block->written;
      OnChanged(*block, true);
    } else if (!block->changed) {
      NoteWaste(*block);
    }
  }
  if (durable) {
    committed_ = staged->last_sequence;
    is_synced_ |= committed_ == state().last_sequence;
  } else {
    needs_journal_ |= staged->needs_journal;
    (void)Conclude(false, false);
  }
}

// Blocks that have changed since are usually written with those changes.
bool LogCommitter::WriteLate(bool with_changed) {
  for (; !late_.empty(); late_.erase(late_.begin())) {
    LogBlock* const block = blocks_.Find(*late_.begin());
    if (block == nullptr || (block->changed && !with_changed) || block->late_bytes == 0) continue;
    const std::string_view late = block->unwritten().substr(0, block->late_bytes);
    if (!files_->Write(block->first, block->written, late, false)) {
      must_write_ = true;
      return false;
    }
    block->written += std::exchange(block->late_bytes, 0);
    blocks_.Release(*block);
  }
  late_bytes_ = 0;
  return true;
}

bool LogCommitter::WriteChanges(bool is_awaited) {
  if (!WriteLate()) return false;
  if (needs_journal_) SortNewestFirst(changed_);
  return std::all_of(changed_.begin(), changed_.end(), [&](uint64_t first) {
    LogBlock* const block = blocks_.Find(first);
    return block == nullptr || WriteBlock(*block, block->bytes(), is_awaited);
  });
}

bool LogCommitter::WriteBlock(LogBlock& block, uint64_t end, bool is_awaited) {
  const bool is_new = !block.has_file;
  if (!CreateFile(block)) return false;
  const std::string_view bytes = block.unwritten().substr(0, end - block.written);
  // A linked file is durable as it is.
  return (is_new && bytes.empty()) ||
         files_->Write(block.first, block.written, bytes, block.lasting, is_awaited);
}

bool LogCommitter::Conclude(bool done, bool sync) {
  if (!done || (sync && !files_->Sync())) {
    // The next try writes the same bytes again, so that the kernel has dirty pages to sync.
    for (const uint64_t first : changed_) {
      if (LogBlock* const block = blocks_.Find(first)) block->lasting = true;
    }
    must_write_ = true;
    return false;
  }
  for (const uint64_t first : changed_) {
    LogBlock* const block = blocks_.Find(first);
    if (block == nullptr) continue;
    block->written = block->bytes();
    block->late_bytes = 0;
  }
  NoteCommitted();
  must_write_ = false;
  is_synced_ |= sync;
  return true;
}

void LogCommitter::NoteCommitted() {
  for (const uint64_t first : changed_) {
    LogBlock* const block = blocks_.Find(first);
    if (block == nullptr) continue;
    block->changed = block->lasting = false;
    NoteWaste(*block);
  }
  changed_.clear();
  offers_.clear();
  needs_journal_ = false;
  ++generation_;
  committed_ = state().last_sequence;
}

// Also frees the records that the file has.
void LogCommitter::NoteWaste(LogBlock& block) {
  if (block.late_bytes == 0) blocks_.Release(block);
  if (&block == &blocks_.back()) return;
  if (block.messages == 0) {
    empty_.push_back(block.first);
  } else if (blocks_.IsSparse(block, state().first_sequence)) {
    sparse_.insert(block.first);
  }
}

void LogCommitter::FindWaste(bool with_first) {
  RetryScrub();
  indexer_->FindOutdated(with_first);
  for (size_t at = 0; at + 1 < blocks_.size(); ++at) {
    const LogBlock& block = blocks_[at];
    if (block.messages == 0) {
      empty_.push_back(block.first);
    } else if (blocks_.AwaitsPacking(block) ||
               ((at > 0 || with_first) && LogBlocks::IsWasteful(block))) {
      sparse_.insert(block.first);
    }
  }
}

// After a sync: what is removed or moved now is not needed for anything that could still be lost.
bool LogCommitter::TidyUp() {
  CHECK(!has_background());
  if (!is_untidy() && full_.empty()) return true;
  if (!WriteLate() || !files_->Sync()) return false;
  if (!full_.empty()) ListBlocks(full_.front());
  const auto find_full = [&](uint64_t first) {
    LogBlock* const block = blocks_.Find(first);
    return block == nullptr || block == &blocks_.back() ? nullptr : block;
  };
  for (const uint64_t first : std::exchange(empty_, {})) {
    const LogBlock* const block = find_full(first);
    if (block != nullptr && block->messages == 0) blocks_.Drop(blocks_.BlockOf(first));
  }
  if (std::exchange(scrub_due_, false)) Scrub();
  while (!sparse_.empty()) {
    LogBlock* const block = find_full(sparse_.extract(sparse_.begin()).value());
    if (block == nullptr || !index_.pager().PageIn(*block)) continue;
    base::RareState("a block is compacted");
    blocks_.Compact(*block);
    indexer_->OnRewritten(*block);
    if (block->packed && std::find(full_.begin(), full_.end(), block->first) == full_.end()) {
      indexer_->Summarize(*block);
    }
    break;  // one at a time: others wait
  }
  const size_t filled = full_.size();
  for (const uint64_t full : std::exchange(full_, {})) {
    LogBlock* const block = find_full(full);
    if (block == nullptr || block->cold != nullptr) continue;
    if (blocks_.AwaitsPacking(*block) && !block->changed) blocks_.Compact(*block);
    indexer_->Summarize(*block);
  }
  // A replica syncs many blocks at once. Its next writes take one each, for shorter pauses.
  constexpr size_t kBacklogMax = 40;
  IndexSynced(files_->has_journal() || indexer_->backlog() > kBacklogMax ? filled + 1 : 1);
  if (unscrubbed_.empty() && sparse_.empty()) indexer_->IndexOutdated();
  if (blocks_.doomed() + blocks_.retired() > 0) {
    indexer_->manifest().DropUnused(blocks_);
    indexer_->sections().DropUnused();
  }
  return blocks_.RemoveDoomed();
}

// A row would hide the mark of a pending erasure from the next start.
void LogCommitter::IndexSynced(size_t count_max) {
  indexer_->IndexOld(count_max, unscrubbed_.empty(), full_.empty() ? UINT64_MAX : full_.front());
  while (count_max-- > 0 && unscrubbed_.empty() && indexer_->sections().Work()) continue;
}

// A failure is none of the commit: a block with a bad sector would stop all writing for good.
void LogCommitter::Scrub() {
  const StoredMessage end = {.sequence = state().last_sequence, .time_ns = state().last_time_ns};
  for (const uint64_t first : std::exchange(unscrubbed_, {})) {
    LogBlock* const block = blocks_.Find(first);
    const size_t behind =
        blocks_.BlockOf(first) + (blocks_.empty() || blocks_[0].first > first ? 0 : 1);
    const uint64_t end_of_block = behind < blocks_.size() ? blocks_[behind].first : UINT64_MAX;
    const bool done =
        indexer_->manifest().Erase(first, end_of_block) && indexer_->sections().Erase(first) &&
        (block == nullptr
             ? files_->Erase(first)
             : !block->changed && index_.pager().PageIn(*block) && blocks_.Scrub(*block, end));
    if (!done || !files_->SyncNames()) {
      unscrubbed_.insert(first);
    } else if (block != nullptr) {
      sparse_.erase(first);
      if (block->packed) full_.push_back(first);  // for a new summary
    }
  }
  blocks_.ForgetFrame();
}

void LogCommitter::SummarizeAll() {
  for (size_t at = 0; at + 1 < blocks_.size(); ++at) indexer_->Summarize(blocks_[at]);
}

}  // namespace martlet::store
