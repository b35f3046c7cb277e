// Carries what the streams of a shard have only in memory from one engine to the next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "handover/fields.h"
#include "store/memory_file.h"

namespace martlet::store {
class MessageLog;
}

namespace martlet::jetstream {

struct KeptStream;

/// An engine that closes for an upgrade adds its streams, with their logs as they are. Write()
/// moves them into a file in memory, which outlasts the exec, and the next engine reads them back:
/// in the new binary, or in this one if the upgrade is cancelled. Both directions free what they
/// have copied, so the messages exist about once at any time.
///
/// MoveBlock() copies most messages beforehand, while their streams still serve. These stay in the
/// file afterwards, so only their index is rebuilt.
///
///   file   those blocks; for each stream frames with its ids, its KeptStream, and its messages
///   frame  kind (1) | length (8) | a chunk of RecentIds, as in wire.h, records, or a block
///   block  offset (8) | length (8) | the offset of each message in it (4); all little endian
///
/// Nothing is encrypted, as nothing was in the heap that it comes from.
///
/// Ownership: it outlives the engines of its shard.
/// Thread:    that of the engine.
/// Bound:     what the streams had. One that the next engine cannot load yet stays in here.
class KeptMemory {
 public:
  enum class Progress : uint8_t { kMore, kDone, kFailed };

  KeptMemory();
  ~KeptMemory();
  KeptMemory(const KeptMemory&) = delete;
  KeptMemory& operator=(const KeptMemory&) = delete;

  /// See store::LogTransfer::MoveBlock().
  size_t MoveBlock(store::MessageLog& log, uint64_t& sequence);
  /// The upgrade is cancelled before Write(). The logs keep the blocks that were moved.
  void Cancel();

  /// In the place of one with the same names. Nobody else may use its log any more.
  void Add(KeptStream stream);
  /// Writes about kSliceBytes in each call. After kFailed, Read() still finds everything.
  Progress Write();
  /// Why Write() has failed.
  const std::string& error() const { return error_; }

  /// REQUIRES: Write() is done.
  void Export(handover::Writer& out) const;
  /// Leaves the file as it is, so that the previous binary can still take it.
  void Import(handover::Reader& in);

  /// Takes back all that the file has, and closes it. Returns an empty text, or what is lost and
  /// why. The bytes are not trusted.
  std::string Read();
  /// In the order of their names. Each is valid until it is taken or replaced.
  std::vector<const KeptStream*> List() const;
  /// Null if there is none.
  KeptStream* Find(const std::string& account, const std::string& name) const;
  std::unique_ptr<KeptStream> Take(const std::string& account, const std::string& name);

  /// Cluster::run() of the engine that has closed. 0: none, or some of its memory is lost.
  uint64_t run = 0;

 private:
  static constexpr size_t kSliceBytes = size_t{8} << 20;
  struct Streams;

  bool WriteNext(std::string& frame);
  bool WriteFrame(std::string& frame);
  std::string ReadFrames();
  bool ReadBlock(std::string_view frame, store::MessageLog& log);
  void NoteFreed(size_t bytes);
  bool FinishReading(std::unique_ptr<KeptStream> stream);

  const std::unique_ptr<Streams> streams_;  // that are not in the file, or not completely
  store::MemoryFile file_;
  size_t untrimmed_bytes_ = 0;
  std::string error_;
};

}  // namespace martlet::jetstream
