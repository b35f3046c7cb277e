// The directory of JetStream's files.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <thread>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/status/statusor.h>

#include "base/fiber.h"
#include "base/unique_fd.h"
#include "store/disk.h"
#include "store/file_cache.h"
#include "store/file_io.h"

namespace martlet::store {

/// The real file system. Every call that may wait goes through a FileIo.
///
/// Thread: one at a time, with any number of fibers; each has its own error().
/// Bounds: an eighth of RLIMIT_NOFILE for open files, and a reserve of 4 to 16 descriptors, with
///         4 more for each of several shares.
class FileDisk final : public Disk {
 public:
  static constexpr mode_t kDirectoryMode = 0750;

  ~FileDisk() override;

  /// Creates the directory if it is missing, and locks other servers out of it. Fails if
  /// `store_dir` contains nats-server streams that were not imported, because they would appear to
  /// be lost.
  static absl::StatusOr<std::unique_ptr<FileDisk>> Open(const std::string& store_dir);
  /// Fails for the same contents as Open(), but takes no lock and changes nothing. Null: there is
  /// no store yet.
  static absl::StatusOr<std::unique_ptr<FileDisk>> Inspect(const std::string& store_dir);
  /// As Open(), for the importer.
  static absl::StatusOr<std::unique_ptr<FileDisk>> OpenForImport(const std::string& store_dir);
  /// The directory that the binary before an upgrade has opened, with its lock. Without a lock it
  /// is only read.
  static absl::StatusOr<std::unique_ptr<FileDisk>> Reopen(const std::string& store_dir,
                                                          base::UniqueFd lock);
  int lock_descriptor() const;
  /// See DescriptorReserve::Reclaim(). Any thread may call it.
  void Reclaim(base::UniqueFd& fd);
  /// Any directory, in which nothing is changed.
  static absl::StatusOr<std::unique_ptr<FileDisk>> OpenToRead(const std::string& directory);
  /// From now on Open() accepts the streams of nats-server, unless they change after `latest_ns`.
  bool NoteImport(int64_t latest_ns);
  /// Returns the same directory for one of `shares` threads, which divide the open files among
  /// them. It may outlive this, but not `io`.
  std::unique_ptr<FileDisk> Share(unsigned shares, FileIo& io) const;

  [[nodiscard]] std::unique_ptr<File> Open(const std::string& path, Mode mode) override;
  [[nodiscard]] std::unique_ptr<File> OpenToOverwrite(const std::string& path) override;
  [[nodiscard]] bool IsMissing(const std::string& path) override;
  std::vector<uint64_t> Versions(const std::vector<std::string>& paths) override;
  [[nodiscard]] bool MakeDirectory(const std::string& path) override;
  [[nodiscard]] bool SyncDirectory(const std::string& path) override;
  [[nodiscard]] bool Rename(const std::string& from, const std::string& to) override;
  [[nodiscard]] bool Link(const std::string& from, const std::string& to) override;
  [[nodiscard]] bool Remove(const std::string& path) override;
  [[nodiscard]] bool Discard(const std::string& path) override;
  [[nodiscard]] std::optional<std::vector<std::string>> ReadDirectory(
      const std::string& path) override;
  [[nodiscard]] std::vector<bool> SyncEach(const std::vector<File*>& files) override;
  void StartSync(std::vector<std::string> paths) override;
  [[nodiscard]] bool FinishSync() override;
  uint64_t SyncMicroseconds() const override { return io_->sync_us(); }
  bool GainsFromOverlap() const override { return writes_directly_ && io_->gains_from_overlap(); }
  std::string CacheIdentity() override;
  uint64_t FreeBytes() override;
  std::string error() const override { return errors_[base::Fiber::Current()].text; }
  int error_number() const override { return errors_[base::Fiber::Current()].number; }
  void SetError(const std::string& text, int number) override {
    errors_[base::Fiber::Current()] = {text, number};
  }
  [[nodiscard]] bool Exclusively(const std::function<bool()>& change) override;

 private:
  class OpenFile;

  struct Root;
  struct Error {
    std::string text;
    int number = 0;
  };

  FileDisk(std::shared_ptr<Root> root, unsigned shares);
  static std::unique_ptr<FileDisk> Make(base::UniqueFd directory, base::UniqueFd lock);

  using Opener = absl::StatusOr<std::unique_ptr<FileDisk>> (*)(const std::string& store_dir);
  static absl::StatusOr<std::unique_ptr<FileDisk>> OpenUnlessForeign(const std::string& store_dir,
                                                                     Opener open);

  bool IsLocal();
  bool IsLocal(const std::string& directory, int fd);
  bool KeepReserve(const char* name);
  bool KeepStartReserve();
  void SyncFiles();
  absl::Status CheckFormat(const std::string& root);
  /// The value passed to NoteImport(); 0: it was never called. Nothing: an error.
  std::optional<int64_t> ReadImport();
  bool MayWrite(const char* call, const std::string& path);

  /// Remembers errno. Returns false.
  bool Fail(const char* call, const std::string& path);

  const std::shared_ptr<Root> root_;
  const int directory_;
  FileCache cache_;
  FileIo* io_ = &FileIo::Blocking();
  bool serves_ = false;  // it writes the journal directly, and keeps the reserve
  bool has_start_reserve_ = false;
  bool writes_directly_ = false;
  std::optional<bool> is_local_;
  absl::flat_hash_map<std::string, bool> local_directories_;
  mutable absl::flat_hash_map<const base::Fiber*, Error> errors_;
  base::FiberMutex exclusive_;
  // The paths and the two results belong to the thread until it is joined.
  std::thread syncer_;
  std::vector<std::string> unsynced_;
  int sync_error_ = 0;
  std::string sync_error_path_;
  std::mutex steps_mutex_;
  std::condition_variable stepped_;
  size_t steps_left_ = 0;  // of `syncer_`, which begins and then awaits the writes of each file
  std::atomic<bool> is_sync_awaited_ = false;
};

}  // namespace martlet::store
