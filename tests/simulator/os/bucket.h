// A directory that all hosts have mounted, and that is slow and unreliable.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "os/chance.h"
#include "os/file_system.h"
#include "os/process.h"
#include "os/scheduler.h"

namespace martlet::simulator {

struct Bucket {
  static constexpr const char* kPath = "/bucket";

  static Bucket& Get() {
    static Bucket bucket;
    return bucket;
  }

  /// Before each call: waits, and wakes those who wait for the host's calls. False: the call fails.
  bool Admits(bool is_read) {
    Wake(&Process::Current().host.disk);
    Sleep(OsChance().Between(delay / 2, delay));
    const uint64_t odds = is_read ? read_failures : other_failures;
    if (Process::Current().host.name != cut_off && (odds == 0 || !OsChance().OneIn(odds)))
      return true;
    failed_at = Now();
    return false;
  }

  FileSystem disk;
  Inode& root = disk.Create(disk.Find(nullptr, kPath), true);
  Time delay = 0;
  std::string cut_off;  // all calls of this host fail
  // One in so many calls fails; 0: none.
  uint64_t read_failures = 0;
  uint64_t other_failures = 0;
  std::optional<Time> failed_at;  // of the last such call
};

}  // namespace martlet::simulator
