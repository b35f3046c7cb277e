// The version number of a store.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "store/disk.h"

namespace martlet::store {

inline constexpr const char* kFormatFile = "format";

/// A release that reads one format reads all lower ones. The format of a store only rises.
enum class Format : uint8_t {
  kPlain = 1,           // every release reads it
  kChanges = 2,         // checkpoints may be followed by changes
  kJournals = 3,        // there may be several journals
  kEncoded = 4,         // files may be compressed or encrypted
  kMember = 5,          // it has joined a cluster or promised to
  kRaftFiles = 6,       // there may be several Raft logs, and payload files beside them
  kQueues = 7,          // consumers may have held or dying messages
  kParallelWrites = 8,  // a Raft log may have batches that were written at the same time
  kOffloaded = 9,       // blocks may have stubs, whose messages are in a bucket
  kDataKeys = 10,       // there may be several data keys, and objects with keys of their own
};

/// Reads the content of kFormatFile. Nothing: this release does not know it.
std::optional<Format> ParseFormat(std::string_view text);

/// Nothing: the disk says why.
std::optional<Format> ReadFormat(Disk& disk);

/// Makes sure that the store durably has at least this format. Any shard may call it, also for a
/// format that the store has already. False: the disk says why.
bool RaiseFormat(Disk& disk, Format format);

/// Format 11, for Raft entries that only the page cache has, lies over one of the others, as in
/// "11+7". So the store returns to that one at a clean stop. The functions above concern only
/// the other one. Nothing and false: the disk says why.
std::optional<bool> HasHeldFormat(Disk& disk);
bool SetHeldFormat(Disk& disk, bool holds);

}  // namespace martlet::store
