#include "jetstream/offload/folder_remover.h"

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <absl/status/status.h>
#include <absl/strings/str_cat.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/strands.h"
#include "jetstream/stream/stream_files.h"

namespace martlet::jetstream {
namespace {

constexpr const char* kRemovals = "offload-deleted";
constexpr uint64_t kRemovalRetryMs = 10'000;

absl::Status DeleteDrafts(bucket::Bucket& bucket, const std::string& folder) {
  std::vector<std::string> names;
  const absl::Status listed = bucket.List(folder, bucket::kDraftPrefix, names);
  return listed.ok() ? DeleteAll(bucket, folder, names) : listed;
}

}  // namespace

absl::Status FolderRemover::Mark(bucket::Bucket& bucket, const OffloadFolder& folder,
                                 Outcome& outcome) {
  absl::Status status = absl::AbortedError("");
  // Each replica tries it.
  for (int attempts = 0; attempts < 2 && absl::IsAborted(status); ++attempts) {
    StoredHead stored;
    if (absl::Status got = ReadHead(bucket, folder.name, stored); !got.ok()) return got;
    outcome = stored.head.is_removed ? Outcome::kMarked : Outcome::kDone;
    // Another replica has emptied the folder, in which the last attempt has written the claim.
    if (!stored.exists() && attempts > 0) return bucket.Delete(folder.name + "/" + kPermanentClaim);
    if (!stored.exists()) return DeleteDrafts(bucket, folder.name);
    if (!stored.IsOwnedBy(folder.manifest.value())) return absl::OkStatus();
    const absl::StatusOr<bool> honors = HonorsConditions(bucket, folder.name);
    if (!honors.ok()) return honors.status();
    outcome = *honors ? Outcome::kMarked : Outcome::kNoConditions;
    status = *honors ? MarkRemoved(bucket, folder.name, stored) : absl::OkStatus();
  }
  return status;
}

void FolderRemover::Resume() {
  must_load_ = true;
  WantWork();
}

bool FolderRemover::AddAround(const OffloadState& state, const std::string& files,
                              absl::FunctionRef<bool()> end) {
  const bool is_copy = state.store() != engine_.offload->StoreIdentity();
  if (state.empty() || state.is_malformed() || is_copy) return end();
  Removal removal = {
      .folder = {.name = state.folder().name, .key = {}, .manifest = state.folder().manifest},
      .files = files};
  // A full disk must not prevent the deletion that makes room.
  const bool is_saved = Save(removal);
  const bool has_ended = end();
  if (has_ended && !is_saved && !Save(removal))
    engine_.host.Report(base::LogLevel::kWarning,
                        "JetStream leaves the folder " + removal.folder.name +
                            " in the bucket if it restarts now: " + engine_.disk->error());
  waiting_.emplace(0, std::move(removal));
  WantWork();
  return has_ended;
}

bool FolderRemover::Save(Removal& removal) {
  store::Disk& disk = *engine_.disk;
  const std::string path = absl::StrCat(kRemovals, "/", engine_.host.NewId());
  std::string text;
  json::Writer json(text);
  WriteFields(removal, json);
  const bool is_saved = disk.MakeDirectory(kRemovals) &&
                        store::BlockFiles::WriteDraft(disk, path, text) &&
                        disk.SyncDirectory(kRemovals) && disk.SyncDirectory(".");
  const std::string before =
      is_saved || removal.path.empty() ? std::exchange(removal.path, path) : path;
  if (!before.empty()) disk.RemoveLeftover(before);
  return is_saved;
}

void FolderRemover::WantWork() {
  engine_.offload->InBackground([this] { Work(); });
}

bool FolderRemover::Load() {
  constexpr size_t kBytesMax = size_t{256} << 20;
  const auto names = engine_.disk->ReadDirectory(kRemovals);
  if (!names) return false;
  std::multimap<uint64_t, Removal> found;
  for (const std::string& name : *names) {
    Removal removal = {{}, {}, absl::StrCat(kRemovals, "/", name)};
    std::string text;
    if (!engine_.disk->ReadIfPresent(removal.path, kBytesMax, text)) return false;
    if (ReadFields(text, {.strict = false}, removal).empty() && !removal.folder.name.empty())
      found.emplace(0, std::move(removal));
  }
  waiting_.merge(found);
  return true;
}

void FolderRemover::Work() {
  if (must_load_) must_load_ = !Load();
  if (job_ != nullptr && job_->is_done()) EndPass();
  while (job_ == nullptr && !waiting_.empty() && waiting_.begin()->first <= engine_.timers.now())
    Begin();
  if (job_ != nullptr || (waiting_.empty() && !must_load_)) return;
  engine_.timers.Arm(timer_,
                     must_load_ ? kRemovalRetryMs : waiting_.begin()->first - engine_.timers.now());
}

void FolderRemover::Begin() {
  present_ = std::move(waiting_.extract(waiting_.begin()).mapped());
  if (StreamFiles files(*engine_.disk, present_.files); !present_.files.empty()) {
    const std::optional<StreamRecord> record = files.Load();
    if (record && record->offload && record->offload->folder.name == present_.folder.name) {
      engine_.disk->RemoveLeftover(present_.path);
      return;
    }
    // No crash may bring the stream back.
    const bool has_ended =
        record ? files.read_error().empty()
               : engine_.disk->IsMissing(files.Path()) && engine_.disk->SyncDirectory("streams");
    if (!has_ended) {
      waiting_.emplace(engine_.timers.now() + kRemovalRetryMs, std::move(present_));
      return;
    }
  }
  if (!present_.folder.manifest) {
    ReportLeft("it has no manifest that names its owner");
    engine_.disk->RemoveLeftover(present_.path);
    return;
  }
  outcome_ = std::make_shared<Outcome>(Outcome::kDone);
  job_ = std::make_unique<BucketJob>(
      engine_, engine_.offload->cleanup,
      [own = present_, outcome = outcome_](bucket::Bucket& bucket) {
        return own.is_marked ? EmptyFolder(bucket, own.folder.name)
                             : Mark(bucket, own.folder, *outcome);
      },
      [this] { WantWork(); });
}

// The second pass also finds an upload that was under way.
void FolderRemover::EndPass() {
  if (error_.empty() && !job_->error().empty())
    engine_.host.Report(
        base::LogLevel::kWarning,
        "JetStream cannot remove a stream's objects, and keeps trying: " + job_->error());
  error_ = std::exchange(job_, nullptr)->error();
  uint64_t pause_ms = error_.empty() ? kLateUploadMs : kRemovalRetryMs;
  if (error_.empty() && *outcome_ == Outcome::kMarked) {
    present_.is_marked = true;
    (void)Save(present_);  // the second pass may find no manifest any more
    pause_ms = 0;
  } else if (error_.empty()) {
    if (*outcome_ == Outcome::kNoConditions) ReportLeft("the service has no conditional writes");
    // The first generation may be on its way too.
    if (present_.is_last_pass ||
        (present_.folder.manifest.value().written != 0 && !present_.is_marked)) {
      engine_.disk->RemoveLeftover(present_.path);
      return;
    }
    present_.is_last_pass = true;
  }
  waiting_.emplace(engine_.timers.now() + pause_ms, std::move(present_));
}

void FolderRemover::ReportLeft(const char* why) {
  engine_.host.Report(
      base::LogLevel::kWarning,
      absl::StrCat("JetStream leaves the folder ", present_.folder.name, " in the bucket, because ",
                   why, "; 'martlet offload remove' deletes it"));
}

}  // namespace martlet::jetstream
