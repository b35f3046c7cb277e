#include "jetstream/offload/block_mover.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include <absl/strings/str_cat.h>

#include "jetstream/group_member.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

void BlockMover::Work() {
  FollowLog();
  if (state().empty()) return;
  // Before the first stubs. A start has rebuilt what was missing.
  store::LogStubs(log()).blocks().files()->inventory().MarkWhole();
  if (!IsDue(retry_.not_before_ms)) return;
  if (recall_ == 0) return draft_ != nullptr ? ContinueDraft() : BeginDraft();
  // Or a start would make stubs again.
  if (state().is_saved()) log().offloaded_bytes() > 0 ? Restore() : ReportRecalled();
}

void BlockMover::FollowLog() {
  const OffloadFolder& folder = state().folder();
  if (log_.lock() == shared_log() && folder_ == folder.name && recall_ == folder.recall) return;
  log_ = shared_log();
  folder_ = folder.name;
  recall_ = folder.recall;
  retry_ = {};
  next_ = 0;
  report_.reset();
  postponed_ = UINT64_MAX;
  EndDraft();
  EndRestore();
}

void BlockMover::Fail() {
  retry_.Fail(context_.disk->error(), now_ms());
  WakeAt(retry_.not_before_ms);
}

// One block that keeps changing, or whose object is lost, must not hold up the others.
void BlockMover::Postpone(uint64_t block) {
  constexpr uint64_t kRevisitMs = 5000;
  next_ = block + 1;
  if (postponed_ == UINT64_MAX) revisit_at_ms_ = now_ms() + kRevisitMs;
  postponed_ = std::min(postponed_, block);
  context_.WantWork();
}

store::LogBlock* BlockMover::NextBlock(absl::FunctionRef<bool(const store::LogBlock&)> is_due) {
  const store::LogBlocks& blocks = store::LogStubs(log()).blocks();
  for (size_t at = blocks.BlockOf(next_); at < blocks.size(); ++at) {
    store::LogBlock& block = blocks[at];
    if (block.first < next_) continue;
    next_ = block.first;
    if (block.messages > 0 && is_due(block)) return &block;
  }
  return nullptr;
}

const store::LogBlock& BlockMover::LastToJoin(const store::LogBlock& block) const {
  const OffloadObject* const object = state().Find(block.Previous(UINT64_MAX));
  if (object == nullptr || block.first <= changing_up_to_) return block;
  return store::LogStubs(log()).LastToJoin(block, std::min(object->last, state().saved_up_to()),
                                           shard_.ObjectBytes());
}

bool BlockMover::EndLastBlock() {
  GroupMember* const member = context_.member;
  if (member != nullptr ? member->has_uncommitted() : log().torn_behind().has_value()) return false;
  store::LogStubs(log()).EndLastBlock();
  return member != nullptr ? member->Write() : SyncPlainLog();
}

void BlockMover::Revisit() {
  if (postponed_ == UINT64_MAX) retry_ = {};
  if (postponed_ == UINT64_MAX || !IsDue(revisit_at_ms_)) return;
  next_ = std::exchange(postponed_, UINT64_MAX);
  context_.WantWork();
}

void BlockMover::BeginDraft() {
  const store::LogStubs stubs(log());
  const store::LogBlock* const block = NextBlock([this](const store::LogBlock& one) {
    return !one.damaged && (!one.has_stubs || &LastToJoin(one) != &one);
  });
  if (block != nullptr && block == &stubs.blocks().back())
    return block->Next(0) <= state().up_to() && EndLastBlock() ? context_.WantWork() : Revisit();
  if (block == nullptr || block->Previous(UINT64_MAX) > state().saved_up_to()) return Revisit();

  if (!stubs.IsAtRest(*block)) return Postpone(block->first);
  // Those that join it have only messages of its last object.
  for (uint64_t at = block->Next(0); at != 0;) {
    const OffloadObject* const object = state().Find(at);
    if (object == nullptr) return Postpone(block->first);
    if (!reader_.Reaches(*object)) {
      if (reader_.is_waiting()) return;
      retry_.error = context_.disk->error();
      Postpone(block->first);
      next_ = object->last + 1;
      return;
    }
    at = block->Next(object->last + 1);
  }
  draft_ = std::make_unique<store::LogStubs::Draft>(stubs.Begin(*block, LastToJoin(*block)));
  context_.WantWork();
}

void BlockMover::ContinueDraft() {
  store::LogStubs stubs(log());
  if (written_ == nullptr && stubs.Continue(*draft_, SliceBytes()))
    return draft_->next != 0 ? ContinueSoon() : WriteDraft();
  if (written_ != nullptr && !written_->error) return;
  const std::string error = written_ == nullptr
                                ? absl::StrCat("message ", draft_->next, " cannot be read")
                                : written_->error.value_or("");
  const uint64_t changing_before =
      std::exchange(changing_up_to_, std::max(changing_up_to_, draft_->last));
  if (!stubs.Fits(*draft_) && written_ != nullptr) {
    Postpone(draft_->block);
  } else if (!error.empty() || !stubs.Install(*draft_, written_->number)) {
    if (!error.empty()) context_.disk->SetError(error, 0);
    Fail();
    Postpone(draft_->block);
  } else {
    changing_up_to_ = changing_before;
    retry_.pause_ms = 0;
    // Its section is outdated.
    context_.member != nullptr ? context_.member->PlanCheckpoint()
                               : context_.stream->storage().NoteRemoval();
    context_.WantWork();
  }
  EndDraft();
}

void BlockMover::WriteDraft() {
  const store::BlockFiles& files = *store::LogStubs(log()).blocks().files();
  const uint64_t number = shard_.NewId();
  written_ = std::make_shared<Written>(
      Written{number, {files.DraftPath(number), files.DraftPath(number - 1)}, {}});
  shard_.InBackground([&context = context_, disk = context_.disk, weak = std::weak_ptr(written_),
                       paths = written_->paths, block = files.PathOf(draft_->block),
                       text = draft_->text] {
    // With a second name, the old file is not freed while the stream waits.
    (void)disk->Link(block, paths[1]);
    const bool is_written = store::BlockFiles::WriteDraft(*disk, paths[0], text);
    if (const std::shared_ptr<Written> written = weak.lock()) {
      written->error = is_written ? "" : "cannot write stubs: " + disk->error();
      context.WantWork();
    }
  });
}

void BlockMover::EndDraft() {
  draft_.reset();
  if (written_ == nullptr) return;
  shard_.InBackground([disk = context_.disk, paths = std::exchange(written_, nullptr)->paths] {
    for (const std::string& path : paths) disk->RemoveLeftover(path);
  });
}

bool BlockMover::GatherBodies(const store::LogBlock& block) {
  constexpr size_t kRestoringMax = 2;
  constexpr uint64_t kTurnMs = 100;
  if (restored_ != block.first) {
    EndRestore();
    if (shard_.restoring >= kRestoringMax) return IsDue(now_ms() + kTurnMs);
    ++shard_.restoring;
    restored_ = block.first;
    bodies_.reserve(block.live_bytes);
  }
  store::StoredMessage message;
  for (uint64_t at = 0; (at = block.Next(gathered_ + 1)) != 0; gathered_ = at) {
    if (!reader_.Read(at, message)) {
      if (reader_.is_waiting()) return false;
      Fail();
      EndRestore();
      return false;
    }
    store::AppendRecord(message, std::nullopt, bodies_);
    context_.steps += StepsFor(message.body.size());
  }
  return true;
}

void BlockMover::EndRestore() {
  if (std::exchange(restored_, 0) != 0) --shard_.restoring;
  gathered_ = 0;
  std::string().swap(bodies_);
}

void BlockMover::Restore() {
  store::LogStubs stubs(log());
  store::LogBlock* block = NextBlock([](const store::LogBlock& one) { return one.has_stubs; });
  if (block == nullptr) {
    next_ = 0;  // a leader has taken removals back
    return context_.WantWork();
  }
  // Publishers keep some room.
  const int64_t limit = context_.settings.options.max_store_bytes;
  if (context_.engine.directory.totals().local_store() + static_cast<int64_t>(block->live_bytes) >
          limit - limit / 20 ||
      (restored_ != block->first && !stubs.blocks().files()->HasRoom(block->live_bytes))) {
    context_.disk->SetError("the disk or max_file_store has no room for the recall", 0);
    EndRestore();
    return Fail();
  }
  if (!GatherBodies(*block)) return;
  if (block == &stubs.blocks().back()) EndLastBlock();
  // A checkpoint writes nothing without a new entry, but tidying up may have begun a block.
  if (context_.member == nullptr ? !SyncPlainLog()
                                 : !context_.member->has_uncommitted() && !context_.member->Write())
    return Fail();
  context_.WantWork();
  block = stubs.blocks().Find(restored_);
  if (block != nullptr && !stubs.IsAtRest(*block)) {
    if (context_.member != nullptr) context_.member->SaveBy(now_ms());
    return;
  }
  const bool is_restored = block == nullptr || stubs.Restore(*block, bodies_);
  EndRestore();
  if (!is_restored) return Fail();
  retry_ = {};
}

void BlockMover::ReportRecalled() {
  EndRestore();
  if (context_.member == nullptr) return;
  if (report_ != nullptr && report_->is_done() && !report_->error().empty()) {
    context_.disk->SetError(std::exchange(report_, nullptr)->error(), 0);
    return Fail();
  }
  const uint64_t member = context_.member->id();
  if (std::exchange(reported_as_, member) == member && report_ != nullptr) return;
  report_.reset();
  if (!store::LogStubs(log()).blocks().files()->SyncNames()) return Fail();
  report_ = std::make_unique<BucketJob>(
      context_.engine, shard_.upkeep,
      [name = folder_ + "/" + RecalledName(recall_, member)](bucket::Bucket& bucket) {
        return bucket.Put(name, {&name, 1});
      },
      [this] { context_.WantWork(); });
}

}  // namespace martlet::jetstream
