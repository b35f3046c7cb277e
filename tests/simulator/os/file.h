// What a descriptor refers to.
#pragma once

#include <cerrno>
#include <cstdint>
#include <span>
#include <string_view>
#include <sys/stat.h>
#include <vector>

#include "os/scheduler.h"

namespace martlet::simulator {

/// Results are those of system calls: negative ones are errors.
class File {
 public:
  enum class Kind : uint8_t { kOther, kSocket, kEpoll, kDisk, kMemory };

  explicit File(Kind kind = Kind::kOther) : kind_(kind) {}
  virtual ~File() = default;

  Kind kind() const { return kind_; }
  virtual int64_t Read(std::span<char> /*into*/) { return -EINVAL; }
  virtual int64_t Write(std::string_view /*bytes*/) { return -EINVAL; }
  virtual int64_t ReadAt(uint64_t /*offset*/, std::span<char> /*into*/) { return -ESPIPE; }
  virtual int64_t WriteAt(uint64_t /*offset*/, std::string_view /*bytes*/) { return -ESPIPE; }
  virtual int64_t Resize(uint64_t /*bytes*/) { return -EINVAL; }
  virtual struct stat Stat() const { return {}; }
  /// Its last descriptor is gone. Not the destructor, because killed threads keep references.
  virtual void Close() {}

  /// EPOLLIN and the like.
  uint32_t ready() const { return ready_; }
  /// For edge-triggered events.
  uint64_t changes() const { return changes_; }

  struct Watch {
    const void* address;  // is woken by these events
    uint32_t events;
  };
  std::vector<Watch> watches;
  int descriptors = 0;

 protected:
  void SetReady(uint32_t events) {
    ready_ = events;
    ++changes_;
    for (const Watch& watch : watches) {
      if ((watch.events & events) != 0) Wake(watch.address);
    }
  }

 private:
  const Kind kind_;
  uint32_t ready_ = 0;
  uint64_t changes_ = 0;
};

}  // namespace martlet::simulator
