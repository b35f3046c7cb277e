#include "store/log_stubs.h"

#include <algorithm>

#include "base/fiber.h"
#include "base/simulator_hooks.h"

namespace martlet::store {

bool LogStubs::IsAtRest(const LogBlock& block) const {
  if (&block == &blocks_.back() || block.changed || !block.unwritten().empty()) return false;
  // Until then a leader may take the next block back.
  return blocks_[blocks_.BlockOf(block.first) + 1].has_file;
}

const LogBlock& LogStubs::LastToJoin(const LogBlock& block, uint64_t up_to,
                                     uint64_t bytes_max) const {
  // Install() needs all their entries, and fails if the pager does not keep them.
  constexpr size_t kBlocksMax = 32;
  const size_t entries_max = std::min(LogBlock::kEntriesMax, blocks_.BlockBytes() / 16);
  const LogBlock* last = &block;
  // Deadlines and erasures are listed by their blocks.
  if (log_.deadlines() != nullptr || !log_.is_erased() || block.damaged) return block;
  size_t messages = block.messages;
  uint64_t bytes = block.live_bytes;
  const size_t begin = blocks_.BlockOf(block.first);
  for (size_t at = begin + 1; at < std::min(blocks_.size(), begin + kBlocksMax); ++at) {
    const LogBlock& next = blocks_[at];
    const uint64_t end = next.Previous(UINT64_MAX);
    messages += next.messages;
    bytes += next.live_bytes;
    if (end == 0 || end > up_to || end - block.first >= UINT32_MAX || messages > entries_max ||
        bytes > bytes_max || next.damaged || !IsAtRest(next) ||
        !log_.committer_.indexer().sections().AllowsJoin(block.first, next.first))
      break;
    last = &next;
  }
  return *last;
}

LogStubs::Draft LogStubs::Begin(const LogBlock& block, const LogBlock& last) const {
  uint32_t messages = 0;
  for (size_t at = blocks_.BlockOf(block.first); at <= blocks_.BlockOf(last.first); ++at)
    messages += blocks_[at].messages;
  return {block.first,
          last.Previous(UINT64_MAX),
          messages,
          block.Next(0),
          std::string(RecordBytes({}, {}, {}), '\0'),
          {},
          std::make_unique<FramePacker>(log_.seed(), log_.files_->cipher())};
}

bool LogStubs::Continue(Draft& draft, size_t bytes) const {
  const auto next_from = [&](uint64_t from) {
    const uint64_t next = blocks_.Next(from);
    return next <= draft.last ? next : 0;
  };
  StoredMessage message;
  for (draft.next = next_from(draft.next); draft.next != 0;
       draft.next = next_from(draft.next + 1)) {
    if (bytes == 0) return true;
    if (!log_.ReadHead(draft.next, message)) return false;
    bytes -= std::min(bytes, RecordBytes(message) - message.stub_bytes.value_or(0));
    draft.packer->Add(message.AsStub(), draft.text);
    draft.offsets.push_back(static_cast<uint32_t>(draft.text.size()));
  }
  draft.packer->FinishBlock(draft.offsets.size(), draft.text);
  return true;
}

std::vector<LogBlock*> LogStubs::BlocksOf(const Draft& draft) const {
  const LogBlock* const block = blocks_.Find(draft.block);
  if (block == nullptr || !IsAtRest(*block) || draft.offsets.size() != draft.messages) return {};
  const size_t last = blocks_.BlockOf(LastToJoin(*block, draft.last, UINT64_MAX).first);
  std::vector<LogBlock*> all;
  uint32_t messages = 0;
  for (size_t at = blocks_.BlockOf(draft.block); at <= last; ++at)
    messages += all.emplace_back(&blocks_[at])->messages;
  return messages == draft.messages ? all : std::vector<LogBlock*>();
}

bool LogStubs::Fits(const Draft& draft) const { return !BlocksOf(draft).empty(); }

bool LogStubs::Install(const Draft& draft, uint64_t number) {
  const std::vector<LogBlock*> all = BlocksOf(draft);
  LogBlock& block = *all.front();
  BlockFiles& files = *log_.files_;
  for (LogBlock* const one : all) {
    // An earlier release would load the summary of a file that a crash has left.
    if (!log_.pager().PageIn(*one) || (one != &block && !files.RemoveSummary(one->first)))
      return false;
  }
  if (std::ranges::any_of(all, [](const LogBlock* one) { return one->cold != nullptr; }) ||
      !block.LowerRow(files.inventory()) ||
      !files.InstallDraft(block.first, number, block.is_durable()))
    return false;
  if (all.size() > 1) Join(all);
  std::erase_if(block.entries, [](const LogEntry& entry) { return entry.subject == 0; });
  for (size_t at = 0; at < block.entries.size(); ++at) block.entries[at].offset = draft.offsets[at];
  block.has_stubs = block.packed = true;
  blocks_.OnReplaced(block, draft.text.size());
  // A start ignores the other files, and the next commit removes them if this fails.
  if (all.size() > 1) {
    files.inventory().Add({{block.first, draft.last}});
    if (files.SyncNames()) (void)blocks_.RemoveRetired();
  }
  log_.committer_.OnReplaced(block);
  return true;
}

void LogStubs::Join(std::span<LogBlock* const> blocks) {
  base::RareState("blocks of stubs are joined");
  LogBlock& block = *blocks.front();
  for (const LogBlock* const other : blocks.subspan(1)) {
    for (LogEntry entry : other->entries) {
      entry.sequence += static_cast<uint32_t>(other->first - block.first);
      if (entry.subject != 0) block.entries.push_back(entry);
    }
    block.messages += other->messages;
    block.live_bytes += other->live_bytes;
    block.last_time_ns = other->last_time_ns;
    blocks_.Supersede(blocks_.BlockOf(other->first));
  }
}

bool LogStubs::Restore(LogBlock& block, std::string_view records) {
  if (!log_.pager().PageIn(block) || !blocks_.Refill(block, records)) return false;
  log_.committer_.OnReplaced(block);
  return true;
}

// From the back, so that a crash leaves the block `first` as it was until the others are there.
bool LogStubs::WriteFiles(BlockFiles& files, uint64_t first, uint64_t last,
                          std::span<const StoredMessage> stubs) {
  for (bool is_first = false; !is_first;) {
    size_t begin =
        stubs.empty() ? 0 : (stubs.size() - 1) / LogBlock::kEntriesMax * LogBlock::kEntriesMax;
    while (begin < stubs.size() && stubs.back().sequence - stubs[begin].sequence >= UINT32_MAX)
      ++begin;
    is_first = stubs.empty() || (begin == 0 && stubs.back().sequence - first < UINT32_MAX);
    const std::span<const StoredMessage> part = stubs.subspan(begin);
    const uint64_t name = is_first ? first : part.front().sequence;
    FramePacker packer(files.seed(), files.cipher());
    std::string text(RecordBytes({}, {}, {}), '\0');
    for (base::YieldEvery pace(4096); const StoredMessage& stub : part) {
      pace.Step();
      packer.Add(stub, text);
    }
    packer.FinishBlock(part.size(), text);
    AppendMark(Mark::kReached, last, part.empty() ? 0 : part.back().time_ns, files.seed(), text);
    if (!files.Replace(name, text)) return false;
    stubs = stubs.first(begin);
    last = name - 1;
  }
  return files.SyncNames();
}

void LogStubs::Append(std::span<const StoredMessage> stubs, size_t block_bytes, bool continues) {
  FramePacker packer(log_.seed(), log_.files_->cipher());
  LogBlock* block =
      continues && !blocks_.empty() && blocks_.back().has_stubs ? &blocks_.back() : nullptr;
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
    if (block == nullptr || block->live_bytes >= block_bytes ||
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
