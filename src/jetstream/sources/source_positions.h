// The progress of a stream with each of its sources.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "store/checkpoint.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// A track as it is stored.
struct SourceRecord {
  using IsObject = void;
  std::string key;
  std::string identity;
  std::vector<uint64_t> places;  // for each: the copy and the original

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("key", self.key);
    field("identity", self.identity);
    field("places", self.places);
  }
};

/// Each copy names its origin in the header `Nats-Stream-Source`, so after a start the last copy
/// from each source shows where to continue. If that copy is removed, a checkpoint keeps the
/// position. The checkpoint is written before the log.
///
///   turn n      copies 7 and 8 are stored       log: 7 8      checkpoint: -
///   turn n + 1  8 is acknowledged and removed   log: 7        checkpoint: "8 was message 42"
///
/// The log may lose the end of a turn in a crash. So the checkpoint has a place for each copy of
/// the turn, and those behind the end of the log do not count.
///
/// Thread: that of the engine.
class SourcePositions {
 public:
  /// A copy and its original, by their sequences.
  struct Place {
    uint64_t copy = 0;
    uint64_t original = 0;
  };
  struct Track {
    std::string identity;       // of the origin; it is another one if the origin is made anew
    std::vector<Place> places;  // the last one in the files, and all since then
    bool unmarked = false;      // the last one was a duplicate, so no header names it

    uint64_t position() const { return places.empty() ? 0 : places.back().original; }
  };

  /// Without a checkpoint the log is in memory as well.
  explicit SourcePositions(std::optional<store::Checkpoint> checkpoint)
      : checkpoint_(std::move(checkpoint)) {}

  /// After a start. The log has no copies behind `whole`. Without sources there may still be those
  /// of earlier ones.
  /// False: a read has failed, and the disk says why.
  bool Load(const store::MessageLog& log, uint64_t whole, bool has_sources);
  /// Takes the last place of each track that is not behind `whole`.
  void Restore(const std::vector<SourceRecord>& records, uint64_t whole = UINT64_MAX);
  std::vector<SourceRecord> Records() const;
  bool empty() const { return tracks_.empty(); }
  /// REQUIRES: nobody refers to a track.
  void Clear() { tracks_.clear(); }
  /// By StreamSource::Key(). Valid as long as this; sources that were removed keep theirs.
  Track& Of(std::string_view key) {
    const auto found = tracks_.find(key);
    return found != tracks_.end() ? found->second : tracks_[std::string(key)];
  }

  /// Before the log is committed. False: the disk says why.
  bool Prepare(const store::MessageLog& log, bool sync);
  /// All messages that the log had at that time are now in its files.
  void OnCommitted();
  /// A new checkpoint needs its directory synced as well.
  bool Save(const store::MessageLog& log, bool sync);

 private:
  std::optional<store::Checkpoint> checkpoint_;
  std::map<std::string, Track, std::less<>> tracks_;
  bool must_save_ = false;  // before the next commit
  uint64_t checked_ = 0;    // the checkpoint knows all copies up to this one
};

/// The value of `Nats-Stream-Source`. Source: reference streamAndSeq.
struct SourceHeader {
  std::string key;
  uint64_t sequence = 0;  // 0: it is no such header
  std::string subject;    // in the origin
  std::string identity;
};
SourceHeader ReadSourceHeader(std::string_view value);
std::string WriteSourceHeader(std::string_view key, uint64_t sequence, std::string_view subject,
                              std::string_view identity);

}  // namespace martlet::jetstream
