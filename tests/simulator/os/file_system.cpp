#include "os/file_system.h"

#include <algorithm>

#include <absl/strings/str_split.h>

#include "os/chance.h"
#include "os/heap.h"

namespace martlet::simulator {
namespace {

constexpr uint64_t kPageBytes = 4096;

std::string& ChangePage(Inode& inode, uint64_t number) {
  std::string& page = inode.pages[number];
  inode.synced_pages.try_emplace(number, page);
  return page;
}

void WritePages(Inode& inode, uint64_t offset, std::string_view bytes) {
  static const std::string zeros(kPageBytes, '\0');
  inode.size = std::max(inode.size, offset + bytes.size());
  inode.modified = Now();
  while (!bytes.empty()) {
    const uint64_t at = offset % kPageBytes;
    const std::string_view piece = bytes.substr(0, kPageBytes - at);
    // Journals are filled with megabytes of zeros.
    if (piece != zeros || inode.pages.contains(offset / kPageBytes)) {
      std::string& page = ChangePage(inode, offset / kPageBytes);
      page.resize(std::max(page.size(), at + piece.size()));
      piece.copy(&page[at], piece.size());
    }
    offset += piece.size();
    bytes.remove_prefix(piece.size());
  }
}

void SetSize(Inode& inode, uint64_t bytes) {
  for (auto at = inode.pages.lower_bound(bytes / kPageBytes); at != inode.pages.end(); ++at) {
    const uint64_t kept = bytes - std::min(bytes, at->first * kPageBytes);
    if (at->second.size() > kept) ChangePage(inode, at->first).resize(kept);
  }
  inode.size = bytes;
}

void MarkSynced(Inode& inode) {
  inode.synced_size = inode.size;
  inode.synced_pages.clear();
}

void SetName(const FileSystem::Place& place, Inode* inode) {
  if (Inode* const before = std::exchange(place.directory->entries[place.name], inode))
    --before->links;
  if (inode == nullptr) {
    place.directory->entries.erase(place.name);
  } else {
    ++inode->links;
  }
}

}  // namespace

struct stat Inode::Stat() const {
  struct stat status = {};
  status.st_ino = number;
  status.st_nlink = static_cast<nlink_t>(links);
  status.st_mode = (is_directory ? S_IFDIR : S_IFREG) | S_IRWXU;
  status.st_size = static_cast<off_t>(size);
  status.st_mtim = {modified / kSecond, modified % kSecond};
  return status;
}

Inode& FileSystem::NewInode(bool is_directory) {
  const KernelScope kernel;
  return *inodes_.emplace_back(
      new Inode{.number = inodes_.size() + 1, .is_directory = is_directory});
}

FileSystem::Place FileSystem::Find(Inode* from, std::string_view path) const {
  Place place = {.inode = from == nullptr || path.starts_with('/') ? inodes_[0].get() : from};
  for (const auto name : absl::StrSplit(std::string(path), '/', absl::SkipEmpty())) {
    if (name == ".") continue;
    if (place.inode == nullptr || !place.inode->is_directory) return {};
    place = {place.inode, std::string(name), nullptr};
    const auto found = place.directory->entries.find(place.name);
    if (found != place.directory->entries.end()) place.inode = found->second;
  }
  return place;
}

Inode& FileSystem::Create(const Place& place, bool is_directory) {
  Inode& inode = NewInode(is_directory);
  SetNames({{place, &inode}});
  return inode;
}

void FileSystem::SetNames(const std::vector<std::pair<Place, Inode*>>& names) {
  const KernelScope kernel;
  std::vector<Place>& before = uncommitted_.emplace_back();
  for (const auto& [place, inode] : names) {
    before.push_back(place);
    if (is_full && inode == nullptr && place.name == "start-reserve")
      free_pages += static_cast<uint32_t>(place.inode->size / kPageBytes);
    SetName(place, inode);
  }
}

void FileSystem::Install(std::string_view path, std::string_view text) {
  Inode& inode = NewInode(false);
  WritePages(inode, 0, text);
  MarkSynced(inode);
  SetName(Find(nullptr, path), &inode);
}

void FileSystem::AwaitDisk() const {
  while (Now() < hangs_until) Sleep(hangs_until - Now());
}

bool FileSystem::TakePages(uint64_t pages) {
  if (!is_full) return true;
  if (pages > free_pages) return false;
  free_pages -= static_cast<uint32_t>(pages);
  return true;
}

void FileSystem::Sync(Inode& inode) {
  Wake(&sync_time);
  Sleep(OsChance().Between(sync_time / 2, 2 * sync_time));
  AwaitDisk();
  if (ignores_syncs) return;
  inode.is_directory ? uncommitted_.clear() : MarkSynced(inode);
}

void FileSystem::CutPower() {
  Chance& chance = OsChance();
  for (int64_t lost = chance.Between(0, std::ssize(uncommitted_)); lost > 0; --lost) {
    for (const Place& place : uncommitted_.back()) SetName(place, place.inode);
    uncommitted_.pop_back();
  }
  uncommitted_.clear();
  for (const std::unique_ptr<Inode>& inode : inodes_) {
    const auto odds = chance.Pick<uint64_t>({1, 2, 8});
    for (const auto& [number, page] : inode->synced_pages) {
      if (chance.OneIn(odds)) inode->pages[number] = page;
    }
    SetSize(*inode, chance.OneIn(odds) ? inode->synced_size : inode->size);
    MarkSynced(*inode);
  }
}

int64_t DiskFile::Advance(int64_t result) {
  offset_ += static_cast<uint64_t>(std::max<int64_t>(result, 0));
  return result;
}

int64_t DiskFile::Read(std::span<char> into) { return Advance(ReadPages(offset_, into)); }

int64_t DiskFile::Write(std::string_view bytes) { return Advance(WriteAt(offset_, bytes)); }

// Only a store reads so. The configuration is as if on another disk.
int64_t DiskFile::ReadAt(uint64_t offset, std::span<char> into) {
  return OsChance().OneInOrNever(disk_.error_odds.reads) ? -EIO : ReadPages(offset, into);
}

int64_t DiskFile::ReadPages(uint64_t offset, std::span<char> into) const {
  if (inode_.is_directory) return -EISDIR;
  into = into.first(std::min(into.size(), inode_.size - std::min(inode_.size, offset)));
  std::ranges::fill(into, '\0');
  const uint64_t end = offset + into.size();
  for (auto at = inode_.pages.lower_bound(offset / kPageBytes); at != inode_.pages.end(); ++at) {
    const uint64_t from = std::max(offset, at->first * kPageBytes);
    if (from >= end) break;
    if (from % kPageBytes < at->second.size())
      at->second.copy(&into[from - offset], end - from, from % kPageBytes);
  }
  return std::ssize(into);
}

int64_t DiskFile::WriteAt(uint64_t offset, std::string_view bytes) {
  disk_.AwaitDisk();
  if (OsChance().OneInOrNever(disk_.error_odds.writes)) return -EIO;
  const uint64_t allocated = (inode_.size + kPageBytes - 1) / kPageBytes * kPageBytes;
  const uint64_t end = offset + bytes.size();
  if (end > allocated && !disk_.TakePages((end - allocated + kPageBytes - 1) / kPageBytes)) {
    if (offset >= allocated) return -ENOSPC;
    bytes = bytes.substr(0, allocated - offset);
  }
  WritePages(inode_, offset, bytes);
  return std::ssize(bytes);
}

int64_t DiskFile::Resize(uint64_t bytes) {
  SetSize(inode_, bytes);
  inode_.modified = Now();
  return 0;
}

const std::string* DiskFile::NextName() {
  const auto next = inode_.entries.upper_bound(last_name_);
  return next == inode_.entries.end() ? nullptr : &(last_name_ = next->first);
}

}  // namespace martlet::simulator
