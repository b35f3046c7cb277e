#include "jetstream/stream/store_encryption.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

#include "jetstream/stream/stream_files.h"
#include "store/checkpoint.h"
#include "store/store_key.h"
#include "store/trash.h"

namespace martlet::jetstream {
namespace {

absl::StatusOr<std::vector<std::string>> ListIds(store::Disk& disk) {
  auto ids = StreamFiles::ListIds(disk);
  if (!ids) return absl::UnavailableError("cannot list the streams: " + disk.error());
  return *std::move(ids);
}

absl::StatusOr<bool> HasEncryptedStream(store::Disk& disk) {
  const auto ids = ListIds(disk);
  if (!ids.ok()) return ids.status();
  return std::any_of(ids->begin(), ids->end(),
                     [&](const std::string& id) { return StreamFiles(disk, id).IsEncrypted(); });
}

// A stream that cannot be read goes offline, and must not keep the others from starting.
bool IsPlain(const StreamFiles& files, const store::Disk& disk, base::Log& log) {
  if (files.IsEncrypted()) return false;
  const std::string error = disk.error();
  if (files.NeedsEncryption()) return true;
  log.Write(base::LogLevel::kWarning,
            "JetStream cannot tell whether " + files.Path() + " is encrypted: " + error);
  return false;
}

// Deleted and unfinished streams may be plain, so they cannot wait for the background.
bool EmptyTrash(store::Disk& disk) {
  StreamFiles::RemoveRemains(disk);
  const auto names = disk.ReadDirectory(store::kTrashDirectory);
  return names && std::all_of(names->begin(), names->end(), [&](const std::string& name) {
           return disk.store::Disk::Discard(std::string(store::kTrashDirectory) + "/" + name);
         });
}

}  // namespace

absl::Status UnlockStreams(store::Disk& disk, const JetStreamOptions& options, base::Log& log) {
  const bool aes = options.cipher == StoreCipher::kAes;
  const store::KeySettings settings = {
      .key = options.key,
      .previous_key = options.previous_key,
      .algorithm = aes ? store::Algorithm::kAes256Gcm : store::Algorithm::kChaCha20Poly1305};
  // The second file of the key is written last, and a visit to all streams takes time.
  const bool lacks_key = disk.IsMissing(std::string(store::kKeyCheckpoint) + ".b") ||
                         disk.IsMissing(std::string(store::kKeyCheckpoint) + ".a");
  const absl::StatusOr<bool> has_encrypted = lacks_key ? HasEncryptedStream(disk) : false;
  // A new data key must not take the place of a lost one. Without a key none is made.
  if (!has_encrypted.ok() && !options.key.empty()) return has_encrypted.status();
  const absl::StatusOr<store::KeyChange> change =
      store::UnlockStore(disk, settings, has_encrypted.value_or(false));
  if (!change.ok()) {
    return {change.status().code(), "cannot open the store in " + options.store_dir +
                                        "/martlet: " + std::string(change.status().message())};
  }
  if (*change == store::KeyChange::kRotated) {
    log.Write(base::LogLevel::kInfo, "JetStream has changed its key; prev_key can be removed");
  }
  return absl::OkStatus();
}

absl::Status EncryptStreams(store::Disk& disk, base::Log& log, bool has_left_journal) {
  if (disk.cipher() == nullptr) return absl::OkStatus();
  if (!EmptyTrash(disk)) {
    log.Write(base::LogLevel::kWarning,
              "JetStream cannot remove deleted files, which may not be encrypted: " + disk.error());
  }
  // At every start, because a plain text may have left its end behind a shorter encrypted one.
  if (!store::Checkpoint(disk, kMetaCheckpoint).Encrypt() ||
      !store::Checkpoint(disk, kDirectoryCheckpoint).Encrypt() || !disk.SyncDirectory(".")) {
    log.Write(base::LogLevel::kWarning,
              "JetStream cannot encrypt the state of the cluster: " + disk.error());
  }
  auto listed = ListIds(disk);
  if (!listed.ok()) return listed.status();
  std::vector<std::string>& ids = *listed;
  std::erase_if(ids,
                [&](const std::string& id) { return !IsPlain(StreamFiles(disk, id), disk, log); });
  if (ids.empty()) return absl::OkStatus();
  if (has_left_journal) {
    return absl::UnavailableError(
        "cannot encrypt the streams, because the journal has plain changes that a file refuses. "
        "Start without the key until all streams are online");
  }
  log.Write(base::LogLevel::kInfo, "JetStream encrypts the files of " + std::to_string(ids.size()) +
                                       " existing stream" + (ids.size() == 1 ? "" : "s"));
  for (const std::string& id : ids) {
    StreamFiles files(disk, id);
    if (!files.Encrypt()) {
      return absl::UnavailableError("cannot encrypt " + files.Path() + ": " + disk.error() +
                                    "; the next start continues");
    }
  }
  return absl::OkStatus();
}

}  // namespace martlet::jetstream
