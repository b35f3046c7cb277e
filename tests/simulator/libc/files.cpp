// Calls for the disk. There is no /proc, /sys or /etc, and there are no symbolic links.
#include <climits>
#include <cstdio>
#include <cstring>
#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "libc/wrap.h"
#include "os/bucket.h"

namespace martlet::simulator {
namespace {

FileSystem& Disk(std::string_view path = {}) {
  return path.starts_with(Bucket::kPath) ? Bucket::Get().disk : Process::Current().host.disk;
}

bool FailsInBucket(std::string_view path, bool is_read = false) {
  return path.starts_with(Bucket::kPath) && !Bucket::Get().Admits(is_read);
}

FileSystem::Place PlaceAt(int fd, std::string_view path) {
  const std::shared_ptr<DiskFile> from = FileAt<DiskFile>(fd);
  if (path == "/proc/self/exe") path = kProgramPath;
  if (path == "/proc/sys/kernel/random/boot_id") path = kBootIdPath;
  return Disk(path).Find(from == nullptr ? nullptr : &from->inode(), path);
}

// 0, or why no file can get this name.
int CheckNew(FileSystem& disk, const FileSystem::Place& place) {
  if (place.inode != nullptr) return -EEXIST;
  if (place.directory == nullptr) return -ENOENT;
  return disk.TakePages(1) ? 0 : -ENOSPC;
}

int OpenAt(int fd, const char* path, int flags) {
  if (FailsInBucket(path, (flags & (O_CREAT | O_DIRECTORY)) == 0)) return ToErrno(-EIO);
  if ((flags & O_CREAT) != 0) Disk(path).AwaitDisk();
  FileSystem::Place place = PlaceAt(fd, path);
  if ((flags & O_CREAT) != 0 && (place.inode == nullptr || (flags & O_EXCL) != 0)) {
    if (const int error = CheckNew(Disk(path), place)) return ToErrno(error);
    place.inode = &Disk(path).Create(place, false);
  }
  if (place.inode == nullptr) return ToErrno(-ENOENT);
  if ((flags & O_DIRECTORY) != 0 && !place.inode->is_directory) return ToErrno(-ENOTDIR);
  if ((flags & O_ACCMODE) != O_RDONLY && place.inode->is_directory) return ToErrno(-EISDIR);
  const auto file = std::make_shared<DiskFile>(Disk(path), *place.inode);
  if ((flags & O_TRUNC) != 0) file->Resize(0);
  return Process::Current().Open(file, (flags & O_CLOEXEC) != 0);
}

int StatAt(int fd, const char* path, struct stat* status) {
  const Inode* const inode = PlaceAt(fd, path).inode;
  if (inode == nullptr) return ToErrno(-ENOENT);
  *status = inode->Stat();
  return 0;
}

int Space(struct statvfs* space) {
  constexpr fsblkcnt_t kBlocks = 1 << 24;
  const fsblkcnt_t free = Disk().is_full ? Disk().free_pages : kBlocks / 2;
  *space = {
      .f_bsize = 4096, .f_frsize = 4096, .f_blocks = kBlocks, .f_bfree = free, .f_bavail = free};
  return 0;
}

struct DirectoryStream {
  int fd = -1;
  dirent64 entry = {};
};

void* NoStream() {
  errno = ENOENT;
  return nullptr;
}

}  // namespace

WRAP(open, int, const char* path, int flags) { return OpenAt(AT_FDCWD, path, flags); }
WRAP(open64, int, const char* path, int flags) { return OpenAt(AT_FDCWD, path, flags); }
WRAP(openat, int, int fd, const char* path, int flags) { return OpenAt(fd, path, flags); }
WRAP(openat64, int, int fd, const char* path, int flags) { return OpenAt(fd, path, flags); }
WRAP(stat, int, const char* path, struct stat* status) { return StatAt(AT_FDCWD, path, status); }
WRAP(stat64, int, const char* path, struct stat* status) { return StatAt(AT_FDCWD, path, status); }
WRAP(lstat, int, const char* path, struct stat* status) { return StatAt(AT_FDCWD, path, status); }
WRAP(lstat64, int, const char* path, struct stat* status) { return StatAt(AT_FDCWD, path, status); }
WRAP(fstatat64, int, int fd, const char* path, struct stat* status) {
  return StatAt(fd, path, status);
}
WRAP(access, int, const char* path) { return ToErrno(PlaceAt(AT_FDCWD, path).inode ? 0 : -ENOENT); }
WRAP(readlink, ssize_t) { return ToErrno(-ENOENT); }

WRAP(realpath, char*, const char* path, char* into) {
  // Configurations have canonical paths.
  if (::access(path, F_OK) != 0) return nullptr;
  if (into == nullptr) return ::strdup(path);
  std::snprintf(into, PATH_MAX, "%s", path);
  return into;
}

// The server reads only files of the system with these.
WRAP(fopen, void*) { return NoStream(); }
WRAP(fopen64, void*) { return NoStream(); }
// With this one it only adds up the store for the default of max_file.
WRAP(fdopendir, void*) { return NoStream(); }

WRAP(getdents64, ssize_t, int fd, dirent64* entry, size_t) {
  return With<DiskFile>(fd, [&](DiskFile& directory) -> int {
    const std::string* const name = directory.NextName();
    if (name == nullptr) return 0;
    *entry = {.d_reclen = sizeof *entry};
    name->copy(entry->d_name, sizeof entry->d_name - 1);
    return sizeof *entry;
  });
}

WRAP(opendir, void*, const char* path) {
  const int fd = OpenAt(AT_FDCWD, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  return fd < 0 ? nullptr : std::make_unique<DirectoryStream>(fd).release();
}

WRAP(readdir64, dirent64*, void* stream) {
  auto& [fd, entry] = *static_cast<DirectoryStream*>(stream);
  return ::getdents64(fd, &entry, sizeof entry) > 0 ? &entry : nullptr;
}

WRAP(closedir, int, void* stream) {
  return ::close(std::unique_ptr<DirectoryStream>(static_cast<DirectoryStream*>(stream))->fd);
}

WRAP(mkdirat, int, int fd, const char* path) {
  Disk(path).AwaitDisk();
  const FileSystem::Place place = PlaceAt(fd, path);
  if (const int error = CheckNew(Disk(path), place)) return ToErrno(error);
  Disk(path).Create(place, true);
  return 0;
}

WRAP(linkat, int, int from_fd, const char* from, int to_fd, const char* to) {
  if (FailsInBucket(to)) return ToErrno(-EIO);
  Disk(to).AwaitDisk();
  Inode* const inode = PlaceAt(from_fd, from).inode;
  const FileSystem::Place place = PlaceAt(to_fd, to);
  if (const int error = inode == nullptr ? -ENOENT : CheckNew(Disk(to), place))
    return ToErrno(error);
  Disk(to).SetNames({{place, inode}});
  return 0;
}

WRAP(renameat, int, int from_fd, const char* from, int to_fd, const char* to) {
  if (FailsInBucket(to)) return ToErrno(-EIO);
  Disk(to).AwaitDisk();
  const FileSystem::Place source = PlaceAt(from_fd, from);
  const FileSystem::Place target = PlaceAt(to_fd, to);
  if (source.inode == nullptr || target.directory == nullptr) return ToErrno(-ENOENT);
  if (source.inode == target.inode) return 0;
  if (target.inode != nullptr && !target.inode->entries.empty()) return ToErrno(-ENOTEMPTY);
  Disk(to).SetNames({{source, nullptr}, {target, source.inode}});
  return 0;
}

WRAP(unlinkat, int, int fd, const char* path, int flags) {
  if (FailsInBucket(path)) return ToErrno(-EIO);
  Disk(path).AwaitDisk();
  const FileSystem::Place place = PlaceAt(fd, path);
  if (place.inode == nullptr) return ToErrno(-ENOENT);
  if (place.inode->is_directory != (flags == AT_REMOVEDIR))
    return ToErrno(place.inode->is_directory ? -EISDIR : -ENOTDIR);
  if (!place.inode->entries.empty()) return ToErrno(-ENOTEMPTY);
  Disk(path).SetNames({{place, nullptr}});
  return 0;
}

WRAP(mkdir, int, const char* path, mode_t mode) { return ::mkdirat(AT_FDCWD, path, mode); }
WRAP(rename, int, const char* from, const char* to) {
  return ::renameat(AT_FDCWD, from, AT_FDCWD, to);
}
WRAP(unlink, int, const char* path) { return ::unlinkat(AT_FDCWD, path, 0); }

WRAP(fsync, int, int fd) {
  return With<DiskFile>(fd, [](const DiskFile& file) {
    if (&file.disk() != &Disk() && FailsInBucket(Bucket::kPath)) {
      if (file.inode().pages.size() < 2) return -EIO;
      file.inode().pages.erase(1);  // damage that it does not report
    }
    if (OsChance().OneInOrNever(file.disk().error_odds.syncs)) return -EIO;
    file.disk().Sync(file.inode());
    return 0;
  });
}

WRAP(fdatasync, int, int fd) { return ::fsync(fd); }
WRAP(sync_file_range, int) { return 0; }
// A host runs one server at a time, so only the bucket needs locks.
WRAP(flock, int, int fd) {
  const std::shared_ptr<DiskFile> file = FileAt<DiskFile>(fd);
  return file == nullptr || &file->disk() == &Disk() || file->Lock() ? 0 : ToErrno(-EWOULDBLOCK);
}

WRAP(statvfs, int, const char*, struct statvfs* space) { return Space(space); }
WRAP(statvfs64, int, const char*, struct statvfs* space) { return Space(space); }
WRAP(fstatvfs64, int, int, struct statvfs* space) { return Space(space); }

WRAP(fstatfs64, int, int, struct statfs* system) {
  *system = {.f_type = EXT4_SUPER_MAGIC};
  return 0;
}

}  // namespace martlet::simulator
