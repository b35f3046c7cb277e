#include "store/log_cut.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/record.h"

namespace martlet::store {

bool CutLog(BlockFiles& files, uint64_t last) {
  std::optional<BlockFiles::Names> names = files.List();
  if (!names) return false;
  std::vector<uint64_t>& blocks = names->blocks;
  const size_t before = blocks.size();
  for (; !blocks.empty() && blocks.back() > last; blocks.pop_back()) {
    if (!files.Remove(blocks.back())) return false;
  }
  if (blocks.size() < before && !files.SyncNames()) return false;
  if (blocks.empty()) return true;
  std::string text;
  if (!files.Load(blocks.back(), text)) return false;
  std::string kept;
  for (const std::string_view record : FindRecords(text, files.seed())) {
    if (ReadMark(record) == Mark::kPacked) return true;
    if (ReadRecord(record).sequence <= last) kept += record;
  }
  const bool is_same =
      text.starts_with(kept) && text.find_first_not_of('\0', kept.size()) == text.npos;
  return is_same || files.Replace(blocks.back(), kept);
}

}  // namespace martlet::store
