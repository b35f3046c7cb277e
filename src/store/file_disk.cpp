#include "store/file_disk.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <dirent.h>
#include <fcntl.h>
#include <filesystem>
#include <linux/magic.h>
#include <string_view>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <absl/status/status.h>

#include "base/go_text.h"
#include "base/guest.h"
#include "store/foreign_files.h"
#include "store/store_format.h"

namespace martlet::store {
namespace {

namespace fs = std::filesystem;

constexpr mode_t kDirectoryMode = 0750;
constexpr mode_t kFileMode = 0640;

constexpr const char* kImported = "imported";
constexpr const char* kReserve = "reserve";

// With those above it, and so that they outlive the machine. Returns 0 or errno.
int MakeLasting(const fs::path& directory) {
  std::error_code error;
  if (fs::is_directory(directory, error)) return 0;
  const fs::path above = directory.has_parent_path() ? directory.parent_path() : fs::path(".");
  if (above != directory) {
    if (const int wrong = MakeLasting(above); wrong != 0) return wrong;
  }
  if (::mkdir(directory.c_str(), kDirectoryMode) != 0 && errno != EEXIST) return errno;
  const base::UniqueFd fd(::open(above.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // Who may not read a directory may still be allowed to use it.
  if (!fd) return errno == EACCES ? 0 : errno;
  return ::fsync(fd.get()) != 0 && errno != EINVAL ? errno : 0;
}

size_t DescriptorLimit() {
  rlimit limit;
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 0;
}

// FUSE only passes the flag of a direct write on to its program, which may ignore it.
bool HonoursDsync(int fd) {
  struct statfs system;
  return ::fstatfs(fd, &system) == 0 &&
         (system.f_type == EXT4_SUPER_MAGIC || system.f_type == XFS_SUPER_MAGIC ||
          system.f_type == BTRFS_SUPER_MAGIC || system.f_type == F2FS_SUPER_MAGIC);
}

}  // namespace

class FileDisk::OpenFile final : public File {
 public:
  OpenFile(FileDisk& disk, std::string path, int flags)
      : disk_(disk), entry_(disk.cache_, std::move(path), flags) {}

  /// See FileCache::Entry.
  int Acquire() {
    const int fd = entry_.Acquire();
    if (fd < 0) Fail("open");
    return fd;
  }

  bool Write(uint64_t offset, std::string_view bytes) override {
    const int fd = Acquire();
    if (fd < 0) return false;
    entry_.set_needs_sync(true);
    while (!bytes.empty()) {
      const ssize_t written = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      if (written < 0 && errno == EINTR) continue;
      if (written <= 0) return Fail("write");
      bytes.remove_prefix(static_cast<size_t>(written));
      offset += static_cast<uint64_t>(written);
    }
    return IsLinked(fd);
  }

  bool WriteDurably(uint64_t offset, std::string_view bytes) override {
    if (!direct_) return Write(offset, bytes) && Sync();
    const int fd = Acquire();
    if (fd < 0) return false;
    bytes = Aligned(bytes);
    while (!bytes.empty()) {
      const int64_t written = disk_.durable_write_(fd, offset, bytes);
      // Some file systems accept the flag and refuse the write.
      if (written == -EINTR || (written == -EINVAL && direct_ && SetDirect(false))) continue;
      if (written <= 0) {
        errno = written == 0 ? EIO : static_cast<int>(-written);
        return Fail("write");
      }
      bytes.remove_prefix(static_cast<size_t>(written));
      offset += static_cast<uint64_t>(written);
    }
    return IsLinked(fd);
  }

  void StartWriteback() override {
    (void)::sync_file_range(entry_.Acquire(), 0, 0, SYNC_FILE_RANGE_WRITE);
  }
  void SkipSync() override { entry_.set_needs_sync(false); }

  bool SetDirect(bool direct) {
    if (direct != direct_ && !entry_.SetDirect(direct)) return false;
    direct_ = direct;
    return true;
  }

  bool Read(uint64_t offset, size_t bytes, std::string& out) override {
    const int fd = Acquire();
    if (fd < 0) return false;
    // Callers that want a whole file ask for more than any has.
    if (constexpr size_t kSmallBytes = size_t{1} << 20; bytes > kSmallBytes) {
      struct stat status;
      if (::fstat(fd, &status) != 0) return Fail("stat");
      const auto size = static_cast<uint64_t>(status.st_size);
      bytes = std::min<uint64_t>(bytes, size - std::min(size, offset));
    }
    out.resize(bytes);
    for (size_t at = 0; at < out.size();) {
      const ssize_t read =
          ::pread(fd, out.data() + at, out.size() - at, static_cast<off_t>(offset + at));
      if (read < 0 && errno == EINTR) continue;
      if (read < 0) return Fail("read");
      if (read == 0) out.resize(at);
      at += static_cast<size_t>(read);
    }
    return true;
  }

  bool Sync() override { return entry_.Sync() || Fail("sync"); }

 private:
  bool Fail(const char* call) { return disk_.Fail(call, entry_.path()); }

  // Writes to a file that somebody has removed succeed, and are lost all the same.
  bool IsLinked(int fd) {
    struct statx status;
    if (::statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_NLINK, &status) != 0 ||
        (status.stx_mask & STATX_NLINK) == 0 || status.stx_nlink > 0) {
      return true;
    }
    errno = ENOENT;
    return Fail("write");
  }

  std::string_view Aligned(std::string_view bytes) {
    size_t room = bytes.size() + kPageBytes;
    if (pages_.size() < room) pages_.resize(room);
    void* begin = pages_.data();
    std::align(kPageBytes, bytes.size(), begin, room);
    std::memcpy(begin, bytes.data(), bytes.size());
    return {static_cast<const char*>(begin), bytes.size()};
  }

  FileDisk& disk_;
  FileCache::Entry entry_;
  bool direct_ = false;
  std::string pages_;  // for direct writes
};

FileDisk::FileDisk(base::UniqueFd directory, base::UniqueFd lock)
    : directory_(std::move(directory)),
      lock_(std::move(lock)),
      descriptors_(directory_.get(), std::clamp<size_t>(DescriptorLimit() / 16, 4, 16)),
      cache_(descriptors_, std::clamp<size_t>(DescriptorLimit() / 8, 4, 65536)) {}

absl::StatusOr<std::unique_ptr<FileDisk>> FileDisk::Open(const std::string& store_dir) {
  const absl::StatusOr<std::optional<int64_t>> change = FindForeignChange(store_dir);
  if (!change.ok()) return change.status();
  const std::optional<int64_t> latest = *change;
  if (!latest) return OpenForImport(store_dir);
  const std::string foreign = ForeignDirectory(store_dir);
  const std::string own = (fs::path(store_dir) / "martlet").string();
  const std::string command = "'martlet jetstream import " + store_dir + "'";
  std::error_code error;
  if (!fs::exists(fs::path(own) / kImported, error)) {
    if (error) {
      return absl::UnavailableError("cannot read " + own + ": " + base::GoErrno(error.value()));
    }
    return absl::FailedPreconditionError(
        foreign + " has streams of nats-server: take them over with " + command +
        ", or choose another store_dir. For a cluster, stop all members and import all their "
        "directories on one of them: see 'Replacing a JetStream cluster' in the manual");
  }
  absl::StatusOr<std::unique_ptr<FileDisk>> disk = OpenForImport(store_dir);
  if (!disk.ok()) return disk;
  const std::optional<int64_t> imported = (*disk)->ReadImport();
  if (!imported) return absl::UnavailableError("cannot read " + own + ": " + (*disk)->error());
  if (*imported < *latest) {
    return absl::FailedPreconditionError(
        "nats-server has changed the streams in " + foreign +
        " since they were taken over: to take them over again, remove " + own + " and run " +
        command + "; to go on with those in " + own + ", remove " + foreign);
  }
  return disk;
}

absl::StatusOr<std::unique_ptr<FileDisk>> FileDisk::OpenForImport(const std::string& store_dir) {
  const fs::path root = fs::path(store_dir) / "martlet";
  const auto failed = [&](const std::string& what, int error) {
    return absl::UnavailableError("cannot " + what + " " + root.string() + ": " +
                                  base::GoErrno(error));
  };
  if (const int error = MakeLasting(root); error != 0) return failed("create", error);
  base::UniqueFd directory(::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory) return failed("open", errno);
  base::UniqueFd lock(
      ::openat(directory.get(), "lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, kFileMode));
  if (!lock) return failed("write to", errno);
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return failed("lock", errno);
    return absl::FailedPreconditionError("another server uses " + root.string() +
                                         ": give each its own store_dir");
  }
  std::unique_ptr<FileDisk> disk(new FileDisk(std::move(directory), std::move(lock)));
  if (absl::Status status = disk->CheckFormat(root.string()); !status.ok()) return status;
  return disk;
}

absl::Status FileDisk::CheckFormat(const std::string& root) {
  constexpr size_t kBytesMax = 16;
  std::string text;
  if (!ReadIfPresent(kFormatFile, kBytesMax, text)) {
    return absl::UnavailableError("cannot read " + root + ": " + error());
  }
  if (ParseFormat(text)) return absl::OkStatus();
  // The first format is the default, so a crash or a full disk may take the file.
  if (text.find_first_not_of('\0') == text.npos) {
    if (const auto file = Open(kFormatFile, Mode::kNew)) (void)file->Write(0, "1\n");
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(root + " has format " +
                                       base::GoQuote(text.substr(0, text.find('\n'))) +
                                       ", which this version cannot read: start the version that "
                                       "wrote it, or choose another store_dir");
}

absl::StatusOr<std::unique_ptr<FileDisk>> FileDisk::OpenToRead(const std::string& directory) {
  base::UniqueFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd) {
    return absl::UnavailableError("cannot open " + directory + ": " + base::GoErrno(errno));
  }
  return std::unique_ptr<FileDisk>(new FileDisk(std::move(fd), base::UniqueFd()));
}

bool FileDisk::NoteImport(int64_t latest_ns) {
  const std::unique_ptr<File> file = Open(kImported, Mode::kNew);
  return file != nullptr && file->Write(0, std::to_string(latest_ns) + "\n") && file->Sync() &&
         SyncDirectory(".");
}

std::optional<int64_t> FileDisk::ReadImport() {
  constexpr size_t kDigitsMax = 20;
  std::string text;
  int64_t latest_ns = 0;
  if (!ReadIfPresent(kImported, kDigitsMax, text)) return std::nullopt;
  std::from_chars(text.data(), text.data() + text.size(), latest_ns);
  return latest_ns;
}

bool FileDisk::MayWrite(const char* call, const std::string& path) {
  if (lock_) return true;
  errno = EROFS;
  return Fail(call, path);
}

bool FileDisk::Fail(const char* call, const std::string& path) {
  error_number_ = errno;
  if (errno == ENOSPC || errno == EDQUOT) (void)::unlinkat(directory_.get(), kReserve, 0);
  error_ = std::string(call) + " " + path + ": " + base::GoErrno(error_number_);
  return false;
}

std::unique_ptr<File> FileDisk::Open(const std::string& path, Mode mode) {
  if (mode != Mode::kExisting && !MayWrite("open", path)) return nullptr;
  const int flags = (lock_ ? O_RDWR : O_RDONLY) | (mode != Mode::kExisting ? O_CREAT | O_TRUNC : 0);
  auto file = std::make_unique<OpenFile>(*this, path, flags);
  const int fd = file->Acquire();
  if (fd < 0) return nullptr;
  if (mode == Mode::kJournal && durable_write_ && HonoursDsync(fd)) file->SetDirect(true);
  if (mode != Mode::kExisting && durable_write_) KeepReserve();
  return file;
}

// Deleting messages takes space before it frees any. This file goes when others fill the disk.
void FileDisk::KeepReserve() {
  constexpr off_t kBytes = off_t{4} << 20;
  if (!IsMissing(kReserve) || FreeBytes() < 6 * kBytes) return;
  FileCache::Entry file(cache_, kReserve, O_WRONLY | O_CREAT);
  (void)::fallocate(file.Acquire(), 0, 0, kBytes);
}

// A dangling link may lead to a volume that is not mounted, so nothing at or below it is missing.
bool FileDisk::IsMissing(const std::string& path) {
  struct stat status;
  if (::fstatat(directory_.get(), path.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 ||
      errno != ENOENT) {
    return false;
  }
  const std::string parent = fs::path(path).parent_path();
  return parent.empty() || ::fstatat(directory_.get(), parent.c_str(), &status, 0) == 0 ||
         IsMissing(parent);
}

void FileDisk::StartSync(std::vector<std::string> paths) {
  syncer_ = std::thread(base::AsGuest([this, all = std::move(paths)] {
    // First all writes begin, so that one commit of the file system serves most of the syncs.
    for (const bool waits : {false, true}) {
      for (const std::string& path : all) {
        base::UniqueFd fd = descriptors_.Open(path, O_RDWR);
        if (!waits) {
          (void)::sync_file_range(fd.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
        } else if (fd ? ::fdatasync(fd.get()) != 0 : errno != ENOENT) {
          sync_error_ = errno;
          sync_error_path_ = path;
        }
        descriptors_.Close(std::move(fd));
      }
    }
  }));
}

bool FileDisk::FinishSync() {
  if (syncer_.joinable()) syncer_.join();
  errno = std::exchange(sync_error_, 0);
  return errno == 0 || Fail("sync", sync_error_path_);
}

bool FileDisk::MakeDirectory(const std::string& path) {
  if (!MayWrite("mkdir", path)) return false;
  return ::mkdirat(directory_.get(), path.c_str(), kDirectoryMode) == 0 || errno == EEXIST ||
         Fail("mkdir", path);
}

bool FileDisk::SyncDirectory(const std::string& path) {
  FileCache::Entry directory(cache_, path, O_RDONLY | O_DIRECTORY);
  const int fd = directory.Acquire();
  return (fd >= 0 && ::fsync(fd) == 0) || Fail("sync", path);
}

bool FileDisk::Rename(const std::string& from, const std::string& to) {
  if (!MayWrite("rename", from)) return false;
  return ::renameat(directory_.get(), from.c_str(), directory_.get(), to.c_str()) == 0 ||
         Fail("rename", from);
}

bool FileDisk::Remove(const std::string& path) {
  if (!MayWrite("remove", path)) return false;
  if (::unlinkat(directory_.get(), path.c_str(), 0) == 0 || errno == ENOENT) return true;
  return (errno == EISDIR && ::unlinkat(directory_.get(), path.c_str(), AT_REMOVEDIR) == 0) ||
         Fail("remove", path);
}

// A rename needs room in the directory, which a full disk may not have.
bool FileDisk::Discard(const std::string& path) {
  return MayWrite("remove", path) && (trash_.Take(path) || Disk::Discard(path));
}

std::optional<std::vector<std::string>> FileDisk::ReadDirectory(const std::string& path) {
  std::vector<std::string> names;
  FileCache::Entry directory(cache_, path, O_RDONLY | O_DIRECTORY);
  const int fd = directory.Acquire();
  if (fd < 0) {
    Fail("open", path);
    if (error_number_ == ENOTDIR || IsMissing(path)) return names;
    return std::nullopt;
  }
  // Not readdir(3), because closedir(3) would take the descriptor from the reserve.
  alignas(dirent64) std::array<char, 2 * kPageBytes> buffer;
  while (const ssize_t bytes = ::getdents64(fd, buffer.data(), buffer.size() - sizeof(dirent64))) {
    if (bytes < 0) {
      Fail("list", path);
      return std::nullopt;
    }
    for (ssize_t at = 0; at < bytes;) {
      const auto* const entry = reinterpret_cast<const dirent64*>(buffer.data() + at);
      const std::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
      at += entry->d_reclen;
    }
  }
  return names;
}

uint64_t FileDisk::FreeBytes() {
  struct statvfs space;
  if (::fstatvfs(directory_.get(), &space) != 0) return 0;
  if (space.f_blocks == 0) return UINT64_MAX;  // it tells no size, like ramfs and many of FUSE
  return uint64_t{space.f_bavail} * space.f_frsize;
}

}  // namespace martlet::store
