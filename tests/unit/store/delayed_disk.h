// A disk that takes its time, for tests.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fiber.h"
#include "base/random.h"
#include "store/disk.h"

namespace martlet::store {

/// One shard's view of another disk. Calls from fibers can hang, or wait for a few turns, so that
/// the calls of different streams interleave.
class DelayedDisk final : public Disk {
 public:
  using Paths = std::function<bool(const std::string& path)>;

  DelayedDisk(Disk& disk, uint64_t seed, bool delays)
      : disk_(disk), random_(seed), delays_(delays) {}

  /// Calls for these paths wait until the next Hang(). Null: none.
  void Hang(Paths paths) {
    hangs_ = std::move(paths);
    hung_.WakeAll();
  }

  std::unique_ptr<File> Open(const std::string& path, Mode mode) override {
    std::unique_ptr<File> file = At(path).Open(path, mode);
    return file == nullptr ? nullptr : std::make_unique<OpenFile>(*this, path, std::move(file));
  }
  bool IsMissing(const std::string& path) override { return At(path).IsMissing(path); }
  std::vector<uint64_t> Versions(const std::vector<std::string>& paths) override {
    return At(".").Versions(paths);
  }
  bool MakeDirectory(const std::string& path) override { return At(path).MakeDirectory(path); }
  bool SyncDirectory(const std::string& path) override { return At(path).SyncDirectory(path); }
  bool Rename(const std::string& from, const std::string& to) override {
    return At(from).Rename(from, to);
  }
  bool Link(const std::string& from, const std::string& to) override {
    return At(from).Link(from, to);
  }
  bool Remove(const std::string& path) override { return At(path).Remove(path); }
  std::optional<std::vector<std::string>> ReadDirectory(const std::string& path) override {
    return At(path).ReadDirectory(path);
  }
  void StartSync(std::vector<std::string> paths) override { background_ = std::move(paths); }
  bool FinishSync() override {
    At(".").StartSync(std::exchange(background_, {}));
    return disk_.FinishSync();
  }
  uint64_t FreeBytes() override { return At(".").FreeBytes(); }
  std::string error() const override { return disk_.error(); }
  int error_number() const override { return disk_.error_number(); }
  // The shards of a test share a thread, so it is enough not to wait.
  bool Exclusively(const std::function<bool()>& change) override {
    is_exclusive_ = true;
    const bool changed = change();
    is_exclusive_ = false;
    return changed;
  }

 private:
  class OpenFile final : public File {
   public:
    OpenFile(DelayedDisk& disk, std::string path, std::unique_ptr<File> file)
        : disk_(disk), path_(std::move(path)), file_(std::move(file)) {}

    bool Write(uint64_t offset, std::string_view bytes) override {
      return Delayed().Write(offset, bytes);
    }
    bool Read(uint64_t offset, size_t bytes, std::string& out) override {
      return Delayed().Read(offset, bytes, out);
    }
    bool Sync() override { return Delayed().Sync(); }
    bool WriteDurably(uint64_t offset, std::string_view bytes) override {
      return Delayed().WriteDurably(offset, bytes);
    }

   private:
    File& Delayed() {
      disk_.At(path_);
      return *file_;
    }

    DelayedDisk& disk_;
    const std::string path_;
    const std::unique_ptr<File> file_;
  };

  Disk& At(const std::string& path) {
    if (base::Fiber::Current() == nullptr || is_exclusive_) return disk_;
    while (hangs_ && hangs_(path)) hung_.Wait();
    while (delays_ && random_.Below(2) == 0) base::Fiber::Yield();
    return disk_;
  }

  Disk& disk_;
  base::Random random_;
  const bool delays_;
  bool is_exclusive_ = false;
  Paths hangs_;
  base::FiberQueue hung_;
  std::vector<std::string> background_;
};

}  // namespace martlet::store
