// What the store needs of a file system.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet::store {

class Cipher;

inline constexpr size_t kPageBytes = 4096;

/// Larger writes wait for the disk's bandwidth, and gain nothing beside others.
inline constexpr uint64_t kOverlapBytesMax = uint64_t{64} << 10;

constexpr uint64_t WholePages(uint64_t bytes) {
  return (bytes + kPageBytes - 1) / kPageBytes * kPageBytes;
}

/// An open file. Written data survives the end of the process; after Sync() it also survives a
/// machine crash. It must not outlive its disk, or be used after a rename.
class File {
 public:
  virtual ~File() = default;

  /// Writes all of it, or returns false.
  [[nodiscard]] virtual bool Write(uint64_t offset, std::string_view bytes) = 0;
  /// Write() for a few bytes that a client waits for. It may block the thread for a moment.
  [[nodiscard]] virtual bool WriteToCache(uint64_t offset, std::string_view bytes) {
    return Write(offset, bytes);
  }
  /// Replaces `out` with the requested number of bytes, or fewer at the end of the file.
  [[nodiscard]] virtual bool Read(uint64_t offset, size_t bytes, std::string& out) = 0;
  [[nodiscard]] virtual bool Sync() = 0;
  /// Write() and Sync() in one, for whole pages of a file that was opened as kJournal.
  [[nodiscard]] virtual bool WriteDurably(uint64_t offset, std::string_view bytes) = 0;
  /// Whether fibers may be in WriteDurably() together, and each learns of its own failure.
  virtual bool takes_parallel_writes() const { return false; }
  /// A hint that the file is complete: writing it out can begin.
  virtual void StartWriteback() {}
  /// A hint that no Sync() will be needed for the writes so far.
  virtual void SkipSync() {}
};

/// The files below one directory, which nobody else uses. Calls wait for the disk. Those that
/// return false or nothing have failed, and error() says why.
///
/// Thread: one.
class Disk {
 public:
  enum class Mode : uint8_t { kExisting, kNew, kJournal };

  /// While one exists, File::WriteToCache() does not block the thread. It is for those who share
  /// the thread but not the disk, such as a memory stream. `disk` may be null.
  class Bystander {
   public:
    explicit Bystander(Disk* disk) : disk_(disk) {
      if (disk_ != nullptr) ++disk_->bystanders_;
    }
    ~Bystander() {
      if (disk_ != nullptr) --disk_->bystanders_;
    }
    Bystander(const Bystander&) = delete;
    Bystander& operator=(const Bystander&) = delete;

   private:
    Disk* const disk_;
  };

  virtual ~Disk() = default;

  /// With kNew and kJournal the file is empty, whatever there was before.
  [[nodiscard]] virtual std::unique_ptr<File> Open(const std::string& path, Mode mode) = 0;
  /// As with kJournal, but the file exists and keeps its content.
  [[nodiscard]] virtual std::unique_ptr<File> OpenToOverwrite(const std::string& path) {
    return Open(path, Mode::kExisting);
  }
  /// True only if it is certain that there is no such file or directory.
  [[nodiscard]] virtual bool IsMissing(const std::string& path) = 0;
  /// For each file a number that changes when the file is written or replaced. 0: it is unknown.
  virtual std::vector<uint64_t> Versions(const std::vector<std::string>& paths) {
    return std::vector<uint64_t>(paths.size());
  }
  [[nodiscard]] virtual bool MakeDirectory(const std::string& path) = 0;
  /// Makes the entries of a directory durable.
  [[nodiscard]] virtual bool SyncDirectory(const std::string& path) = 0;
  [[nodiscard]] virtual bool Rename(const std::string& from, const std::string& to) = 0;
  /// Gives a file a second name, which must be free. Not every file system can.
  [[nodiscard]] virtual bool Link(const std::string& /*from*/, const std::string& /*to*/) {
    return false;
  }
  /// A file or an empty directory. It is no error if there is none.
  [[nodiscard]] virtual bool Remove(const std::string& path) = 0;
  /// Remove() for a large file, or a directory with files. Only the name has to go before it
  /// returns; freeing the space can take long, and may follow in the background.
  [[nodiscard]] virtual bool Discard(const std::string& path) {
    // What cannot be listed is a file, or fails below.
    for (const std::string& name : ReadDirectory(path).value_or(std::vector<std::string>()))
      RemoveLeftover(std::string(path).append("/").append(name));
    return Remove(path);
  }
  /// Remove() for what does no harm if it stays, because nobody reads it or it is tried again.
  void RemoveLeftover(const std::string& path) { (void)Remove(path); }
  /// The names in a directory. The list is empty if it is certain that there is no such directory.
  [[nodiscard]] virtual std::optional<std::vector<std::string>> ReadDirectory(
      const std::string& path) = 0;
  /// File::Sync() for each of these, which it has opened, at the same time if it can.
  [[nodiscard]] virtual std::vector<bool> SyncEach(const std::vector<File*>& files) {
    std::vector<bool> synced(files.size());
    for (size_t at = 0; at < files.size(); ++at) synced[at] = files[at]->Sync();
    return synced;
  }
  /// Begins to sync these files in the background; missing ones are skipped. REQUIRES: FinishSync()
  /// was called for the last ones.
  virtual void StartSync(std::vector<std::string> paths) = 0;
  /// Waits for the last StartSync(), if there is one to wait for.
  [[nodiscard]] virtual bool FinishSync() = 0;
  /// What a sync takes at present; 0: it is unknown.
  virtual uint64_t SyncMicroseconds() const { return 0; }
  /// See OverlapMeter.
  virtual bool GainsFromOverlap() const { return false; }
  /// It stays the same for as long as all that was written without a sync is kept. Empty: unknown.
  virtual std::string CacheIdentity() { return {}; }
  /// The room for more data.
  virtual uint64_t FreeBytes() = 0;
  virtual std::string error() const = 0;
  /// The errno that belongs to error(), or 0.
  virtual int error_number() const { return 0; }
  /// For a fiber that shares the failure of another one: error() is that of the calling fiber.
  virtual void SetError(const std::string& /*text*/, int /*number*/) {}
  /// Calls `change` while no other user of the directory is in this function. Returns its result.
  [[nodiscard]] virtual bool Exclusively(const std::function<bool()>& change) { return change(); }

  /// Reads up to `bytes` from the start of a file. A missing file counts as empty.
  [[nodiscard]] bool ReadIfPresent(const std::string& path, size_t bytes, std::string& out) {
    out.clear();
    const std::unique_ptr<File> file = Open(path, Mode::kExisting);
    return file == nullptr ? IsMissing(path) : file->Read(0, bytes, out);
  }

  /// What logs and checkpoints on this disk encrypt with; the disk itself does not. Null: the store
  /// is not encrypted. See UnlockStore().
  Cipher* cipher() const { return cipher_.get(); }
  void set_cipher(std::shared_ptr<Cipher> cipher) { cipher_ = std::move(cipher); }
  bool has_bystanders() const { return bystanders_ > 0; }

 private:
  size_t bystanders_ = 0;
  std::shared_ptr<Cipher> cipher_;  // not unique_ptr, which would need the whole type here
};

}  // namespace martlet::store
