// A file system that forgets what was not synced, as a machine does that loses its power.
//
//   forgetful-disk DIRECTORY -f [-o allow_other]     until `fusermount3 -u DIRECTORY`
//
// All is in memory. Whoever writes to DIRECTORY/.power-cut takes the power away, and it comes back
// at once: of each file the synced pages stay, and each other page of 4 KiB stays or not, by
// chance. Names that were created, moved or removed since their directory was synced stay as they
// were up to some moment. Programs that used the files must have been killed before.
#define FUSE_USE_VERSION 31
#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <fcntl.h>
#include <fuse3/fuse.h>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <vector>

namespace {

constexpr size_t kPageBytes = 4096;
constexpr std::string_view kPowerCut = "/.power-cut";

struct Node;
using NodePtr = std::shared_ptr<Node>;
using Names = std::map<std::string, NodePtr>;

struct Node {
  bool is_directory = false;
  mode_t mode = 0;
  Names names;
  Names synced_names;
  std::string bytes;
  std::string synced_bytes;
  std::set<size_t> unsynced_pages;
};

// One name in one directory is another file from now on, or none.
struct Change {
  NodePtr directory;
  std::string name;
  NodePtr node;
};

class Disk {
 public:
  Disk() { root_->is_directory = true; }

  NodePtr Find(std::string_view path) const {
    NodePtr node = root_;
    while (node != nullptr && !path.empty()) {
      path.remove_prefix(1);  // the slash
      const size_t end = std::min(path.find('/'), path.size());
      if (end > 0) {
        const auto found = node->names.find(std::string(path.substr(0, end)));
        node = found == node->names.end() ? nullptr : found->second;
      }
      path.remove_prefix(end);
    }
    return node;
  }

  // What belongs together happens as a whole.
  void Do(const std::vector<Change>& changes) {
    for (const Change& change : changes) Apply(change, change.directory->names);
    unsynced_.push_back(changes);
  }

  void SyncDirectory(const NodePtr& directory) {
    std::erase_if(unsynced_, [&](const std::vector<Change>& changes) {
      for (const Change& change : changes) {
        if (change.directory != directory) continue;
        for (const Change& each : changes) Apply(each, each.directory->synced_names);
        return true;
      }
      return false;
    });
  }

  static void Write(Node& file, std::string_view bytes, size_t offset, bool is_synced) {
    if (file.bytes.size() < offset + bytes.size()) file.bytes.resize(offset + bytes.size());
    file.bytes.replace(offset, bytes.size(), bytes);
    for (size_t page = offset / kPageBytes; page * kPageBytes < offset + bytes.size(); ++page) {
      if (is_synced) {
        KeepPage(file, page);
      } else {
        file.unsynced_pages.insert(page);
      }
    }
  }

  static void Sync(Node& file) {
    file.synced_bytes.resize(file.bytes.size());
    for (const size_t page : file.unsynced_pages) KeepPage(file, page);
    file.unsynced_pages.clear();
  }

  void CutPower() {
    const size_t kept = std::uniform_int_distribution<size_t>(0, unsynced_.size())(random_);
    for (size_t i = 0; i < kept; ++i) {
      for (const Change& change : unsynced_[i]) Apply(change, change.directory->synced_names);
    }
    unsynced_.clear();
    Forget(*root_);
  }

  uint64_t UsedBytes(const Node& node) const {
    uint64_t sum = node.bytes.size();
    for (const auto& [name, child] : node.names) sum += UsedBytes(*child);
    return sum;
  }
  const Node& root() const { return *root_; }

 private:
  static void Apply(const Change& change, Names& names) {
    if (change.node == nullptr) {
      names.erase(change.name);
    } else {
      names[change.name] = change.node;
    }
  }

  static void KeepPage(Node& file, size_t page) {
    const size_t at = page * kPageBytes;
    if (at >= file.bytes.size()) return;  // shortened since
    const std::string_view bytes = std::string_view(file.bytes).substr(at, kPageBytes);
    if (file.synced_bytes.size() < at + bytes.size()) file.synced_bytes.resize(at + bytes.size());
    file.synced_bytes.replace(at, bytes.size(), bytes);
  }

  void Forget(Node& node) {
    for (const size_t page : node.unsynced_pages) {
      if (random_() % 2 == 0) KeepPage(node, page);
    }
    node.unsynced_pages.clear();
    node.bytes = node.synced_bytes;
    node.names = node.synced_names;
    for (const auto& [name, child] : node.names) Forget(*child);
  }

  const NodePtr root_ = std::make_shared<Node>();
  std::vector<std::vector<Change>> unsynced_;
  std::mt19937_64 random_{std::random_device{}()};
};

Disk disk;

// An open file stays there when its name goes. FUSE keeps nothing for us but a number.
// NOLINTNEXTLINE(performance-no-int-to-ptr)
NodePtr& Opened(const fuse_file_info* info) { return *reinterpret_cast<NodePtr*>(info->fh); }

struct Place {
  NodePtr directory;
  std::string name;
};
Place PlaceOf(std::string_view path) {
  const size_t slash = path.rfind('/');
  return {disk.Find(path.substr(0, slash)), std::string(path.substr(slash + 1))};
}

int GetAttributes(const char* path, struct stat* out, fuse_file_info* info) {
  const NodePtr node = info != nullptr ? Opened(info) : disk.Find(path);
  if (node == nullptr) return -ENOENT;
  *out = {};
  out->st_mode = (node->is_directory ? S_IFDIR | 0755 : S_IFREG | 0644);
  out->st_nlink = 1;
  out->st_size = static_cast<off_t>(node->bytes.size());
  out->st_blocks = out->st_size / 512;
  return 0;
}

int ReadDirectory(const char* path, void* out, fuse_fill_dir_t add, off_t, fuse_file_info*,
                  fuse_readdir_flags) {
  const NodePtr node = disk.Find(path);
  if (node == nullptr) return -ENOENT;
  for (const auto& [name, child] : node->names) add(out, name.c_str(), nullptr, 0, {});
  return 0;
}

int MakeDirectory(const char* path, mode_t) {
  const Place place = PlaceOf(path);
  if (place.directory == nullptr) return -ENOENT;
  if (place.directory->names.contains(place.name)) return -EEXIST;
  auto node = std::make_shared<Node>();
  node->is_directory = true;
  disk.Do({{place.directory, place.name, node}});
  return 0;
}

int Remove(const char* path) {
  const Place place = PlaceOf(path);
  const NodePtr node = disk.Find(path);
  if (node == nullptr) return -ENOENT;
  if (!node->names.empty()) return -ENOTEMPTY;
  disk.Do({{place.directory, place.name, nullptr}});
  return 0;
}

int Rename(const char* from, const char* to, unsigned flags) {
  const Place source = PlaceOf(from);
  const Place target = PlaceOf(to);
  const NodePtr node = disk.Find(from);
  if (flags != 0) return -EINVAL;
  if (node == nullptr || target.directory == nullptr) return -ENOENT;
  disk.Do({{source.directory, source.name, nullptr}, {target.directory, target.name, node}});
  return 0;
}

int Open(const char* path, fuse_file_info* info) {
  const NodePtr node = disk.Find(path);
  if (node == nullptr) return -ENOENT;
  info->direct_io = 1;  // the kernel's memory does not know of power cuts
  info->fh = reinterpret_cast<uint64_t>(new NodePtr(node));
  return 0;
}

int Create(const char* path, mode_t, fuse_file_info* info) {
  const Place place = PlaceOf(path);
  if (place.directory == nullptr) return -ENOENT;
  if (path != kPowerCut) disk.Do({{place.directory, place.name, std::make_shared<Node>()}});
  if (path == kPowerCut) {
    disk.CutPower();
    info->direct_io = 1;
    info->fh = reinterpret_cast<uint64_t>(new NodePtr(std::make_shared<Node>()));
    return 0;
  }
  return Open(path, info);
}

int Release(const char*, fuse_file_info* info) {
  delete &Opened(info);
  return 0;
}

int Read(const char*, char* out, size_t bytes, off_t offset, fuse_file_info* info) {
  const std::string& from = Opened(info)->bytes;
  const auto at = static_cast<size_t>(offset);
  if (at >= from.size()) return 0;
  const size_t count = std::min(bytes, from.size() - at);
  std::copy_n(from.data() + at, count, out);
  return static_cast<int>(count);
}

int Write(const char*, const char* from, size_t bytes, off_t offset, fuse_file_info* info) {
  // With direct_io the kernel sends no fsync after such a write. O_SYNC includes this bit.
  const bool is_synced = (info->flags & O_DSYNC) != 0;
  Disk::Write(*Opened(info), {from, bytes}, static_cast<size_t>(offset), is_synced);
  return static_cast<int>(bytes);
}

int Truncate(const char* path, off_t size, fuse_file_info* info) {
  const NodePtr node = info != nullptr ? Opened(info) : disk.Find(path);
  if (node == nullptr) return -ENOENT;
  node->bytes.resize(static_cast<size_t>(size));
  return 0;
}

int Sync(const char*, int, fuse_file_info* info) {
  Disk::Sync(*Opened(info));
  return 0;
}

int SyncDirectory(const char* path, int, fuse_file_info*) {
  const NodePtr node = disk.Find(path);
  if (node == nullptr) return -ENOENT;
  disk.SyncDirectory(node);
  return 0;
}

int GetSpace(const char*, struct statvfs* out) {
  constexpr uint64_t kBytes = uint64_t{8} << 30;
  const uint64_t used = disk.UsedBytes(disk.root());
  *out = {};
  out->f_bsize = out->f_frsize = kPageBytes;
  out->f_blocks = kBytes / kPageBytes;
  out->f_bfree = out->f_bavail = (kBytes - std::min(kBytes, used)) / kPageBytes;
  return 0;
}

void* Begin(fuse_conn_info*, fuse_config* config) {
  config->attr_timeout = config->entry_timeout = config->negative_timeout = 0;
  config->hard_remove = 1;
  return nullptr;
}

}  // namespace

int main(int argc, char** argv) {
  fuse_operations operations = {};
  operations.init = Begin;
  operations.getattr = GetAttributes;
  operations.readdir = ReadDirectory;
  operations.mkdir = MakeDirectory;
  operations.rmdir = Remove;
  operations.unlink = Remove;
  operations.rename = Rename;
  operations.open = Open;
  operations.create = Create;
  operations.release = Release;
  operations.read = Read;
  operations.write = Write;
  operations.truncate = Truncate;
  operations.fsync = Sync;
  operations.fsyncdir = SyncDirectory;
  operations.statfs = GetSpace;
  std::vector<char*> arguments(argv, argv + argc);
  std::string one_thread = "-s";
  arguments.push_back(one_thread.data());
  return fuse_main(static_cast<int>(arguments.size()), arguments.data(), &operations, nullptr);
}
