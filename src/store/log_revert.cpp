#include "store/log_revert.h"

#include <algorithm>
#include <string_view>

#include "base/fiber.h"

namespace martlet::store {

bool LogRevert::ToCommitted(int64_t last_time_ns) {
  LogBlocks& blocks = log_.blocks_;
  LogCommitter& committer = log_.committer_;
  if (!committer.CanRevert() || log_.torn_) return false;
  std::vector<uint64_t> removed;
  for (const uint64_t first : committer.changed()) {
    const LogBlock* const block = blocks.Find(first);
    if (block == nullptr || block->cold != nullptr) return false;
    for (auto rest = block->unwritten(); !rest.empty(); rest.remove_prefix(ReadRecordBytes(rest))) {
      if (ReadMark(rest) == Mark::kRemoved) removed.push_back(ReadRecord(rest).sequence);
    }
  }
  std::ranges::sort(removed);
  if (!To(committer.committed(), last_time_ns, removed)) return false;
  committer.OnReverted();
  if (LogBlock& last = blocks.back(); !last.packed) last.ForgetWaste();
  return blocks.back().cold == nullptr;
}

bool LogRevert::To(uint64_t last_sequence, int64_t last_time_ns,
                   const std::vector<uint64_t>& removed) {
  LogBlocks& blocks = log_.blocks_;
  LogIndex& index = log_.index_;
  base::YieldEvery pace(2048);
  for (const uint64_t sequence : removed) {
    if (sequence <= last_sequence && !index.Restore(sequence)) return false;
    pace.Step();
  }
  // The removal of the first message drops blocks, and an empty log is cheap to make again.
  if (index.state().messages == 0 || index.state().first_sequence > last_sequence) return false;
  for (uint64_t at = last_sequence; (at = blocks.Next(at + 1)) != 0; pace.Step()) {
    if (!index.Remove(at)) return false;  // without a mark
  }
  while (!blocks.back().has_file && blocks.back().messages == 0) {
    const uint64_t first = blocks.back().first;
    blocks.Drop(blocks.size() - 1);
    blocks.Spare(first);
    log_.needs_block_ = true;
  }
  LogBlock& last = blocks.back();
  last.entries.resize(last.EntryFrom(last_sequence + 1));
  blocks.ForgetFrame();
  index.RewindTo(last_sequence, last_time_ns);
  log_.batch_left_ = 0;
  return true;
}

}  // namespace martlet::store
