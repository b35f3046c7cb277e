// A disk that loses what was not synced when its power fails.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "os/file.h"

namespace martlet::simulator {

struct Inode {
  using Pages = std::map<uint64_t, std::string>;  // what is missing or empty has zeros

  struct stat Stat() const;

  uint64_t number = 0;
  bool is_directory = false;
  int links = 0;
  const File* locked_by = nullptr;
  Time modified = 0;
  std::map<std::string, Inode*, std::less<>> entries;
  uint64_t size = 0;
  Pages pages;
  uint64_t synced_size = 0;
  Pages synced_pages;  // of those that have changed since
};

/// A power cut keeps or loses each unsynced page by itself. Changes of names last in their order,
/// as in a journal, but only the sync of a directory commits them.
class FileSystem {
 public:
  /// A name in a directory. `directory` is null if that is missing, `inode` if the name is.
  struct Place {
    Inode* directory;
    std::string name;
    Inode* inode;
  };

  FileSystem() { NewInode(true).links = 1; }

  /// Null: from the root.
  Place Find(Inode* from, std::string_view path) const;
  Inode& Create(const Place& place, bool is_directory);
  /// Gives each name its inode, or removes it for null, all in one step.
  void SetNames(const std::vector<std::pair<Place, Inode*>>& names);
  /// Writes a whole file durably and at once.
  void Install(std::string_view path, std::string_view text);
  void Sync(Inode& inode);
  /// Until the next one has begun.
  void AwaitSync(Time deadline) const { Wait(&sync_time, deadline); }
  void CutPower();
  /// Before each change: waits while the disk hangs.
  void AwaitDisk() const;
  /// False: there is no room for them.
  bool TakePages(uint64_t pages);

  Time sync_time = 200 * kMicrosecond;
  Time hangs_until = 0;
  bool is_full = false;
  /// While it is full. Another program takes all that is freed, but not the reserve of a start.
  uint32_t free_pages = 0;
  /// One in so many of these calls ends with an I/O error; 0: none.
  struct ErrorOdds {
    uint64_t reads = 0;
    uint64_t writes = 0;
    uint64_t syncs = 0;
  } error_odds;
  bool ignores_syncs = false;

 private:
  Inode& NewInode(bool is_directory);

  std::vector<std::unique_ptr<Inode>> inodes_;
  std::vector<std::vector<Place>> uncommitted_;  // the names before each step
};

class DiskFile final : public File {
 public:
  static constexpr Kind kKind = Kind::kDisk;

  DiskFile(FileSystem& disk, Inode& inode) : File(kKind), disk_(disk), inode_(inode) {}

  Inode& inode() const { return inode_; }
  FileSystem& disk() const { return disk_; }
  int64_t Read(std::span<char> into) override;
  int64_t Write(std::string_view bytes) override;
  int64_t ReadAt(uint64_t offset, std::span<char> into) override;
  int64_t WriteAt(uint64_t offset, std::string_view bytes) override;
  int64_t Resize(uint64_t bytes) override;
  struct stat Stat() const override {
    return inode_.Stat();
  }
  /// Until it is closed. False: another one has the lock.
  bool Lock() {
    if (inode_.locked_by == nullptr) inode_.locked_by = this;
    return inode_.locked_by == this;
  }
  void Close() override {
    if (inode_.locked_by == this) inode_.locked_by = nullptr;
  }
  /// Of a directory. Null at its end.
  const std::string* NextName();

 private:
  int64_t ReadPages(uint64_t offset, std::span<char> into) const;
  int64_t Advance(int64_t result);

  FileSystem& disk_;
  Inode& inode_;
  uint64_t offset_ = 0;
  std::string last_name_;
};

}  // namespace martlet::simulator
