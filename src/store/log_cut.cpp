#include "store/log_cut.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/record.h"

namespace martlet::store {
namespace {

// If the row of the block with `last` goes further and its file does not, the file has lost its
// end. The row then stays as far as `last`, for the load to report.
bool KeepRowOfLostEnd(BlockFiles& files, const std::vector<uint64_t>& blocks, uint64_t last) {
  const BlockInventory::Rows& rows = files.inventory().rows();
  const auto behind = rows.upper_bound(last);
  if (behind == rows.begin() || std::prev(behind)->second <= last) return true;
  const uint64_t block = std::prev(behind)->first;
  std::string text;
  if (std::ranges::binary_search(blocks, block) && !files.Load(block, text)) return false;
  const auto is_cut = [&](std::string_view record) {
    // That mark has a count in the place of the sequence.
    return ReadMark(record) != Mark::kPacked && ReadRecord(record).sequence > last;
  };
  return std::ranges::any_of(FindRecords(text, files.seed()), is_cut) ||
         files.inventory().Lower(block, last);
}

}  // namespace

bool CutLog(BlockFiles& files, uint64_t last) {
  std::optional<BlockFiles::Names> names = files.List();
  if (!names || !KeepRowOfLostEnd(files, names->blocks, last) ||
      !files.inventory().WithdrawBehind(last))
    return false;
  std::vector<uint64_t>& blocks = names->blocks;
  const size_t before = blocks.size();
  for (; !blocks.empty() && blocks.back() > last; blocks.pop_back()) {
    if (!files.Remove(blocks.back())) return false;
  }
  if (blocks.size() < before && !files.SyncNames()) return false;
  if (blocks.empty()) return true;
  std::string text;
  // A summary says that the block ends where the next one began, even if a crash took its end.
  if (!files.RemoveSummary(blocks.back()) || !files.Load(blocks.back(), text)) return false;
  // All up to the last message that stays was synced. Damage there is kept for the load to report.
  size_t synced = 0;
  bool is_packed = false;
  std::string marks;
  for (const std::string_view record : FindRecords(text, files.seed())) {
    const Mark mark = ReadMark(record);
    const size_t end = static_cast<size_t>(record.data() - text.data()) + record.size();
    // That mark has the size of what was compressed. Marks of removals follow, and may be torn.
    if (mark == Mark::kPacked) {
      is_packed = true;
      synced = std::min(static_cast<size_t>(ReadRecord(record).time_ns), text.size());
    }
    if (is_packed ? end <= synced : ReadRecord(record).sequence > last) continue;
    if (mark == Mark::kNone || mark == Mark::kFrame) {
      synced = end;
      marks.clear();
    } else {
      marks += record;
    }
  }
  const std::string kept = text.substr(0, synced) + marks;
  const bool is_same =
      text.starts_with(kept) && text.find_first_not_of('\0', kept.size()) == text.npos;
  return is_same || files.Replace(blocks.back(), kept);
}

}  // namespace martlet::store
