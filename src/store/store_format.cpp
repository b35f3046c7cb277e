#include "store/store_format.h"

#include <memory>
#include <string>

namespace martlet::store {
namespace {

// `choose` gets the present format and returns the wanted one.
template <class Choose>
bool ChangeFormat(Disk& disk, Choose choose) {
  return disk.Exclusively([&] {
    const std::optional<Format> present = ReadFormat(disk);
    if (!present) return false;
    const Format wanted = choose(*present);
    // An earlier call may have failed between the rename and the sync.
    if (wanted == present) return wanted == Format::kPlain || disk.SyncDirectory(".");
    // By a rename, because an empty file would count as format 1.
    const std::string unfinished = std::string(kFormatFile) + ".new";
    const std::unique_ptr<File> file = disk.Open(unfinished, Disk::Mode::kNew);
    return file != nullptr && file->Write(0, std::to_string(static_cast<int>(wanted)) + "\n") &&
           file->Sync() && disk.Rename(unfinished, kFormatFile) && disk.SyncDirectory(".");
  });
}

}  // namespace

std::optional<Format> ParseFormat(std::string_view text) {
  for (int number = 1; number <= static_cast<int>(Format::kDataKeys); ++number) {
    if (text == std::to_string(number) + "\n") return static_cast<Format>(number);
  }
  return std::nullopt;
}

std::optional<Format> ReadFormat(Disk& disk) {
  constexpr size_t kBytesMax = 16;
  std::string text;
  if (!disk.ReadIfPresent(kFormatFile, kBytesMax, text)) return std::nullopt;
  return ParseFormat(text).value_or(Format::kPlain);
}

bool RaiseFormat(Disk& disk, Format format) {
  return ChangeFormat(disk, [&](Format present) { return present < format ? format : present; });
}

bool LowerFormat(Disk& disk) {
  return ChangeFormat(
      disk, [](Format present) { return present >= Format::kEncoded ? present : Format::kPlain; });
}

bool LowerFormatAfterRecall(Disk& disk) {
  return ReadFormat(disk) != Format::kOffloaded ||
         ChangeFormat(disk, [](Format) { return Format::kQueues; });
}

bool LowerFormatToMember(Disk& disk) {
  return ChangeFormat(disk, [](Format present) {
    if (present == Format::kParallelWrites) return Format::kQueues;
    return present == Format::kRaftFiles ? Format::kMember : present;
  });
}

}  // namespace martlet::store
