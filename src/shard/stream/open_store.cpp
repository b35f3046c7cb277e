#include "shard/stream/open_store.h"

#include <filesystem>
#include <optional>
#include <random>
#include <utility>

#include "base/clock.h"
#include "base/memory_limit.h"
#include "base/simulator_hooks.h"
#include "bucket/s3_bucket.h"
#include "jetstream/stream/store_encryption.h"
#include "jetstream/stream/stream_files.h"
#include "preflight/path_checks.h"
#include "raft/node.h"
#include "shard/stream/member_files.h"
#include "shard/stream/store_claim.h"
#include "store/checkpoint.h"
#include "store/default_directory.h"
#include "store/foreign_files.h"
#include "store/journal.h"

namespace martlet::shard {
namespace {

// What cannot be read is not counted, which errs towards a lower limit.
uint64_t BytesBelow(const std::filesystem::path& directory) {
  namespace fs = std::filesystem;
  uint64_t bytes = 0;
  std::error_code error;
  for (fs::recursive_directory_iterator at(directory, fs::directory_options::skip_permission_denied,
                                           error);
       !error && at != fs::recursive_directory_iterator(); at.increment(error)) {
    std::error_code no_file;
    const uint64_t size = at->file_size(no_file);
    if (!no_file) bytes += size;
  }
  return bytes;
}

// Returns whether a journal is left.
absl::StatusOr<bool> ReplayJournal(store::FileDisk& disk, const std::string& store_dir,
                                   base::Log& log) {
  std::optional<store::ReplayReport> report = store::Journal::Recover(disk);
  if (!report) report = store::Journal::Recover(disk);  // a full disk has the reserve now
  if (!report) {
    return absl::UnavailableError("cannot replay the journal in " + store_dir +
                                  "/martlet: " + disk.error());
  }
  if (report->batches > 0) {
    base::RareState("a journal is replayed");
    log.Write(base::LogLevel::kInfo, "JetStream was not shut down; replayed " +
                                         std::to_string(report->batches) +
                                         " batches of its journal");
  }
  if (report->damaged_batches > 0) {
    log.Write(base::LogLevel::kError, "JetStream found " + std::to_string(report->damaged_batches) +
                                          " damaged batches in its journal: check the disk");
  }
  return !report->left.empty();
}

}  // namespace

JetStreamOptions Complete(JetStreamOptions options) {
  std::error_code error;
  options.store_dir = store::OrDefaultDirectory(options.store_dir);
  if (options.max_memory_bytes < 0) {
    options.max_memory_bytes = static_cast<int64_t>(base::MemoryLimit() / 4 * 3);
  }
  if (options.max_store_bytes < 0) {
    std::filesystem::path there = options.store_dir;  // it may have to be made
    while (!std::filesystem::exists(there, error) && there.has_relative_path()) {
      there = there.parent_path();
    }
    const std::filesystem::space_info space =
        std::filesystem::space(there.empty() ? "." : there, error);
    // As in the reference, a file system that does not tell its size counts as a large one.
    constexpr uint64_t kUnknownBytes = uint64_t{1} << 40U;
    // The limit lasts until the next start, so a disk that is full just now must not decide it.
    // Streams refuse messages before a disk runs out, whatever their limit.
    constexpr uint64_t kFullBelowBytes = uint64_t{32} << 20U;
    const uint64_t usable = space.available < kFullBelowBytes
                                ? space.capacity
                                : space.available + BytesBelow(options.store_dir + "/martlet");
    options.max_store_bytes = static_cast<int64_t>(error ? kUnknownBytes : usable / 4 * 3);
  }
  return options;
}

absl::StatusOr<std::unique_ptr<store::FileDisk>> OpenStore(const JetStreamOptions& options,
                                                           base::Log& log) {
  const std::string& store_dir = options.store_dir;
  absl::StatusOr<std::unique_ptr<store::FileDisk>> disk = store::FileDisk::Open(store_dir);
  if (!disk.ok()) return disk;
  if (auto status = jetstream::UnlockStreams(**disk, options, log); !status.ok()) return status;
  if (store::IsOnlyForeignMounted(store_dir)) {
    log.Write(base::LogLevel::kWarning, "Streams are stored in " + store_dir +
                                            "/martlet, outside the volume at " +
                                            store::ForeignDirectory(store_dir) + ": mount it at " +
                                            store_dir + ", or a container will lose them");
  }
  if (const std::string text = preflight::CheckVolumeSize(options); !text.empty())
    log.Write(base::LogLevel::kWarning, text);
  const absl::StatusOr<bool> has_left_journal = ReplayJournal(**disk, store_dir, log);
  if (!has_left_journal.ok()) return has_left_journal.status();
  if (auto status = jetstream::EncryptStreams(**disk, log, *has_left_journal); !status.ok())
    return status;
  return disk;
}

absl::StatusOr<std::unique_ptr<store::FileDisk>> ReopenStore(JetStreamOptions options,
                                                             base::UniqueFd lock, base::Log& log) {
  options.max_store_bytes = 0;  // so that Complete() visits no files
  options = Complete(std::move(options));
  const bool is_check = !lock;
  // The running binary may have keys for the bucket that this one would not get.
  if (is_check) {
    if (auto status = bucket::CheckTokenService(options.offload); !status.ok()) return status;
  }
  absl::StatusOr<std::unique_ptr<store::FileDisk>> disk =
      store::FileDisk::Reopen(options.store_dir, std::move(lock));
  if (!disk.ok() || is_check) return disk;
  // The previous binary has shown that a store without a key needs none.
  if (!options.key.empty()) {
    if (auto status = jetstream::UnlockStreams(**disk, options, log); !status.ok()) return status;
  }
  // There is a journal only if the disk has refused a write while the streams closed.
  if (auto status = ReplayJournal(**disk, options.store_dir, log).status(); !status.ok())
    return status;
  return disk;
}

absl::StatusOr<cluster::StreamsAtStart> ReadStreamsAtStart(store::Disk& disk,
                                                           const JetStreamOptions& options,
                                                           bool is_clustered, bool is_upgrade,
                                                           const std::string& server_name) {
  const std::string root = store::OrDefaultDirectory(options.store_dir) + "/martlet";
  const auto failed = [&] {
    return absl::UnavailableError("cannot read " + root + ": " + disk.error());
  };
  std::random_device entropy;
  cluster::StreamsAtStart found;
  found.enabled = true;
  found.replicates = raft::IsAvailable();
  found.entropy = std::uniform_int_distribution<uint64_t>()(entropy);
  absl::StatusOr<cluster::StoreRecord> record = ReadStoreRecord(disk, root);
  if (!record.ok()) return record.status();
  found.store = *std::move(record);
  if (found.store.cluster != 0) {
    const std::string is = root + " belongs to a member of a replicated cluster, ";
    if (!is_clustered) {
      return absl::FailedPreconditionError(
          is + "but the configuration has no cluster block: add it, or choose another store_dir");
    }
    if (!found.replicates) {
      return absl::FailedPreconditionError(
          is + "but this server is built without replication: start one that has it");
    }
  }
  if (!is_clustered) return found;
  bool has_streams = false;
  if (options.confirm_stores && found.store.cluster == 0) {
    if (!is_upgrade) jetstream::StreamFiles::RemoveRemains(disk);
    const auto ids = jetstream::StreamFiles::ListIds(disk);
    if (!ids) return failed();
    has_streams = !ids->empty();
  }
  auto ownership = ClaimStore(disk, root, found.store,
                              {.server_name = server_name,
                               .is_upgrade = is_upgrade,
                               .confirms_stores = options.confirm_stores,
                               .has_streams = has_streams,
                               .now_seconds = base::UnixNanoseconds() / 1'000'000'000});
  if (!ownership.ok()) return ownership.status();
  found.ownership = *std::move(ownership);
  if (!found.ownership.may_load() || found.store.cluster != 0 || is_upgrade) return found;
  jetstream::StreamFiles::RemoveRemains(disk);
  const auto ids = jetstream::StreamFiles::ListIds(disk);
  if (!ids) return failed();
  found.some = !ids->empty();
  store::Checkpoint elsewhere(disk, kElsewhere);
  if (!elsewhere.Load(found.elsewhere) && elsewhere.refused()) return failed();
  return found;
}

}  // namespace martlet::shard
