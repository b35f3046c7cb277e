#include "jetstream/stream/stream_files.h"

#include <algorithm>

#include "jetstream/consumer/consumer_state.h"
#include "jetstream/stream/id_files.h"
#include "json/writer.h"
#include "s2/crc32c.h"
#include "store/block_conversion.h"
#include "store/journal.h"
#include "store/trash.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kStreams = "streams";
constexpr const char* kDeleted = store::kTrashDirectory;
constexpr std::string_view kConsumerPrefix = "consumer-";
constexpr const char* kUnfinished = "unfinished";
constexpr const char* kSetAside = "set-aside";
constexpr const char* kReplaced = "replaced";
constexpr const char* kEncrypted = "encrypted";

std::string TextOf(const StreamRecord& record) {
  std::string text;
  json::Writer json(text);
  WriteFields(record, json);
  return text;
}

bool HasMarker(const std::vector<std::string>& names) {
  return std::find(names.begin(), names.end(), kUnfinished) != names.end();
}

}  // namespace

bool ReadConsumer(std::string_view text, const std::vector<std::string>& changes,
                  ConsumerRecord& record) {
  if (!ReadFields(text, {.strict = false}, record).empty()) return false;
  if (changes.empty()) return true;
  ConsumerState state(std::exchange(record, {}));
  for (const std::string& one : changes) {
    ConsumerChange change;
    if (!ReadFields(one, {.strict = false}, change).empty()) return false;
    state.Apply(change);
  }
  record = state.Record();
  return true;
}

std::optional<std::vector<std::string>> StreamFiles::ListIds(store::Disk& disk) {
  auto ids = disk.ReadDirectory(kStreams);
  if (!ids) return ids;
  std::erase_if(*ids, [&](const std::string& id) {
    if (id == "lost+found" || id.starts_with('.')) return true;
    const auto names = disk.ReadDirectory(StreamFiles(disk, id).Path());
    return names && (names->empty() || HasMarker(*names));
  });
  std::sort(ids->begin(), ids->end());
  return ids;
}

void StreamFiles::RemoveRemains(store::Disk& disk) {
  if (const auto ids = disk.ReadDirectory(kDeleted)) {
    for (const std::string& id : *ids) (void)disk.Discard(std::string(kDeleted) + "/" + id);
  }
  if (const auto ids = disk.ReadDirectory(kStreams)) {
    for (const std::string& id : *ids) {
      StreamFiles files(disk, id);
      const auto names = disk.ReadDirectory(files.Path());
      if (names && HasMarker(*names)) files.Remove();
    }
  }
}

std::optional<StreamFiles::Stage> StreamFiles::ReadStage() const {
  const auto names = disk_.ReadDirectory(Path());
  if (!names) return std::nullopt;
  if (HasMarker(*names)) return Stage::kUnfinished;
  if (std::ranges::count(*names, kSetAside) > 0) return Stage::kSetAside;
  const bool created = std::any_of(names->begin(), names->end(), [](const std::string& name) {
    return name == "stream.b" || name.ends_with(".log") || name.starts_with(kConsumerPrefix);
  });
  return created ? Stage::kCreated : Stage::kBegun;
}

bool StreamFiles::IsEncrypted() const {
  return disk_.Open(Path() + "/" + kEncrypted, store::Disk::Mode::kExisting) != nullptr;
}

bool StreamFiles::NeedsEncryption() const { return disk_.IsMissing(Path() + "/" + kEncrypted); }

bool StreamFiles::MarkEncrypted() {
  return disk_.Open(Path() + "/" + kEncrypted, store::Disk::Mode::kNew) != nullptr;
}

bool StreamFiles::Encrypt() {
  // A later replay would write plain records into the new files.
  const std::optional<store::ReplayReport> replay = store::Journal::Recover(disk_);
  if (!replay || !name_file().Remove()) return false;
  if (const std::string error = replay->ErrorIn(Path()); !error.empty()) {
    disk_.SetError(error, 0);
    return false;
  }
  const auto consumers = Consumers();
  // The blocks take the plain files of ids away with their summaries.
  if (!consumers || !IdFiles::Encrypt(disk_, Path()) || !store::EncryptBlocks(Blocks()))
    return false;
  for (const std::string& id : *consumers) {
    store::Checkpoint consumer = Consumer(id);
    std::string text;
    // Once encrypted, it might no longer be told from damage, which takes a stream offline.
    const bool is_leftover =
        !consumer.Load(text) && !consumer.refused() && IsCrashLeftover(consumer);
    if (!(is_leftover ? consumer.Remove() : consumer.Encrypt())) return false;
  }
  return Sources().Encrypt() && stream_.Encrypt() && SyncNames() && MarkEncrypted() && SyncNames();
}

bool StreamFiles::Make() {
  return disk_.MakeDirectory(kStreams) && disk_.MakeDirectory(kDeleted) &&
         disk_.MakeDirectory(Path()) && (disk_.cipher() == nullptr || MarkEncrypted());
}

bool StreamFiles::MakeUnfinished() {
  return Make() && disk_.Open(Path() + "/" + kUnfinished, store::Disk::Mode::kNew) != nullptr &&
         SyncNames();
}

bool StreamFiles::Finish() { return disk_.Remove(Path() + "/" + kUnfinished) && SyncNames(); }

bool StreamFiles::Save(const StreamRecord& record) {
  if (!SaveBoth(record) || !SyncNames() || !disk_.SyncDirectory(kStreams) ||
      !disk_.SyncDirectory("."))
    return false;
  SaveNames(record);
  return true;
}

bool StreamFiles::SaveBoth(const StreamRecord& record) { return stream_.SaveTwice(TextOf(record)); }

bool StreamFiles::SaveOnce(const StreamRecord& record) {
  return stream_.Save(TextOf(record), true);
}

void StreamFiles::MakeCopiesAgree() {
  if (std::string text; !copies_agree() && stream_.Load(text) && !copies_agree())
    (void)stream_.Save(text, true);
}

void StreamFiles::RemovePlainParts() {
  for (const std::string& id : Consumers().value_or(std::vector<std::string>()))
    Consumer(id).Remove();
  Sources().Remove();
}

std::optional<StreamRecord> StreamFiles::Load() {
  std::string text;
  std::optional<StreamRecord> record;
  const bool has_text = stream_.Load(text) || !text.empty();
  is_unread_ = !has_text && stream_.refused();
  if (!has_text) return record;
  record.emplace();
  if (!ReadFields(text, {.strict = false}, *record).empty()) record.reset();
  return record;
}

std::unique_ptr<store::BlockFiles> StreamFiles::Blocks(size_t block_bytes) const {
  return std::make_unique<store::BlockFiles>(disk_, Path(), s2::ExtendCrc32c(0, id_), block_bytes);
}

bool StreamFiles::Remove() {
  if (is_unread_) {
    disk_.SetError(read_error(), 0);
    return false;
  }
  const std::string away = std::string(kDeleted) + "/" + id_;
  if (!disk_.MakeDirectory(kDeleted) || !disk_.Rename(Path(), away)) return disk_.IsMissing(Path());
  // If a crash can undo the rename, the stream must come back whole.
  is_removal_unsynced_ = !SyncRemovals(disk_);
  if (!is_removal_unsynced_) (void)disk_.Discard(away);  // or RemoveRemains() does it
  name_file().Remove();
  return true;
}

// An encrypted record is tied to its path, so it is written before the move. Without the mark, a
// start in between would take it for a stream of its own, and acknowledge publishes.
bool StreamFiles::SetAside(const StreamRecord& record) {
  return disk_.Open(Path() + "/" + kSetAside, store::Disk::Mode::kNew) != nullptr && SyncNames() &&
         Save(record) && FinishSettingAside();
}

bool StreamFiles::FinishSettingAside() {
  const std::string away = std::string(kReplaced) + "/" + id_;
  if (!disk_.MakeDirectory(kReplaced) || !disk_.SyncDirectory(".") || !disk_.Rename(Path(), away))
    return false;
  if (disk_.SyncDirectory(kReplaced) && SyncRemovals(disk_))
    disk_.RemoveLeftover(away + "/" + kSetAside);
  return true;
}

bool StreamFiles::Keep() { return disk_.Remove(Path() + "/" + kSetAside) && SyncNames(); }

bool StreamFiles::SyncRemovals(store::Disk& disk) { return disk.SyncDirectory(kStreams); }

bool StreamFiles::HasNone(store::Disk& disk) { return disk.IsMissing(kStreams); }

bool StreamFiles::IsCrashLeftover(const store::Checkpoint& consumer) const {
  constexpr size_t kSectorBytes = 512;
  std::string text;
  if (consumer.has_both_files() || !disk_.ReadIfPresent(consumer.path() + ".a", UINT32_MAX, text)) {
    return false;
  }
  // A crash drops whole sectors: the file ends at one, or has zeros or an older text in one.
  for (size_t at = 0; at <= text.size(); at += kSectorBytes) {
    if (text.find_first_not_of('\0', at) >= at + kSectorBytes) return true;
  }
  // An encrypted text does not show what kind it is, but durable consumers have two files.
  if (IsEncrypted()) return text.size() > kSectorBytes;
  return text.size() > kSectorBytes && text.find("\"config\"") != text.npos &&
         text.find("\"durable_name\"") == text.npos;
}

std::optional<std::vector<std::string>> StreamFiles::Consumers() const {
  const auto names = disk_.ReadDirectory(Path());
  if (!names) return std::nullopt;
  std::vector<std::string> ids;
  for (const std::string& name : *names) {
    const std::string_view id = store::Checkpoint::NameOf(name);
    if (id.starts_with(kConsumerPrefix)) ids.emplace_back(id);
  }
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

}  // namespace martlet::jetstream
