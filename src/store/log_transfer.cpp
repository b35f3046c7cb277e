#include "store/log_transfer.h"

#include <string_view>
#include <utility>

#include "store/record.h"

namespace martlet::store {
namespace {

// Messages that follow `last`, each other, and fit into one block.
bool AreMessagesOfBlock(std::string_view text, std::span<const uint32_t> offsets, uint64_t last) {
  if (offsets.empty() || offsets.size() > LogBlock::kEntriesMax) return false;
  uint64_t first = 0;
  size_t end = 0;
  for (const uint32_t offset : offsets) {
    if (offset < end || offset > text.size()) return false;
    const std::string_view record = text.substr(offset);
    if (constexpr size_t kAhead = 4096; record.size() > kAhead) __builtin_prefetch(&record[kAhead]);
    end = offset + CheckRecordSizes(record);
    if (end == offset) return false;
    const StoredMessage message = ReadRecord(record);
    if (first == 0) first = message.sequence;
    if (message.subject.empty() || message.sequence <= last ||
        message.sequence - first >= UINT32_MAX) {
      return false;
    }
    last = message.sequence;
  }
  return true;
}

}  // namespace

size_t LogTransfer::MoveBlock(uint64_t& sequence, MemoryFile& file) {
  LogBlocks& blocks = log_.blocks_;
  const size_t at = blocks.BlockOf(sequence);
  sequence = at + 1 < blocks.size() ? blocks[at + 1].first : UINT64_MAX;
  if (at >= blocks.size()) return 0;
  LogBlock& block = blocks[at];
  if (block.bytes() < kMappedBytesMin || (block.mapped != nullptr && file.Has(*block.mapped)))
    return 0;
  std::unique_ptr<MappedBytes> mapped = file.AddBlock(block.text());
  if (mapped != nullptr) block.Map(std::move(mapped));
  return block.bytes();
}

LogTransfer::Blocks LogTransfer::TakeBlocks() {
  Blocks blocks = log_.blocks_.TakeAll();
  log_.index_.Clear();
  return blocks;
}

bool LogTransfer::AddBlock(std::unique_ptr<MappedBytes> records,
                           std::span<const uint32_t> offsets) {
  const std::string_view text = records->view();
  LogIndex& index = log_.index_;
  if (!AreMessagesOfBlock(text, offsets, index.state().last_sequence)) return false;
  const auto message_at = [&](size_t at) { return ReadRecord(text.substr(offsets[at])); };
  LogBlock& block = log_.blocks_.Add(message_at(0).sequence);
  block.Map(std::move(records));
  block.entries.reserve(offsets.size());
  for (size_t at = 0; at < offsets.size(); ++at) {
    if (const size_t ahead = at + LogIndex::kPrefetched; ahead < offsets.size())
      index.subjects().Prefetch(message_at(ahead).subject);
    const StoredMessage message = message_at(at);
    const size_t bytes = RecordBytes(message.subject, message.headers, message.body);
    index.Add(block, LogEntry::Of(block.first, offsets[at], bytes, message), message);
    if (index.state().messages == 1) index.SetFirstTime(message.time_ns);
  }
  return true;
}

}  // namespace martlet::store
