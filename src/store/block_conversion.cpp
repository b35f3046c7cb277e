#include "store/block_conversion.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/frame.h"
#include "store/message_log.h"
#include "store/record.h"

namespace martlet::store {
namespace {

// Zeros stay, because at the end of a file they mean that nothing was written.
void AppendMasked(std::string_view damaged, std::string& out) {
  for (const char byte : damaged) out.push_back(byte == '\0' ? byte : '\xFF');
}

std::string EncryptRecords(std::string_view text, uint32_t seed, Cipher& cipher) {
  std::string out;
  Frame frame;
  FramePacker packer(seed, &cipher);
  size_t done = 0;
  for (const std::string_view record : FindRecords(text, seed)) {
    const auto at = static_cast<size_t>(record.data() - text.data());
    AppendMasked(text.substr(done, at - done), out);
    done = at + record.size();
    if (ReadMark(record) == Mark::kNone) {
      AppendSealed(ReadRecord(record), seed, cipher, out);
    } else if (ReadMark(record) != Mark::kFrame || Frame::IsSealed(record)) {
      out.append(record);
    } else if (frame.Read(record, seed, nullptr) == Frame::Result::kRead) {
      for (const StoredMessage& message : frame.messages()) packer.Add(message, out);
      packer.Flush(out);
    } else {
      AppendMasked(record, out);
    }
  }
  AppendMasked(text.substr(done), out);
  return out;
}

}  // namespace

bool EncryptBlocks(std::unique_ptr<BlockFiles> files) {
  const std::optional<BlockFiles::Names> names = files->List();
  if (!names || !files->RemoveSummaries()) return false;
  std::string text;
  for (const uint64_t block : names->blocks) {
    if (!files->Load(block, text)) return false;
    const std::string encrypted = EncryptRecords(text, files->seed(), *files->cipher());
    if (encrypted != text && !files->Replace(block, encrypted)) return false;
  }
  if (!files->SyncNames()) return false;
  // A summary claims that all before it was synced, which would hide a gap in a mirror.
  MessageLog log(std::move(files), 1);
  log.KeepOrder();
  const LoadReport report = log.Load();
  if (!report.unreadable && report.damaged_bytes == 0) log.SummarizeAll();
  return true;
}

}  // namespace martlet::store
