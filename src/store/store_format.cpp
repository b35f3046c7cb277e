#include "store/store_format.h"

#include <memory>
#include <string>

namespace martlet::store {

bool SetFormat(Disk& disk, std::string_view format) {
  std::string present;
  if (!disk.ReadIfPresent(kFormatFile, format.size(), present)) return false;
  if (format == kFormatPlain && present != kFormatWithChanges) return true;
  // By a rename, because an empty file would count as format 1.
  const std::string unfinished = std::string(kFormatFile) + ".new";
  const std::unique_ptr<File> file = disk.Open(unfinished, Disk::Mode::kNew);
  return file != nullptr && file->Write(0, format) && file->Sync() &&
         disk.Rename(unfinished, kFormatFile) && disk.SyncDirectory(".");
}

}  // namespace martlet::store
