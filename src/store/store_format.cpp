#include "store/store_format.h"

#include <algorithm>
#include <memory>
#include <string>

namespace martlet::store {
namespace {

constexpr std::string_view kHeldPrefix = "11+";

struct StoredFormat {
  Format format = Format::kPlain;
  bool holds = false;

  bool operator==(const StoredFormat&) const = default;
};

std::optional<StoredFormat> ReadStoredFormat(Disk& disk) {
  constexpr size_t kBytesMax = 16;
  std::string text;
  if (!disk.ReadIfPresent(kFormatFile, kBytesMax, text)) return std::nullopt;
  return StoredFormat{ParseFormat(text).value_or(Format::kPlain), text.starts_with(kHeldPrefix)};
}

template <class Change>
bool ChangeStoredFormat(Disk& disk, Change change) {
  return disk.Exclusively([&] {
    const std::optional<StoredFormat> present = ReadStoredFormat(disk);
    if (!present) return false;
    StoredFormat wanted = *present;
    change(wanted);
    // An earlier call may have failed between the rename and the sync.
    if (wanted == present) return wanted == StoredFormat() || disk.SyncDirectory(".");
    // By a rename, because an empty file would count as format 1.
    const std::string unfinished = std::string(kFormatFile) + ".new";
    const std::string text = std::string(wanted.holds ? kHeldPrefix : "") +
                             std::to_string(static_cast<int>(wanted.format)) + "\n";
    const std::unique_ptr<File> file = disk.Open(unfinished, Disk::Mode::kNew);
    return file != nullptr && file->Write(0, text) && file->Sync() &&
           disk.Rename(unfinished, kFormatFile) && disk.SyncDirectory(".");
  });
}

}  // namespace

std::optional<Format> ParseFormat(std::string_view text) {
  if (text.starts_with(kHeldPrefix)) text.remove_prefix(kHeldPrefix.size());
  for (int number = 1; number <= static_cast<int>(Format::kDataKeys); ++number) {
    if (text == std::to_string(number) + "\n") return static_cast<Format>(number);
  }
  return std::nullopt;
}

std::optional<Format> ReadFormat(Disk& disk) {
  const std::optional<StoredFormat> stored = ReadStoredFormat(disk);
  return stored ? std::optional(stored->format) : std::nullopt;
}

std::optional<bool> HasHeldFormat(Disk& disk) {
  const std::optional<StoredFormat> stored = ReadStoredFormat(disk);
  return stored ? std::optional(stored->holds) : std::nullopt;
}

bool SetHeldFormat(Disk& disk, bool holds) {
  return ChangeStoredFormat(disk, [&](StoredFormat& stored) { stored.holds = holds; });
}

bool RaiseFormat(Disk& disk, Format format) {
  return ChangeStoredFormat(
      disk, [&](StoredFormat& stored) { stored.format = std::max(stored.format, format); });
}

}  // namespace martlet::store
