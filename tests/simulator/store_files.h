// What can happen to the files of a server that is down.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "os/chance.h"
#include "os/host.h"

namespace martlet::simulator {

/// The files below a directory that are not empty, in the order of their paths.
std::vector<FileSystem::Place> FindFiles(const Host& host, const std::string& directory,
                                         const std::function<bool(std::string_view name)>& selects);
/// Of all streams.
std::vector<FileSystem::Place> FindBlocks(const Host& host);
std::string ContentOf(Host& host, const FileSystem::Place& file);

void FlipBit(Host& host, const FileSystem::Place& file, Chance& chance);
void CutFile(Host& host, const FileSystem::Place& file, uint64_t size);
/// Removes it, empties it, cuts it short or flips a bit.
void DamageFile(Host& host, const FileSystem::Place& file, Chance& chance);
void RemoveFolder(Host& host, const std::string& path);
void EmptyStore(Host& host);

/// As that of a volume, which keeps the numbers of the inodes.
class StoreSnapshot {
 public:
  explicit StoreSnapshot(Host& host);
  void Restore() const;

 private:
  Host& host_;
  std::vector<std::pair<Inode*, Inode>> inodes_;
};

}  // namespace martlet::simulator
