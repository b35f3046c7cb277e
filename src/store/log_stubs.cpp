#include "store/log_stubs.h"

#include <algorithm>

#include "base/fiber.h"

namespace martlet::store {

bool LogStubs::IsAtRest(const LogBlock& block) const {
  if (&block == &blocks_.back() || block.changed || !block.unwritten().empty()) return false;
  // Until then a leader may take the next block back.
  return blocks_[blocks_.BlockOf(block.first) + 1].has_file;
}

LogStubs::Draft LogStubs::Begin(const LogBlock& block) const {
  return {block.first,
          block.messages,
          block.Next(0),
          std::string(RecordBytes({}, {}, {}), '\0'),
          {},
          std::make_unique<FramePacker>(log_.seed(), log_.files_->cipher())};
}

bool LogStubs::Continue(Draft& draft, size_t bytes) const {
  const LogBlock* const block = blocks_.Find(draft.block);
  draft.next = block == nullptr ? 0 : block->Next(draft.next);
  for (StoredMessage message; draft.next != 0; draft.next = block->Next(draft.next + 1)) {
    if (bytes == 0) return true;
    if (!log_.ReadHead(draft.next, message)) return false;
    bytes -= std::min(bytes, RecordBytes(message));
    draft.packer->Add(message.AsStub(), draft.text);
    draft.offsets.push_back(static_cast<uint32_t>(draft.text.size()));
  }
  draft.packer->FinishBlock(draft.offsets.size(), draft.text);
  return true;
}

bool LogStubs::Fits(const Draft& draft) const {
  const LogBlock* const block = blocks_.Find(draft.block);
  return block != nullptr && IsAtRest(*block) && block->messages == draft.messages &&
         draft.offsets.size() == draft.messages;
}

bool LogStubs::Install(const Draft& draft, uint64_t number) {
  LogBlock& block = *blocks_.Find(draft.block);
  if (!log_.pager().PageIn(block) || !block.LowerRow(log_.files_->inventory()) ||
      !log_.files_->InstallDraft(block.first, number, block.is_durable()))
    return false;
  std::erase_if(block.entries, [](const LogEntry& entry) { return entry.subject == 0; });
  for (size_t at = 0; at < block.entries.size(); ++at) block.entries[at].offset = draft.offsets[at];
  block.has_stubs = block.packed = true;
  blocks_.OnReplaced(block, draft.text.size());
  log_.committer_.OnReplaced(block);
  return true;
}

bool LogStubs::Restore(LogBlock& block, std::string_view records) {
  if (!log_.pager().PageIn(block) || !blocks_.Refill(block, records)) return false;
  log_.committer_.OnReplaced(block);
  return true;
}

void LogStubs::Append(std::span<const StoredMessage> stubs) {
  FramePacker packer(log_.seed(), log_.files_->cipher());
  LogBlock* block = nullptr;
  const auto flush = [&] {
    if (block == nullptr) return;
    packer.Flush(block->records);
    block->saved_bytes = static_cast<int64_t>(block->live_bytes - block->bytes());
    blocks_.CountStubs(*block);
    log_.committer_.OnChanged(*block, true);
  };
  for (base::YieldEvery pace(4096); const StoredMessage& stub : stubs) {
    pace.Step();
    if (stub.sequence <= log_.state().last_sequence) continue;
    // Blocks get as many as would fit with their bodies, which may come back.
    if (block == nullptr || block->live_bytes >= blocks_.BlockBytes() ||
        block->messages >= LogBlock::kEntriesMax || stub.sequence - block->first >= UINT32_MAX) {
      flush();
      log_.index_.SkipTo(stub.sequence - 1, log_.state().last_time_ns);
      log_.StartBlock();
      block = &blocks_.back();
      block->has_stubs = block->packed = true;
    }
    packer.Add(stub, block->records);
    log_.index_.Add(*block, LogEntry::Of(block->first, block->bytes(), RecordBytes(stub), stub),
                    stub);
  }
  flush();
}

}  // namespace martlet::store
