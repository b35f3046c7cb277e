#include "jetstream/stream_files.h"

#include <algorithm>

#include "json/writer.h"
#include "s2/crc32c.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kStreams = "streams";
constexpr const char* kDeleted = "deleted";  // on their way out
constexpr std::string_view kConsumerPrefix = "consumer-";
constexpr const char* kUnfinished = "unfinished";

void RemoveAll(store::Disk& disk, const std::string& directory) {
  for (const std::string& name : disk.List(directory)) {
    std::string path = directory;
    disk.Remove(path.append("/").append(name));
  }
  disk.Remove(directory);
}

}  // namespace

std::vector<std::string> StreamFiles::List(store::Disk& disk) {
  for (const std::string& id : disk.List(kDeleted)) {
    std::string path = kDeleted;
    RemoveAll(disk, path.append("/").append(id));
  }
  std::vector<std::string> ids = disk.List(kStreams);
  std::erase_if(ids, [&](const std::string& id) {
    StreamFiles files(disk, id);
    const std::vector<std::string> names = disk.List(files.Path());
    if (std::find(names.begin(), names.end(), kUnfinished) == names.end()) return false;
    files.Remove();
    return true;
  });
  std::sort(ids.begin(), ids.end());
  return ids;
}

bool StreamFiles::Make() {
  return disk_.MakeDirectory(kStreams) && disk_.MakeDirectory(kDeleted) &&
         disk_.MakeDirectory(Path());
}

bool StreamFiles::MakeUnfinished() {
  return Make() && disk_.Open(Path() + "/" + kUnfinished, store::Disk::Mode::kNew) != nullptr &&
         SyncNames();
}

bool StreamFiles::Finish() {
  disk_.Remove(Path() + "/" + kUnfinished);
  return SyncNames();
}

bool StreamFiles::Save(const StreamRecord& record) {
  std::string text;
  json::Writer json(text);
  WriteFields(record, json);
  return stream_.SaveTwice(text) && SyncNames() && disk_.SyncDirectory(kStreams) &&
         disk_.SyncDirectory(".");
}

std::optional<StreamRecord> StreamFiles::Load() {
  std::string text;
  std::optional<StreamRecord> record;
  if (!stream_.Load(text)) return record;
  record.emplace();
  if (!ReadFields(text, {.strict = false}, *record).empty()) record.reset();
  return record;
}

std::unique_ptr<store::BlockFiles> StreamFiles::Blocks(size_t block_bytes) const {
  return std::make_unique<store::BlockFiles>(disk_, Path(), s2::ExtendCrc32c(0, id_), block_bytes);
}

void StreamFiles::Remove() {
  const std::string away = std::string(kDeleted) + "/" + id_;
  if (!disk_.Rename(Path(), away)) return;
  disk_.SyncDirectory(kStreams);
  RemoveAll(disk_, away);
}

std::vector<std::string> StreamFiles::Consumers() const {
  std::vector<std::string> ids;
  for (const std::string& name : disk_.List(Path())) {
    const std::string_view id = store::Checkpoint::NameOf(name);
    if (id.starts_with(kConsumerPrefix)) ids.emplace_back(id);
  }
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

}  // namespace martlet::jetstream
