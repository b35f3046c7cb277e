#include "store_files.h"

#include <absl/strings/str_cat.h>

#include "os/trace.h"

namespace martlet::simulator {
namespace {

// With the directory itself, unless it is missing.
std::vector<FileSystem::Place> ListTree(const Host& host, const std::string& directory) {
  std::vector<FileSystem::Place> places = {host.disk.Find(nullptr, directory)};
  if (places[0].inode == nullptr) return {};
  for (size_t at = 0; at < places.size(); ++at) {
    Inode* const parent = places[at].inode;
    for (const auto& [name, inode] : parent->entries) places.push_back({parent, name, inode});
  }
  return places;
}

// So that no power cut brings earlier names back.
void SyncNames(Host& host) { host.disk.Sync(*host.disk.Find(nullptr, "/").inode); }

}  // namespace

std::vector<FileSystem::Place> FindFiles(
    const Host& host, const std::string& directory,
    const std::function<bool(std::string_view name)>& selects) {
  std::vector<FileSystem::Place> files = ListTree(host, directory);
  std::erase_if(files, [&](const auto& one) { return one.inode->size == 0 || !selects(one.name); });
  return files;
}

std::vector<FileSystem::Place> FindBlocks(const Host& host) {
  return FindFiles(host, "/store/martlet/streams",
                   [](std::string_view name) { return name.ends_with(".log"); });
}

std::string ContentOf(Host& host, const FileSystem::Place& file) {
  std::string text(file.inode->size, '\0');
  DiskFile(host.disk, *file.inode).ReadAt(0, text);
  return text;
}

void FlipBit(Host& host, const FileSystem::Place& file, Chance& chance) {
  const uint64_t offset = chance.Bits() % file.inode->size;
  Trace("FAULT", absl::StrCat(host.name, " ", file.name, " has a flipped bit at ", offset));
  DiskFile open(host.disk, *file.inode);
  char byte = 0;
  open.ReadAt(offset, {&byte, 1});
  byte = static_cast<char>(static_cast<uint8_t>(byte) ^ (1U << (chance.Bits() % 8)));
  open.WriteAt(offset, {&byte, 1});
}

void CutFile(Host& host, const FileSystem::Place& file, uint64_t size) {
  Trace("FAULT", absl::StrCat(host.name, " ", file.name, " ends at ", size));
  DiskFile(host.disk, *file.inode).Resize(size);
}

void DamageFile(Host& host, const FileSystem::Place& file, Chance& chance) {
  if (chance.OneIn(3)) return FlipBit(host, file, chance);
  if (chance.OneIn(3)) {
    Trace("FAULT", absl::StrCat(host.name, " ", file.name, " is lost"));
    return host.disk.SetNames({{file, nullptr}});
  }
  CutFile(host, file, chance.OneIn(2) ? 0 : chance.Bits() % file.inode->size);
}

void RemoveFolder(Host& host, const std::string& path) {
  Trace("FAULT", host.name + " loses " + path);
  host.disk.SetNames({{host.disk.Find(nullptr, path), nullptr}});
  SyncNames(host);
}

void EmptyStore(Host& host) { RemoveFolder(host, "/store"); }

StoreSnapshot::StoreSnapshot(Host& host) : host_(host) {
  for (const FileSystem::Place& place : ListTree(host, "/store"))
    inodes_.emplace_back(place.inode, *place.inode);
}

void StoreSnapshot::Restore() const {
  Trace("FAULT", host_.name + " has the store of a snapshot");
  for (const auto& [inode, content] : inodes_) *inode = content;
  SyncNames(host_);
}

}  // namespace martlet::simulator
