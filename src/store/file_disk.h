// The directory of JetStream's files.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"
#include "store/descriptor_reserve.h"
#include "store/disk.h"
#include "store/file_cache.h"
#include "store/trash.h"

namespace martlet::store {

/// Plain system calls, which may wait for the disk. Use only on threads that may block.
///
/// Thread: one at a time.
/// Bounds: an eighth of RLIMIT_NOFILE for open files, and a reserve of 4 to 16 descriptors.
class FileDisk final : public Disk {
 public:
  /// Writes as pwritev2(2) does with RWF_DSYNC. Returns the number of bytes or -errno.
  using DurableWrite = std::function<int64_t(int fd, uint64_t offset, std::string_view bytes)>;

  ~FileDisk() override { (void)FinishSync(); }

  /// Creates the directory if it is missing, and locks other servers out of it. Fails if
  /// `store_dir` contains nats-server streams that were not imported, because they would appear to
  /// be lost.
  static absl::StatusOr<std::unique_ptr<FileDisk>> Open(const std::string& store_dir);
  /// The same, for the importer.
  static absl::StatusOr<std::unique_ptr<FileDisk>> OpenForImport(const std::string& store_dir);
  /// Any directory, in which nothing is changed.
  static absl::StatusOr<std::unique_ptr<FileDisk>> OpenToRead(const std::string& directory);
  /// From now on Open() accepts the streams of nats-server, unless they change after `latest_ns`.
  bool NoteImport(int64_t latest_ns);
  /// For the journal. Without one its writes are followed by fdatasync(2).
  void set_durable_write(DurableWrite write) { durable_write_ = std::move(write); }
  int error_number() const override { return error_number_; }

  std::unique_ptr<File> Open(const std::string& path, Mode mode) override;
  bool IsMissing(const std::string& path) override;
  bool MakeDirectory(const std::string& path) override;
  bool SyncDirectory(const std::string& path) override;
  bool Rename(const std::string& from, const std::string& to) override;
  bool Remove(const std::string& path) override;
  bool Discard(const std::string& path) override;
  std::optional<std::vector<std::string>> ReadDirectory(const std::string& path) override;
  void StartSync(std::vector<std::string> paths) override;
  bool FinishSync() override;
  uint64_t FreeBytes() override;
  std::string error() const override { return error_; }

 private:
  class OpenFile;

  /// Without a lock it is only read.
  FileDisk(base::UniqueFd directory, base::UniqueFd lock);

  void KeepReserve();
  absl::Status CheckFormat(const std::string& root);
  /// The value passed to NoteImport(); 0: it was never called. Nothing: an error.
  std::optional<int64_t> ReadImport();
  bool MayWrite(const char* call, const std::string& path);

  /// Remembers errno. Returns false.
  bool Fail(const char* call, const std::string& path);

  const base::UniqueFd directory_;
  const base::UniqueFd lock_;
  DescriptorReserve descriptors_;
  FileCache cache_;
  Trash trash_{directory_.get(), descriptors_};
  std::string error_;
  int error_number_ = 0;
  DurableWrite durable_write_;

  // The two results belong to the thread until it is joined.
  std::thread syncer_;
  int sync_error_ = 0;
  std::string sync_error_path_;
};

}  // namespace martlet::store
